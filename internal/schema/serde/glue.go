package serde

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zlib"

	"klogfs/internal/schema"
)

// The header of AWS Glue's serializers has its version, a byte for the compression, and the UUID of the schema's version.
const (
	glueVersion    = 3
	gluePlain      = 0
	glueZlib       = 5
	glueHeaderSize = 2 + 16
)

// ErrTooLarge is returned if a payload has more bytes than allowed after decompression.
var ErrTooLarge = errors.New("it is too large")

// IsLikeGlue reports whether data begins like Glue's header.
func IsLikeGlue(data []byte) bool {
	return len(data) >= glueHeaderSize && data[0] == glueVersion && (data[1] == gluePlain || data[1] == glueZlib)
}

// GlueVersion returns the UUID in such a header.
func GlueVersion(data []byte) string { return schema.ID{GUID: [16]byte(data[2:])}.String() }

// GluePayload returns what follows such a header. It decompresses up to some bytes.
func GluePayload(data []byte, most int) ([]byte, error) {
	if data[1] == gluePlain {
		return data[glueHeaderSize:], nil
	}
	compressed := bytes.NewReader(data[glueHeaderSize:])
	payload, err := inflate(compressed, most+1)
	switch {
	case err != nil:
		return nil, fmt.Errorf("it can't be decompressed: %w", err)
	case len(payload) > most:
		return nil, ErrTooLarge
	case compressed.Len() > 0:
		return nil, errors.New("it has bytes after the compressed data")
	}
	return payload, nil
}

// inflaters has readers of zlib, which each have a window of 32 KiB.
var inflaters sync.Pool

func inflate(compressed *bytes.Reader, most int) (_ []byte, err error) {
	r, isReused := inflaters.Get().(io.Reader)
	if isReused {
		err = r.(zlib.Resetter).Reset(compressed, nil)
	} else {
		r, err = zlib.NewReader(compressed)
	}
	if err != nil {
		return nil, err
	}
	defer inflaters.Put(r)
	return io.ReadAll(io.LimitReader(r, int64(most)))
}

// Hint returns a clause for an error if data begins like a format that a schema's file alone doesn't read, and else "".
func Hint(data []byte) string {
	const singleObjectHeaderSize = 2 + 8
	switch {
	case IsLikeGlue(data):
		return "it begins like AWS Glue's format, which --decode glue,FILE reads"
	case len(data) >= singleObjectHeaderSize && bytes.HasPrefix(data, []byte{0xc3, 1}):
		return "it begins like Avro's single-object encoding, which klogfs doesn't read"
	case bytes.HasPrefix(data, []byte("Obj\x01")):
		return "it begins like an Avro container file, which klogfs doesn't read"
	}
	return ""
}
