package textfile

import (
	"context"

	"klogfs/logstore/view"
)

// kept is text before the last read of a program that reads backwards. Such programs read small blocks, and
// each block would have to be decoded from an earlier batch.
type kept struct {
	pos     int64 // the position in the file
	fromEnd bool  // whether it counts from the end
	text    []byte
}

// mostKept is the size up to which the kept text grows. It begins with Text.Step bytes.
const mostKept = 4 << 20

// reading is a function that reads text from a position.
type reading func(ctx context.Context, pos int64, size int) (*view.Bytes, error)

// whole is like read, but returns an error if there is one within the block. A program that reads backwards
// doesn't read on from there, and would not notice.
func (read reading) whole(ctx context.Context, pos int64, size int) (*view.Bytes, error) {
	b, err := read(ctx, pos, size)
	if err != nil || len(b.B) == size {
		return b, err
	}
	rest, err := read(ctx, pos+int64(len(b.B)), size-len(b.B))
	if err != nil {
		b.Release()
		return nil, err
	}
	rest.Release() // usually the end of the text
	return b, nil
}

// readBack returns text for a program that reads backwards. It reads a larger block, and keeps it for the
// next calls.
func (r *Reader) readBack(ctx context.Context, pos int64, size int, fromEnd bool) (*view.Bytes, error) {
	read := reading(r.text.ReadContext)
	if fromEnd {
		read = r.tail.readWithZeros
	}
	end, k := pos+int64(size), &r.kept
	if k.fromEnd != fromEnd || pos < k.pos || end > k.pos+int64(len(k.text)) {
		n := max(size, int(r.view.Step()), min(2*len(k.text), mostKept))
		from := max(end-int64(n), 0)
		block, err := read(ctx, from, int(end-from))
		if err != nil {
			return read.whole(ctx, pos, size) // the error may be at an earlier position
		}
		defer block.Release()
		if from+int64(len(block.B)) < end { // an error, or the end of the text
			return read.whole(ctx, pos, size)
		}
		*k = kept{from, fromEnd, append([]byte(nil), block.B...)}
	}
	b := view.NewBytes(size)
	copy(b.B, k.text[pos-k.pos:])
	return b, nil
}
