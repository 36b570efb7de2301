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
// text. The zero value selects all records.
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

func (f *Filter) selects(r *batch.Record) bool {
	matches := (f.Value == nil || f.Value.Match(r.Value)) && (f.Key == nil || f.Key.Match(r.Key))
	for i := 0; matches && i < len(f.Headers); i++ {
		matches = f.Headers[i].matches(r)
	}
	return matches != f.Invert
}

// needsDecoding reports whether a batch has a record whose key or value must be matched in decoded form.
func (f *Filter) needsDecoding(lines *format.Formatter, recs *batch.Records) bool {
	if !lines.Format.Decodes() || f.Key == nil && f.Value == nil {
		return false
	}
	defer recs.Reset()
	for r := new(batch.Record); recs.Next(r); {
		if lines.Encoded(r) {
			return true
		}
	}
	return false
}

// selectsDecoded is like selects, but matches the JSON of a key or value that can be decoded. It fails if it needs a schema
// that is unavailable.
func (f *Filter) selectsDecoded(lines *format.Formatter, r *batch.Record) (bool, error) {
	d := lines.Decode(r, f.Key != nil)
	if d == nil {
		return f.selects(r), nil
	}
	defer d.Release()
	err := f.checkSchemas(lines.Schemas, d, r)
	if err != nil {
		return false, err
	}
	decoded := *r
	decoded.Key = matched(d.Key, r.Key)
	decoded.Value = matched(d.Value, r.Value)
	return f.selects(&decoded), nil
}

// checkSchemas returns an error if a pattern would see bytes only because a schema is unavailable.
func (f *Filter) checkSchemas(schemas format.Schemas, d *format.Decoding, r *batch.Record) error {
	if f.Key != nil && len(d.Key) == 0 {
		_, err := schemas.AppendKey(nil, r)
		if errors.Is(err, schema.ErrUnavailable) {
			return fmt.Errorf("decode the key: %w", err)
		}
	}
	if f.Value != nil && len(d.Value) == 0 {
		_, err := schemas.AppendValue(nil, r)
		if errors.Is(err, schema.ErrUnavailable) {
			return fmt.Errorf("decode the value: %w", err)
		}
	}
	return nil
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
