package coordinator

import (
	"encoding/binary"
	"strconv"

	"klogfs/internal/kafka/naming"
)

// Names of the internal topics in schemas.txt.
const (
	offsets      = "offsets"
	transactions = "transactions"
	shares       = "shares"
)

// OffsetsKey decodes the key of a record of __consumer_offsets to JSON of the form
// {"type":"1","data":{…}}. It returns false if the type is unknown or the key is invalid.
func OffsetsKey(key []byte) (string, bool) { return keyJSON(offsets, key) }

// OffsetsValue decodes the value of a record of __consumer_offsets to JSON of the form
// {"version":"4","data":{…}}. It returns false if the version is unknown or the value is
// invalid.
func OffsetsValue(key, value []byte) (string, bool) {
	json, ok := valueJSON(offsets, key, value)
	if typ, _ := prefix(key); ok && typ == groupMetadata {
		json = decodeMembers(json)
	}
	return json, ok
}

// OffsetsType reports whether __consumer_offsets has records of this type.
func OffsetsType(typ int16) bool { return schemas()[recordKind{topic: offsets, typ: typ}] != nil }

// TransactionKey is like OffsetsKey, but for __transaction_state.
func TransactionKey(key []byte) (string, bool) { return keyJSON(transactions, key) }

// TransactionValue is like OffsetsValue, but for __transaction_state.
func TransactionValue(key, value []byte) (string, bool) {
	json, ok := valueJSON(transactions, key, value)
	if !ok {
		return "", false
	}
	return nameState(json), true
}

// TransactionType is like OffsetsType, but for __transaction_state.
func TransactionType(typ int16) bool {
	return schemas()[recordKind{topic: transactions, typ: typ}] != nil
}

// ShareKey is like OffsetsKey, but for __share_group_state.
func ShareKey(key []byte) (string, bool) { return keyJSON(shares, key) }

// ShareValue is like OffsetsValue, but for __share_group_state.
func ShareValue(key, value []byte) (string, bool) { return valueJSON(shares, key, value) }

// ShareType is like OffsetsType, but for __share_group_state.
func ShareType(typ int16) bool { return schemas()[recordKind{topic: shares, typ: typ}] != nil }

func keyJSON(topic string, key []byte) (string, bool) {
	typ, ok := prefix(key)
	if !ok {
		return "", false
	}
	return decode(recordKind{topic: topic, typ: typ}, "type", typ, key)
}

func valueJSON(topic string, key, value []byte) (string, bool) {
	typ, ok1 := prefix(key)
	version, ok2 := prefix(value)
	if !ok1 || !ok2 {
		return "", false
	}
	return decode(recordKind{topic, typ, true, version}, "version", version, value)
}

// prefix returns the type or version at the start of b.
func prefix(b []byte) (int16, bool) {
	if len(b) < 2 {
		return 0, false
	}
	return int16(binary.BigEndian.Uint16(b)), true
}

func decode(k recordKind, label string, number int16, b []byte) (string, bool) {
	schema := schemas()[k]
	if schema == nil {
		return "", false
	}
	dst := append([]byte(`{"`), label...)
	dst = append(dst, `":"`...)
	dst = strconv.AppendInt(dst, int64(number), 10)
	dst = append(dst, `","data":`...)
	r := reader{b: b[2:]}
	dst = schema.appendJSON(dst, &r)
	return string(append(dst, '}')), !r.bad
}

// IsStateTopic reports whether a topic has the state of one of Kafka's coordinators.
func IsStateTopic(topic string) bool {
	return topic == naming.GroupsTopic || topic == naming.TransactionsTopic || topic == naming.SharesTopic
}
