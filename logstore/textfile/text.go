package textfile

import (
	"context"

	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// Text is records of a log as text. The log may be on a disk of this machine, or in a cluster.
type Text interface {
	// Announce returns a size for the text.
	Announce(ctx context.Context) (view.Size, error)
	// Unmeasured, SizeContext and Numbering are like those of a view.View.
	Unmeasured(ctx context.Context, most int64) (int64, error)
	SizeContext(ctx context.Context) (int64, error)
	Numbering(ctx context.Context) (uint64, error)
	Open() Stream
	// Part returns the text of the records with offsets from one up to, but not including, another.
	Part(from, to int64) Text
	// Before returns an offset that is about some bytes of the log before another one. At the beginning of the text it
	// returns the first offset.
	Before(ctx context.Context, offset, bytes int64) (int64, error)
	// Step returns how many bytes of the log cost little more to read than a single record.
	Step() int64
	// LastTruncation and EndOffset describe the log.
	LastTruncation() *partition.Truncation
	EndOffset() int64
}

// Stream reads a Text. Its positions count from the start.
type Stream interface {
	// SizeContext measures the text.
	SizeContext(ctx context.Context) (int64, error)
	// ReadContext returns size bytes from a position, or fewer if the text ends, or if the next read fails.
	ReadContext(ctx context.Context, pos int64, size int) (*view.Bytes, error)
	// SetEnd is like that of a view.Reader. It is called between reads.
	SetEnd(offset int64)
	Close()
}

// Open opens the text of a view as a file.
func Open(v *view.View) *Reader { return OpenText(viewText{v}) }

// viewText is a view as a Text.
type viewText struct{ *view.View }

// Open implements Text.
func (t viewText) Open() Stream { return t.View.Open() }

// Part implements Text.
func (t viewText) Part(from, to int64) Text { return viewText{t.View.Part(from, to)} }

// Before implements Text.
func (t viewText) Before(_ context.Context, offset, bytes int64) (int64, error) {
	return t.View.Before(offset, bytes)
}

// Step implements Text.
func (t viewText) Step() int64 { return 256 << 10 }

// LastTruncation implements Text.
func (t viewText) LastTruncation() *partition.Truncation { return t.Log().LastTruncation() }

// EndOffset implements Text.
func (t viewText) EndOffset() int64 { return t.Log().EndOffset() }
