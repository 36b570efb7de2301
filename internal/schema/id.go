package schema

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"klogfs/batch"
)

// ID identifies a schema by a number or by a GUID. The other field is zero.
type ID struct {
	Number int32
	GUID   [16]byte
}

// String returns the number, or the GUID in the usual form of a UUID.
func (id ID) String() string {
	if g := id.GUID; id.Number == 0 {
		return fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:])
	}
	return strconv.Itoa(int(id.Number))
}

// ParseID parses what String returns.
func ParseID(s string) (id ID, ok bool) {
	if n, err := strconv.ParseInt(s, 10, 32); err == nil && n > 0 {
		id.Number = int32(n)
	} else if guid, err := hex.DecodeString(strings.ReplaceAll(s, "-", "")); err == nil {
		copy(id.GUID[:], guid)
	}
	return id, id != ID{} && id.String() == s
}

// The names of the record headers that have the ID, if the key or value doesn't begin with it.
const (
	KeyHeader   = "__key_schema_id"
	ValueHeader = "__value_schema_id"
)

// The first byte of an ID in Confluent's wire format.
const (
	magicNumber = 0
	magicGUID   = 1
)

// cutID returns the ID at the start of b, and what follows it. It returns false if b doesn't begin with an ID that a
// registry can assign. So a small integer of eight bytes, which is a common key, has none.
func cutID(b []byte) (id ID, rest []byte, ok bool) {
	switch {
	case len(b) > 4 && b[0] == magicNumber:
		id.Number = int32(binary.BigEndian.Uint32(b[1:]))
		return id, b[5:], id.Number > 0
	case len(b) > len(id.GUID) && b[0] == magicGUID:
		id.GUID = [16]byte(b[1:])
		return id, b[1+len(id.GUID):], id != ID{}
	}
	return id, nil, false
}

// Payload is a key or value without its ID.
type Payload struct {
	Data []byte
	// Header is what follows the ID if that is in a record header, else nil. Protobuf's message indexes follow the ID, so they
	// are either here or at the start of Data.
	Header []byte
}

// Split returns the ID and the payload of a record's key or value. header is the name of the header that may have the ID.
// As for Confluent's deserializers, the last such header counts, and overrides an ID in the data.
func Split(r *batch.Record, data []byte, header string) (id ID, p Payload, ok bool) {
	if data == nil {
		return id, p, false
	}
	var inHeader []byte
	for name, value := range r.Headers() {
		if string(name) == header {
			inHeader = value
		}
	}
	if id, p.Header, ok = cutID(inHeader); ok {
		p.Data = data
		return id, p, true
	}
	id, rest, ok := cutID(data)
	return id, Payload{Data: rest}, ok
}

// HasID reports whether Split finds an ID for the key or the value of a record. It is fast for records that have none.
func HasID(r *batch.Record) bool {
	maybe := len(r.Key) > 0 && r.Key[0] <= magicGUID || len(r.Value) > 0 && r.Value[0] <= magicGUID
	for name := range r.Headers() {
		maybe = maybe || string(name) == KeyHeader || string(name) == ValueHeader
	}
	if !maybe {
		return false
	}
	_, _, inKey := Split(r, r.Key, KeyHeader)
	_, _, inValue := Split(r, r.Value, ValueHeader)
	return inKey || inValue
}
