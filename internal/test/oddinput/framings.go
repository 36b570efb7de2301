package oddinput

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// inHalves compresses the halves of the records separately.
func inHalves(pack func([]byte) []byte) func([]byte) []byte {
	return func(b []byte) []byte { return slices.Concat(pack(b[:len(b)/2]), pack(b[len(b)/2:])) }
}

// padded adds bytes after the compressed records.
func padded(pack func([]byte) []byte) func([]byte) []byte {
	return func(b []byte) []byte { return append(pack(b), 1, 2, 3, 4, 5, 6, 7, 8) }
}

// withWrongEnd changes the last byte of the compressed records.
func withWrongEnd(pack func([]byte) []byte) func([]byte) []byte {
	return func(b []byte) []byte {
		b = pack(b)
		b[len(b)-1]++
		return b
	}
}

func snappyBlock(b []byte) []byte { return snappy.Encode(nil, b) }

// xerial is Java's framing of snappy.
func xerial(b []byte) []byte {
	block := snappyBlock(b)
	header := []byte("\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01")
	return append(binary.BigEndian.AppendUint32(header, uint32(len(block))), block...)
}

func lz4Frame(options ...lz4.Option) func([]byte) []byte {
	return func(b []byte) []byte {
		var packed bytes.Buffer
		w := lz4.NewWriter(&packed)
		_ = w.Apply(append(options, lz4.BlockSizeOption(lz4.Block64Kb))...) // they are valid, and a buffer doesn't fail
		_, _ = w.Write(b)
		_ = w.Close()
		return packed.Bytes()
	}
}

func zstdFrame(b []byte) []byte {
	w, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest)) // the options are valid
	return w.EncodeAll(b, nil)
}

func afterSkippableFrame(b []byte) []byte {
	return append([]byte("\x50\x2a\x4d\x18\x01\x00\x00\x00x"), zstdFrame(b)...)
}
