package schema

import "klogfs/internal/schema/value"

// An Encoder is the inverse of a Decoder. It is safe for concurrent use.
type Encoder interface {
	// Encode appends a value as Confluent's serializers write it after the ID. It never rounds a number, and never drops a
	// field. An error within the value is a *value.PathError.
	Encode(dst []byte, v *value.Value, variant Variant) ([]byte, error)
	// Memory returns about how many bytes the encoder may keep.
	Memory() int64
}

// A StringTeller is an Encoder that takes strings for other types too, such as bytes and decimals.
type StringTeller interface {
	// IsString reports whether all values of the schema are strings or null.
	IsString() bool
}

// A Variant has the choices within a schema that the JSON of a value doesn't show.
type Variant struct {
	// Message is the full name of a Protobuf message.
	Message string
	// Branches has the branches of Avro's unions, where another branch could have the same JSON.
	Branches []Branch
	// AvroJSON is set if the value is Avro's own JSON, which has a character for each byte of bytes and decimals.
	AvroJSON bool
}

// A Branch is the branch of a union at one place in a value.
type Branch struct {
	// Path is a result of value.Whole.
	Path string
	// Name is the full name of a named type, or else that of the type, such as long or map. If a union has a
	// type twice, the second is long#2.
	Name string
}
