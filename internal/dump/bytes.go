package dump

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"

	"klogfs/internal/kafka/coordinator"
)

// Bytes is an output format of keys and values.
type Bytes int8

// The output formats.
const (
	// String prints text. As in Java, invalid UTF-8 becomes U+FFFD.
	String Bytes = iota
	// Hex prints hexadecimal digits.
	Hex
	// Base64 prints standard base64.
	Base64
)

// ErrDecoder is returned for an unknown decoder.
var ErrDecoder = errors.New("must be string, hex or base64")

// ParseBytes returns the format with a name: string, hex, base64, or the class name of
// Kafka's string decoder.
func ParseBytes(name string) (Bytes, error) {
	switch name {
	case "string", "org.apache.kafka.tools.api.StringDecoder", "kafka.serializer.StringDecoder":
		return String, nil
	case "hex":
		return Hex, nil
	case "base64":
		return Base64, nil
	}
	return String, fmt.Errorf("decoder %q %w", name, ErrDecoder)
}

func (k Bytes) append(dst, b []byte) []byte {
	switch k {
	case Hex:
		return hex.AppendEncode(dst, b)
	case Base64:
		return base64.StdEncoding.AppendEncode(dst, b)
	default:
		return coordinator.AppendJavaString(dst, b)
	}
}
