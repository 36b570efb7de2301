package format

import (
	"sync"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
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
	case layout.TransactionsTopic:
		keyOf, valueOf = coordinator.TransactionKey, coordinator.TransactionValue
	case layout.SharesTopic:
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
