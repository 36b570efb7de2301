// Package schema defines schemas as a schema registry keeps them, and the IDs by which records refer to them.
//
// The packages below it decode and encode Avro and Protobuf, and find schemas in a topic or over HTTP. Package registry joins
// them.
package schema

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
)

// Type is the language of a schema, by its name in a registry.
type Type string

// The types that can be decoded.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// Schema is a schema with all that it depends on. It doesn't change.
type Schema struct {
	Type Type   `json:"schemaType"`
	Text string `json:"schema"`
	// References has each schema that this one refers to, directly or not. Each comes after those that it refers to.
	References []Reference `json:"references,omitempty"`

	// Encrypted is set if a rule of the registry demands that serializers encrypt some fields, or the payload.
	Encrypted bool `json:"encrypted,omitempty"`

	// File is the name of the user's file, if the schema is from one. Then payloads have nothing of Confluent's format, and
	// those of Protobuf are all the Message with this full name.
	File    string `json:"-"`
	Message string `json:"-"`

	// The other fields depend on the topic for which the schema was looked up.

	// Key is the schema for keys, if a registry has given the same ID to another one than for values.
	Key *Schema `json:"-"`
	// Foreign is set if all of its subjects were made for other data than the topic's keys.
	Foreign bool `json:"foreignToKeys,omitempty"`
	// Owners is set in a result of OwnedPair, and in its Key. Only a File has it in its JSON.
	Owners Owners `json:"-"`
	// Unusable is set instead of the schema if the ID has one only for the keys, or only for the values. It has the reason.
	Unusable string `json:"unusable,omitempty"`
}

// ForKeys returns the schema for the keys of the topic.
func (s *Schema) ForKeys() *Schema { return cmp.Or(s.Key, s) }

// Reference is a schema that another one uses.
type Reference struct {
	// Name is the name of an Avro type, or the path of a Protobuf import.
	Name string `json:"name"`
	Text string `json:"schema"`
}

// A Source is the text of one of the user's files.
type Source struct{ Path, Text string }

// Limits of a schema.
const (
	// MaxSize is the most bytes that the texts of a schema and its references have together.
	MaxSize = 4 << 20
	// MaxReferences is the most references of a schema, direct or not.
	MaxReferences = 500
)

// ErrNotFound is returned if a source doesn't have a schema, or one that it refers to.
var ErrNotFound = errors.New("not found")

// Size returns the length of all texts in bytes.
func (s *Schema) Size() int {
	size := len(s.Text)
	for _, r := range s.References {
		size += len(r.Name) + len(r.Text)
	}
	return size
}

// Equal reports whether two schemas are the same.
func (s *Schema) Equal(other *Schema) bool {
	return s.Type == other.Type && s.Text == other.Text && slices.Equal(s.References, other.References) &&
		s.Foreign == other.Foreign && s.Encrypted == other.Encrypted && s.Unusable == other.Unusable &&
		s.File == other.File && s.Message == other.Message
}

// Sum returns a checksum of the schema.
func (s *Schema) Sum() [sha256.Size]byte {
	text := fmt.Appendf(nil, "{%q %q %q}", s.Type, s.Text, s.References) // the files of caches have this sum
	if s.Foreign {
		text = append(text, "foreign"...)
	}
	if s.Encrypted {
		text = append(text, "encrypted"...)
	}
	if s.File != "" {
		text = fmt.Appendf(text, "%q %q", s.File, s.Message)
	}
	return sha256.Sum256(append(text, s.Unusable...))
}

// A Decoder turns what a serializer has written with one schema into JSON. It is safe for concurrent use.
type Decoder interface {
	// Decode writes one JSON value. The result and the text of an error depend only on the schema and the payload, because
	// positions in files depend on them.
	Decode(w *Writer, p Payload) error
	// Memory returns about how many bytes the decoder may keep.
	Memory() int64
}

// Dir is the directory in each partition of a mount that has a File for each ID.
const Dir = "schema"

// File is the JSON in such a file: the schema, or the reason why it is missing.
type File struct {
	*Schema
	// ForKeys is Schema.Key.
	ForKeys *Schema `json:"key,omitempty"`
	Owners
	Error string `json:"error,omitzero"`
	// Unavailable is set if the error matches format.ErrUnavailable.
	Unavailable bool `json:"unavailable,omitzero"`
}
