package schema

import (
	"encoding/binary"
	"strconv"
	"strings"
	"uuid"

	"klogfs/batch"
)

// ID identifies a schema by a number or by a GUID. The other field is zero.
type ID struct {
	Number int32
	GUID   [16]byte
	// Global is set if Number is one of Apicurio's global IDs, which count versions and not schemas.
	Global bool
}

const globalPrefix = "global-"

// String returns the number, or the GUID in the usual form of a UUID.
func (id ID) String() string {
	if id.Number == 0 {
		return uuid.UUID(id.GUID).String()
	} else if id.Global {
		return globalPrefix + strconv.Itoa(int(id.Number))
	}
	return strconv.Itoa(int(id.Number))
}

// ParseID parses what String returns.
func ParseID(s string) (id ID, ok bool) {
	number, global := strings.CutPrefix(s, globalPrefix)
	if n, err := strconv.ParseInt(number, 10, 32); err == nil && n > 0 {
		id.Number, id.Global = int32(n), global
	} else if guid, err := uuid.Parse(s); err == nil {
		id.GUID = guid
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

// AppendWire appends the ID in Confluent's wire format.
func (id ID) AppendWire(dst []byte) []byte {
	if id.Number == 0 {
		return append(append(dst, magicGUID), id.GUID[:]...)
	}
	return binary.BigEndian.AppendUint32(append(dst, magicNumber), uint32(id.Number))
}

// WireID is an ID as a record has it, with its first byte. Unlike an ID, it is passed in registers, which matters for each record.
type WireID []byte

// Parse returns the ID.
func (w WireID) Parse() ID {
	if w[0] == magicNumber {
		return ID{Number: int32(binary.BigEndian.Uint32(w[1:]))}
	}
	return ID{GUID: [16]byte(w[1:])}
}

// Is reports whether Parse would return an ID.
func (w WireID) Is(id *ID) bool {
	if w[0] == magicNumber {
		return id.Number == int32(binary.BigEndian.Uint32(w[1:])) && !id.Global
	}
	return id.GUID == [16]byte(w[1:])
}

// idSize returns the size of the ID at the start of b. It returns 0 if b doesn't begin with an ID that a registry can
// assign. So a small integer of eight bytes, which is a common key, has none.
func idSize(b []byte) int {
	switch {
	case len(b) > 4 && b[0] == magicNumber && int32(binary.BigEndian.Uint32(b[1:])) > 0:
		return 1 + 4
	case len(b) > 16 && b[0] == magicGUID && [16]byte(b[1:]) != [16]byte{}:
		return 1 + 16
	}
	return 0
}

// Payload is a key or value without its ID.
type Payload struct {
	Data []byte
	// Header is what follows the ID if that is in a record header, else nil. Protobuf's message indexes follow the ID, so they
	// are either here or at the start of Data.
	Header []byte
}

// Split returns the ID of a record's key or value, or nil, and sets p to its payload. header is the name of the header that may
// have the ID. As for Confluent's deserializers, the last such header counts, and overrides an ID in the data.
func Split(r *batch.Record, data []byte, header string, p *Payload) WireID {
	var inHeader []byte
	for name, value := range r.Headers() {
		if string(name) == header {
			inHeader = value
		}
	}
	if IsMirrorMakers(r) {
		return nil
	}
	return SplitWith(data, inHeader, p)
}

// SplitWith is like Split, given the value of that header.
func SplitWith(data, inHeader []byte, p *Payload) WireID {
	if data == nil {
		return nil
	}
	if n := idSize(inHeader); n > 0 {
		p.Data, p.Header = data, inHeader[n:]
		return inHeader[:n]
	}
	if n := idSize(data); n > 0 {
		p.Data, p.Header = data[n:], nil
		return data[:n]
	}
	return nil
}

// HasID reports whether Split finds an ID for the key or the value of a record. It is fast for records that have none.
func HasID(r *batch.Record) bool {
	if idSize(r.Value) > 0 || idSize(r.Key) > 0 {
		return !IsMirrorMakers(r)
	}
	return r.HeaderCount() > 0 && hasIDInHeader(r)
}

func hasIDInHeader(r *batch.Record) bool {
	for name := range r.Headers() {
		if string(name) == KeyHeader || string(name) == ValueHeader {
			var p Payload
			return Split(r, r.Key, KeyHeader, &p) != nil || Split(r, r.Value, ValueHeader, &p) != nil
		}
	}
	return false
}

// NewestValues tells how the newest values of a topic begin.
type NewestValues struct {
	// IDs has those that they seem to have, each once.
	IDs []ID
	// MostHaveIDs is set if at least half of them seem to have one.
	MostHaveIDs bool
	// AreLikeGlue is set if there are some, and all begin like the records of AWS Glue.
	AreLikeGlue bool
}
