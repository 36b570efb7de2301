package format

import (
	"fmt"
	"sync"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
)

// MaxDecoded is the most bytes of JSON that a schema may make of a key or value.
const MaxDecoded = 32 << 20

// Decoding is the key and the value of a record as JSON.
type Decoding struct {
	// Key and Value are empty if they have no schema ID, or can't be decoded.
	Key, Value       []byte
	keyErr, valueErr error
	// These are the fields "keySchema" and "valueSchema", or empty.
	keySchema, valueSchema []byte
}

var decodings = sync.Pool{New: func() any { return new(Decoding) }}

// Release returns d to a pool. The caller must not use it afterwards.
func (d *Decoding) Release() {
	if cap(d.Key)+cap(d.Value)+cap(d.keySchema)+cap(d.valueSchema) <= MaxUnsplit {
		*d = Decoding{Key: d.Key[:0], Value: d.Value[:0], keySchema: d.keySchema[:0], valueSchema: d.valueSchema[:0]}
		decodings.Put(d)
	}
}

// Encoded reports whether a record has a schema ID, or belongs to one of Kafka's internal topics, whose formats are fixed.
func (f *Formatter) Encoded(r *batch.Record) bool {
	return isInternal(f.Topic) || f.Schemas != nil && f.Schemas.HasID(r)
}

// MayBeEncoded is false if the keys, or the values, of the unread records have nothing to decode.
func (f *Formatter) MayBeEncoded(recs *batch.Records, keys, values bool) bool {
	return isInternal(f.Topic) || f.Schemas != nil && f.Schemas.MayHaveID(recs, keys, values)
}

// AppendDecoded appends the JSON of a record's key, or else of its value. It appends nothing if there is nothing to decode, or if it
// fails.
func (f *Formatter) AppendDecoded(dst []byte, r *batch.Record, isKey bool) ([]byte, error) {
	switch {
	case isInternal(f.Topic):
		return appendInternal(dst, f.Topic, r, isKey), nil
	case f.Schemas == nil:
		return dst, nil
	case isKey:
		return f.Schemas.AppendKey(dst, r)
	}
	return f.Schemas.AppendValue(dst, r)
}

func appendInternal(dst []byte, topic string, r *batch.Record, isKey bool) []byte {
	d := decodeInternal(topic, r)
	if d == nil {
		return dst
	}
	defer d.Release()
	if isKey {
		return append(dst, d.Key...)
	}
	return append(dst, d.Value...)
}

// CheckSchemas returns an error if a selected record of a batch has no line now, because the source of its schema can't be reached.
// Only the format Decoded fails so: Rows has the reason in its text, and the others have the record's bytes. Call it before the batch
// is formatted or measured.
func (f *Formatter) CheckSchemas(recs *batch.Records, selects func(*batch.Record) bool) error {
	if !f.needsSchemas() || !f.Schemas.MayHaveID(recs, false, true) {
		return nil
	}
	defer recs.Reset()
	for r := new(batch.Record); recs.Next(r); {
		if !selects(r) {
			continue
		}
		if err := f.Schemas.CheckValue(r); err != nil {
			return fmt.Errorf("offset %d of %s can't be decoded now: %w", r.Offset, f.TopicPartition, err)
		}
	}
	return nil
}

// CheckSchema is like CheckSchemas, for one record. Its error doesn't name the record.
func (f *Formatter) CheckSchema(r *batch.Record) error {
	if !f.needsSchemas() {
		return nil
	}
	return f.Schemas.CheckValue(r)
}

func (f *Formatter) needsSchemas() bool {
	return f.Format == Decoded && f.Schemas != nil && !isInternal(f.Topic)
}

// Decode decodes the value of a record, and with withKey also its key. It returns nil if there is nothing to decode, or if
// an internal topic has a record that is unknown. The caller should release the result.
func (f *Formatter) Decode(r *batch.Record, withKey bool) *Decoding {
	if !f.Encoded(r) {
		return nil
	}
	if isInternal(f.Topic) {
		return decodeInternal(f.Topic, r)
	}
	d := decodings.Get().(*Decoding)
	s, describes := f.Schemas.(Describer)
	if describes = describes && withKey; describes {
		d.Key, d.keyErr = s.DescribeKey(d.Key, &d.keySchema, r)
		d.Value, d.valueErr = s.DescribeValue(d.Value, &d.valueSchema, r)
	} else {
		if withKey {
			d.Key, d.keyErr = f.Schemas.AppendKey(d.Key, r)
		}
		d.Value, d.valueErr = f.Schemas.AppendValue(d.Value, r)
	}
	if len(d.Key)+len(d.Value) == 0 && d.keyErr == nil && d.valueErr == nil {
		d.Release()
		return nil
	}
	if describes {
		describePlain(&d.keySchema, r.Key, d.keyErr)
		describePlain(&d.valueSchema, r.Value, d.valueErr)
	}
	return d
}

// The field "type" of "keySchema" or "valueSchema" has one of these for a key or value that needed no decoding.
const (
	TextType = "text"
	JSONType = "json"
)

// describePlain describes such a key or value, so that it isn't encoded with a schema when it is written back.
func describePlain(about *[]byte, raw []byte, err error) {
	switch {
	case len(*about) > 0 || raw == nil || err != nil:
	case isJSON(raw):
		*about = append(*about, `{"type":"`+JSONType+`"}`...)
	default:
		*about = append(*about, `{"type":"`+TextType+`"}`...)
	}
}

// reason returns why the key or the value can't be decoded, or "".
func (d *Decoding) reason() string {
	switch {
	case d.keyErr != nil && d.valueErr != nil:
		return "key: " + d.keyErr.Error() + "; value: " + d.valueErr.Error()
	case d.keyErr != nil:
		return "key: " + d.keyErr.Error()
	case d.valueErr != nil:
		return "value: " + d.valueErr.Error()
	}
	return ""
}

func isInternal(topic string) bool {
	return coordinator.IsStateTopic(topic) || topic == layout.MetadataTopic
}

// decodeInternal decodes a record of an internal topic, or returns nil.
func decodeInternal(topic string, r *batch.Record) *Decoding {
	keyOf, valueOf := coordinator.OffsetsKey, coordinator.OffsetsValue
	switch topic {
	case naming.TransactionsTopic:
		keyOf, valueOf = coordinator.TransactionKey, coordinator.TransactionValue
	case naming.SharesTopic:
		keyOf, valueOf = coordinator.ShareKey, coordinator.ShareValue
	case layout.MetadataTopic:
		keyOf, valueOf = func([]byte) (string, bool) { return "null", true }, coordinator.ClusterValue
	}
	if len(r.Key)+len(r.Value) > MaxUnsplit {
		return nil // coordinators don't write records of this size
	}
	key, ok := keyOf(r.Key)
	value := "null"
	if ok && r.Value != nil {
		value, ok = valueOf(r.Key, r.Value)
	}
	if !ok {
		return nil
	}
	d := decodings.Get().(*Decoding)
	d.Key, d.Value = append(d.Key, key...), append(d.Value, value...)
	return d
}
