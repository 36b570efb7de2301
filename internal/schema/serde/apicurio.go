package serde

import (
	"encoding/binary"
	"math"
	"strings"

	"klogfs/batch"
	"klogfs/internal/schema"
)

// Apicurio says what an ID of eight bytes is at the start of a key or value. In a header, its name tells.
type Apicurio string

// The kinds of IDs.
const (
	GlobalIDs  Apicurio = "globalId"
	ContentIDs Apicurio = "contentId"
)

// Framed is a key or value of one of Apicurio's serializers.
type Framed struct {
	ID      schema.ID
	Payload schema.Payload
	// IsJSON is set for Avro's JSON encoding.
	IsJSON bool
	// Message is the name of a Protobuf message, if a header has it.
	Message string
}

// HasApicurioID reports whether a header with this name has the ID for a side, which is "key" or "value".
func HasApicurioID(header []byte, side string) bool {
	name := headerOf(header, side)
	return name == string(GlobalIDs) || name == string(ContentIDs)
}

// headerOf returns the last part of a name such as apicurio.value.globalId, or "".
func headerOf(header []byte, side string) string {
	rest, ok := strings.CutPrefix(string(header), "apicurio.")
	if !ok {
		return ""
	}
	if rest, ok = strings.CutPrefix(rest, side+"."); !ok {
		return ""
	}
	return rest
}

// Split finds the ID of data, which is a record's side "key" or "value". An ID of four bytes is as in Confluent's format.
func (a Apicurio) Split(r *batch.Record, data []byte, side string) (f Framed, ok bool) {
	if f.Payload.Data = data; data == nil {
		return f, false
	}
	for name, value := range r.Headers() {
		switch last := headerOf(name, side); {
		case last == string(GlobalIDs), last == string(ContentIDs) && !f.ID.Global:
			f.ID = Apicurio(last).parse(value)
		case last == "encoding":
			f.IsJSON = string(value) == "JSON"
		case string(name) == "apicurio.protobuf.type" && (side == "value" || f.Message == ""): // the key's comes first
			f.Message = string(value)
		}
	}
	if f.ID.Number > 0 {
		return f, true
	}
	const size = 1 + 8
	if len(data) >= size && data[0] == 0 {
		if id := a.parse(data[1:size]); id.Number > 0 {
			return Framed{ID: id, Payload: schema.Payload{Data: data[size:]}}, true
		}
	}
	return f, false
}

// MayHaveID reports whether a side of a record has the form of data with Confluent's or Apicurio's ID. header is that of
// Confluent for the side. Binary data without an ID can have that form, too.
func MayHaveID(r *batch.Record, data []byte, side, header string) bool {
	_, isApicurios := GlobalIDs.Split(r, data, side)
	return isApicurios || schema.Split(r, data, header, new(schema.Payload)) != nil
}

// parse returns the zero ID unless b has one.
func (a Apicurio) parse(b []byte) schema.ID {
	if len(b) != 8 || binary.BigEndian.Uint64(b) > math.MaxInt32 {
		return schema.ID{}
	}
	return schema.ID{Number: int32(binary.BigEndian.Uint64(b)), Global: a == GlobalIDs}
}

// CutMessageName removes the name of a Protobuf message from the start of a payload. Apicurio writes it in place of indexes,
// as a message with one field. It returns "" if p has none.
func CutMessageName(p *schema.Payload) string {
	const field = 1<<3 | 2
	b := p.Data
	if len(b) < 4 || b[0] > 127 || b[1] != field || b[2] != b[0]-2 || int(b[0]) >= len(b) || b[2] == 0 {
		return ""
	}
	p.Data = b[1+b[0]:]
	return string(b[3 : 1+b[0]])
}
