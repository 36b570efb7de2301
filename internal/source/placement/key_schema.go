package placement

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
)

// Compaction compares the bytes of keys. So a key without the schema ID of the topic's keys is another key, in any partition.

// checkKeySchema looks at a record with a key.
func (r *Router) checkKeySchema(record *format.ProducerRecord) error {
	if record.Value == nil {
		return r.checkTombstoneKey(record)
	}
	if !r.plainKeyChecked.Load() && isPlain(record.Key) && !r.plainKeyChecked.Swap(true) {
		r.opts.Later(r.warnOfPlainKey)
	}
	return nil
}

func (r *Router) warnOfPlainKey(newest []recent.Record) {
	theirs := keyIDs(newest)
	if theirs == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.opts.Warn("keys are stored without a schema", fmt.Sprintf("the newest keys of %s have the schema ID %s, "+
		"and their consumers can't read plain ones; to encode them, %s", r.opts.Topic, theirs[0].Parse(), r.opts.Advice.Encode))
}

// checkTombstoneKey refuses a plain key among keys with schema IDs, and warns of an ID that none of them has.
func (r *Router) checkTombstoneKey(record *format.ProducerRecord) error {
	known := r.newestKeySchemas()
	if known.areInHeaders && !slices.ContainsFunc(record.Headers, isKeyHeader) { // a copied key may be right without one
		r.warnOfTombstone(fmt.Sprintf("the newest keys of %s are encoded, with their schema ID in the header %s, which this record lacks; "+
			"take its key and headers from klogfs cat --format jsonl", r.opts.Topic, schema.KeyHeader))
		return nil
	}
	theirs := known.ids
	if theirs == nil || isNumber(record.Key) {
		return nil
	}
	ours := idOf(record.Key)
	for _, id := range theirs {
		if bytes.Equal(id, ours) {
			return nil
		}
	}
	if ours == nil && !r.opts.Insists {
		return fmt.Errorf("%w: %s; to store it as it is, %s", ErrMissesKey, r.explainID(theirs[0], ours), r.opts.Advice.Insist)
	}
	r.warnOfTombstone(r.explainID(theirs[0], ours))
	return nil
}

func isKeyHeader(h batch.RecordHeader) bool { return string(h.Key) == schema.KeyHeader }

func (r *Router) warnOfTombstone(detail string) {
	if !r.tombstoneKeyWarned.Swap(true) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.opts.Warn("a tombstone may erase nothing", detail)
	}
}

func (r *Router) explainID(theirs, ours schema.WireID) string {
	has := "none"
	remedy := r.opts.Advice.Encode
	if ours != nil {
		has = "the ID " + ours.Parse().String()
		remedy = "use klogfs produce --key-schema " + theirs.Parse().String()
	}
	return fmt.Sprintf("the newest keys of %s have the schema ID %s, but this key has %s, and so other bytes; to encode it, %s",
		r.opts.Topic, theirs.Parse(), has, remedy)
}

// keySchemas tells how the newest keys of a topic are encoded.
type keySchemas struct {
	// ids is the result of keyIDs.
	ids          []schema.WireID
	areInHeaders bool
}

// newestKeySchemas reads the topic. Most topics have plain keys, so a failure refuses nothing.
func (r *Router) newestKeySchemas() *keySchemas {
	if known := r.knownKeys.Load(); known != nil {
		return known
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	newest, err := r.opts.Recent(time.Time{})
	if err == nil && len(newest) == 0 { // an earlier writer may have found the topic empty, and filled it
		newest, err = r.opts.Recent(r.begun)
	}
	known := &keySchemas{ids: keyIDs(newest)}
	known.areInHeaders = known.ids == nil && slices.ContainsFunc(newest, func(r recent.Record) bool { return r.HasKeyHeader })
	if !errors.Is(err, context.Canceled) { // an interrupted write may be repeated
		r.knownKeys.Store(known)
	}
	return known
}

// keyIDs returns the schema IDs that keys begin with. It returns nil unless at least half of them have one: a few plain keys may
// be an earlier mistake.
func keyIDs(records []recent.Record) (ids []schema.WireID) {
	keys := witnesses(records)
	seen := map[string]bool{}
	plain := 0
	for _, r := range keys {
		switch id := idOf(r.Key); {
		case id == nil:
			plain++
		case !seen[string(id)]:
			seen[string(id)] = true
			ids = append(ids, id)
		}
	}
	const mostIDs = 4 // binary keys, such as hashes, only seem to have IDs, and each has another
	if 2*plain > len(keys) || len(ids) > mostIDs {
		return nil
	}
	return ids
}

func isPlain(key []byte) bool { return idOf(key) == nil && !isNumber(key) }

// isNumber reports whether a key may be a number of eight bytes. The large ones of a topic only seem to have IDs.
func isNumber(key []byte) bool { return len(key) == 8 && key[0] == 0 }

func idOf(key []byte) schema.WireID { return schema.SplitWith(key, nil, new(schema.Payload)) }
