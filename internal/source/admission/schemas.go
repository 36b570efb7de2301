package admission

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"slices"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
)

// inspectValues looks for JSON among the first lines of a sample. Each write of other text comes here, so more would slow that down.
func (r *Router) inspectValues(sample iter.Seq2[int, []byte]) (int, error) {
	if r.w.Force || r.takesPlainValues.Load() {
		return 0, nil
	}
	left := 16
	for end, line := range sample {
		if isJSON(line) {
			return end, r.checkPlain(false)
		}
		left--
		if left == 0 {
			break
		}
	}
	return 0, nil
}

// checkValueSchema refuses plain JSON among values with schema IDs, because it stops their consumers.
func (r *Router) checkValueSchema(record *format.ProducerRecord, from format.Origin) error {
	if r.takesPlainValues.Load() || from.IsEncoded || !isJSON(record.Value) || hasIDInHeader(record, schema.ValueHeader, "value") {
		return nil
	}
	return r.checkPlain(false)
}

// isJSON reports whether a value begins like an object or an array, or is a string.
func isJSON(value []byte) bool {
	const space = " \t\r\n"
	if !mayBeJSON(value) {
		return false
	}
	value = bytes.TrimLeft(bytes.TrimPrefix(value, []byte(usertext.BOM)), space)
	inner := bytes.TrimLeft(value, "[{"+space)
	switch {
	case len(inner) == len(value):
		return bytes.HasPrefix(value, []byte(`"`)) && json.Valid(value)
	case len(inner) == 0:
		return true
	}
	return inner[0] == '"' || inner[0] == '}' || bytes.HasSuffix(value, []byte("]"))
}

func mayBeJSON(value []byte) bool { return len(value) > 0 && mayBeginJSON[value[0]] }

// mayBeginJSON also has the first byte of a byte order mark.
var mayBeginJSON = [256]bool{'{': true, '[': true, '"': true, ' ': true, '\t': true, '\r': true, '\n': true, 0xef: true}

func hasIDInHeader(record *format.ProducerRecord, header, side string) bool {
	return slices.ContainsFunc(record.Headers, func(h batch.RecordHeader) bool {
		return string(h.Key) == header || serde.HasApicurioID(h.Key, side)
	})
}

// checkKeySchema refuses a plain key among keys with schema IDs. Compaction compares bytes, so it would be another key.
func (r *Router) checkKeySchema(record *format.ProducerRecord, from format.Origin) error {
	switch {
	case record.Key == nil || r.hasPlainKeys.Load() || isNumber(record.Key):
		return nil
	case record.Value == nil && from.Partition == nil: // a copied tombstone has the bytes of its key, whatever their schema
		return r.checkTombstoneKey(record)
	case r.takesPlainKeys.Load() || idOf(record.Key) != nil || hasIDInHeader(record, schema.KeyHeader, "key"):
		return nil
	}
	return r.checkPlain(true)
}

// checkPlain refuses a key or a value without a schema ID, if the topic has a subject for them, and its newest ones have IDs.
func (r *Router) checkPlain(isKey bool) error {
	owner := schema.Owner{Topic: r.w.Topic, Keys: isKey}
	takes := &r.takesPlainValues
	idsOf := valueIDs
	encode := r.topics.Advice.EncodeValues
	if isKey {
		takes = &r.takesPlainKeys
		idsOf = keyIDs
		encode = r.topics.Advice.EncodeKeys
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if takes.Load() {
		return nil
	}
	records, err := r.readForSubject(owner.DefaultSubject())
	if err != nil {
		return fmt.Errorf("%w; to store a %s without a schema anyway, %s", err, owner.Field(), r.topics.Advice.Force)
	}
	if ids := idsOf(records); ids != nil {
		problem := fmt.Sprintf("the %s has no schema ID, but the newest %[1]ss of %s have the ID %s, so their consumers can't read it",
			owner.Field(), r.w.Topic, ids[0])
		remedy := fmt.Sprintf("to encode it, %s; to store it as it is, %s", encode, r.topics.Advice.Force)
		switch has, err := r.hasSubject(owner.DefaultSubject()); {
		case err != nil:
			return fmt.Errorf("%s; %w; %s", problem, unchecked(fmt.Errorf("look up the subject %s: %w", owner.DefaultSubject(), err)), remedy)
		case has:
			return refuse("%s; %s", problem, remedy)
		}
	}
	takes.Store(true)
	return nil
}

// readForSubject returns the newest records. It waits for a slow source only if that has a subject. The caller must hold mu.
func (r *Router) readForSubject(subject string) ([]recent.Record, error) {
	records, err := r.readNewest(recent.Query{})
	if !isUnanswered(err) {
		return records, err
	}
	if has, err := r.w.HasSubject(subject); err == nil && !has {
		return nil, nil
	}
	return r.awaitNewest(recent.Query{})
}

// checkTombstoneKey refuses a key that no record of the topic can have, as far as the newest ones show.
func (r *Router) checkTombstoneKey(record *format.ProducerRecord) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.keySchemas == nil {
		records, err := r.awaitNewest(recent.Query{NeedsKeys: true})
		if err != nil {
			return fmt.Errorf("%w; to store the tombstone anyway, %s", err, r.topics.Advice.Force)
		}
		r.keySchemas = &keySchemas{ids: keyIDs(records), areInHeaders: slices.ContainsFunc(records, hasKeyHeader)}
	}
	problem := r.keySchemas.compare(record, r.topics.Advice)
	if problem != "" {
		r.keySchemas = nil // the topic may change before the next try
		return refuse("%s: the newest keys of %s %s; to store it as it is, %s", missesKey, r.w.Topic, problem, r.topics.Advice.Force)
	}
	r.hasPlainKeys.Store(r.keySchemas.ids == nil && !r.keySchemas.areInHeaders)
	return nil
}

func hasKeyHeader(r recent.Record) bool { return r.HasKeyHeader }

// keySchemas tells how the newest keys of a topic are encoded.
type keySchemas struct {
	ids          []schema.ID
	areInHeaders bool
}

// compare says how the key of a record differs, or returns "".
func (k *keySchemas) compare(record *format.ProducerRecord, advice Advice) string {
	ours := idOf(record.Key)
	switch {
	case hasIDInHeader(record, schema.KeyHeader, "key"):
	case k.ids == nil && k.areInHeaders:
		return "are encoded, with their schema ID in the header " + schema.KeyHeader + ", which this record lacks; " +
			"take its key and headers from klogfs cat --json"
	case k.ids == nil:
	case ours == nil:
		return fmt.Sprintf("have the schema ID %s, but this key has none, and so other bytes; to encode it, %s", k.ids[0], advice.EncodeKeys)
	case !slices.Contains(k.ids, ours.Parse()):
		return fmt.Sprintf("have the schema ID %s, but this key has the ID %s, and so other bytes; "+
			"to encode it, use klogfs produce --key-schema %[1]s", k.ids[0], ours.Parse())
	}
	return ""
}

// keyIDs returns the schema IDs that the keys of some records begin with, as mostIDs does.
func keyIDs(records []recent.Record) []schema.ID {
	if !slices.ContainsFunc(records, func(r recent.Record) bool { return idOf(r.Key) != nil }) { // each echo asks
		return nil
	}
	var all []schema.ID
	for _, k := range keysOf(records) {
		var id schema.ID
		if wire := idOf(k.bytes); wire != nil {
			id = wire.Parse()
		}
		all = append(all, id)
	}
	const mostSchemas = 4 // binary keys, such as hashes, only seem to have IDs, and each has another
	if ids := mostIDs(all); len(ids) <= mostSchemas {
		return ids
	}
	return nil
}

// valueIDs is like keyIDs, for values.
func valueIDs(records []recent.Record) []schema.ID {
	if !slices.ContainsFunc(records, func(r recent.Record) bool { return r.ValueID != schema.ID{} }) {
		return nil
	}
	var all []schema.ID
	for _, r := range slices.Backward(records) {
		if !r.IsTombstone {
			all = append(all, r.ValueID)
		}
	}
	return mostIDs(all)
}

// mostIDs returns each ID once that isn't zero. It returns nil if more than half are zero: a few plain records may be an earlier
// mistake, but more show that the topic's consumers take them.
func mostIDs(all []schema.ID) (ids []schema.ID) {
	plain := 0
	for _, id := range all {
		if id == (schema.ID{}) {
			plain++
		} else if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	if 2*plain > len(all) {
		return nil
	}
	return ids
}

// isNumber reports whether a key may be a number of eight bytes. The large ones of a topic only seem to have IDs.
func isNumber(key []byte) bool { return len(key) == 8 && key[0] == 0 }

func idOf(key []byte) schema.WireID { return schema.SplitWith(key, nil, new(schema.Payload)) }
