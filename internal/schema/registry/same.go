package registry

import (
	"slices"

	"klogfs/internal/schema"
	"klogfs/internal/schema/avro"
	"klogfs/internal/schema/jsonschema"
	"klogfs/internal/schema/protobuf"
)

// Same reports whether two schemas give all payloads the same meaning. One that can't be parsed equals only its own text.
func Same(a, b *schema.Schema) (same bool) {
	switch {
	case a.Type != b.Type:
		return false
	case a.Text == b.Text && slices.Equal(a.References, b.References):
		return true
	case a.Type == schema.Avro:
		same, _ = avro.Same(a, b)
	case a.Type == schema.Protobuf:
		same, _ = protobuf.Same(a, b)
	case a.Type == schema.JSON:
		same, _ = jsonschema.Same(a, b)
	}
	return same
}

// Compile returns a decoder for a schema of any type.
func Compile(s *schema.Schema) (schema.Decoder, error) { return compile(s) }
