package search

import (
	"encoding/json"
	"errors"
	"fmt"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/search/match"
	"klogfs/internal/search/where"
	"klogfs/logstore/format"
)

// A Filter selects records by their content. A record must match all of its patterns. Null is matched like an empty
// text. A key or value with a schema matches if its bytes or its JSON do. The zero value selects all records.
type Filter struct {
	// Value and Key may be nil.
	Value, Key *match.Pattern
	Headers    []Header
	// Invert selects the records that the patterns would otherwise leave out.
	Invert bool
	// Where, if not nil, must also hold for the records that the patterns select. It always sees them in decoded form.
	Where *where.Condition
}

// Header matches a record that has a header with this name, whose value matches a pattern.
type Header struct {
	Name  string
	Value *match.Pattern
}

// selectsAll reports whether the patterns leave out no record.
func (f *Filter) selectsAll() bool {
	return f.Value == nil && f.Key == nil && len(f.Headers) == 0 && !f.Invert
}

// Decodes reports whether the filter looks at the decoded form of records.
func (f *Filter) Decodes() bool { return f.Value != nil || f.Key != nil || f.Where != nil }

// selects applies the patterns to a record that has nothing to decode.
func (f *Filter) selects(r *batch.Record) bool {
	matches := (f.Value == nil || f.Value.Match(r.Value)) && (f.Key == nil || f.Key.Match(r.Key)) && f.matchesHeaders(r)
	return matches != f.Invert
}

func (f *Filter) matchesHeaders(r *batch.Record) bool {
	for i := range f.Headers {
		if !f.Headers[i].matches(r) {
			return false
		}
	}
	return true
}

// needsDecoding reports whether a batch may have a key or value that a pattern must also see in decoded form.
func (f *Filter) needsDecoding(decoder *format.Formatter, recs *batch.Records) bool {
	hasKey, hasValue := f.Key != nil, f.Value != nil
	return (hasKey || hasValue) && decoder.MayBeEncoded(recs, hasKey, hasValue)
}

// A decodingMatcher matches keys and values by their bytes, and by their JSON.
type decodingMatcher struct {
	decoder *format.Formatter
	// text is used again for each field.
	text []byte
}

// matches reports whether all patterns match a record, and ignores Invert. It returns an error if that depends on a missing schema.
func (m *decodingMatcher) matches(f *Filter, r *batch.Record) (bool, error) {
	if !f.matchesHeaders(r) {
		return false, nil
	}
	keyMatches, keyErr := m.matchesField(f.Key, r, r.Key, true)
	if !keyMatches && keyErr == nil {
		return false, nil
	}
	valueMatches, valueErr := m.matchesField(f.Value, r, r.Value, false)
	switch {
	case valueErr != nil && !errors.Is(keyErr, format.ErrUnavailable):
		return false, fmt.Errorf("decode the value: %w", valueErr)
	case keyErr != nil && (valueMatches || valueErr != nil):
		return false, fmt.Errorf("decode the key: %w", keyErr)
	}
	return valueMatches, nil
}

// matchesField looks up no schema if the bytes match. A field that doesn't fit its schema has only its bytes.
func (m *decodingMatcher) matchesField(p *match.Pattern, r *batch.Record, raw []byte, isKey bool) (_ bool, err error) {
	if p == nil || p.Match(raw) {
		return true, nil
	}
	m.text, err = m.decoder.AppendDecoded(m.text[:0], r, isKey)
	if err == nil {
		return len(m.text) > 0 && p.Match(matched(m.text, raw)), nil
	}
	if _, isMissing := errors.AsType[schema.LookupError](err); isMissing || errors.Is(err, format.ErrUnavailable) {
		return false, err
	}
	return false, nil
}

// matched returns what patterns see of a key or value. A decoded string has no quotes, so that it matches as plain text does.
func matched(decoded, raw []byte) []byte {
	var text string
	switch {
	case len(decoded) == 0:
		return raw
	case decoded[0] == '"' && json.Unmarshal(decoded, &text) == nil:
		return []byte(text)
	}
	return decoded
}

func (h *Header) matches(r *batch.Record) bool {
	for name, value := range r.Headers() {
		if string(name) == h.Name && h.Value.Match(value) {
			return true
		}
	}
	return false
}

// skippers returns skippers for the literals that the bytes of each selected record contain.
func (f *Filter) skippers() (skippers []match.Skipper) {
	if f.Invert {
		return nil
	}
	all := []*match.Pattern{f.Key, f.Value}
	for _, h := range f.Headers {
		all = append(all, h.Value)
	}
	for _, p := range all {
		if p != nil {
			skippers = append(skippers, p.Skippers()...)
		}
	}
	return skippers
}

// skipToCandidate skips records that lack one of the literals, without decoding them. It returns false if all do.
func skipToCandidate(recs *batch.Records, skippers []match.Skipper) bool {
	for _, s := range skippers {
		at := s.Index(recs.Unread())
		if at < 0 {
			return false
		}
		recs.Skip(at)
	}
	return true
}
