package produce

import (
	"context"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/config"
)

// A Host is a program with many writers, such as a mount. It limits their memory, and passes on their warnings. Each
// writer needs a Host of its own, and calls it from one goroutine at a time. Each function may be nil.
type Host struct {
	// Hold is called whenever the memory changes that the writer keeps between writes. size is all of it, in bytes. If it
	// has grown, Hold may return an error, and the write fails.
	Hold func(size int) error
	// Warn reports a line that is stored, but probably not as the user means it. message is the same for all warnings of
	// a kind.
	Warn func(line int64, message, detail string)

	// Only a LineWriter calls the others.

	// Predecessors is for a file that several programs write, one after the other. It returns how many programs have written
	// the last line, or 0 if the one that writes now is among them.
	Predecessors func() int
	// Amend is for a host that keeps a list of errors. It says what has become of the lines of an error, so that nobody writes
	// those again that are stored.
	Amend func(lost *LostLines, outcome string)
	// Queue is for a host that stores lines in the background. The writer then only checks them, so that a bad line still fails
	// its own write. Queue takes a copy of whole lines. The first one has a number, and begins with start.
	Queue func(ctx context.Context, number int64, start, lines []byte) error
}

// hosted is embedded in all writers.
type hosted struct{ host Host }

// SetHost sets the writer's Host. Call it before the first write.
func (h *hosted) SetHost(host Host) { h.host = host }

func (h *hosted) predecessors() int {
	if h.host.Predecessors == nil {
		return 0
	}
	return h.host.Predecessors()
}

func (h *hosted) hold(size int) error {
	if h.host.Hold == nil {
		return nil
	}
	return h.host.Hold(size)
}

// holdLess is like hold, for a size that hasn't grown.
func (h *hosted) holdLess(size int) { _ = h.hold(size) } // only growth is refused

// recordLimit is the maximum size of a record before compression, in bytes.
type recordLimit struct {
	bytes, maxMessageBytes int64
}

// limitOf returns the limit for the records that klogfs encodes for a topic.
func limitOf(c *config.Topic) recordLimit {
	if c.Compression == batch.CodecNone {
		return recordLimit{c.MaxMessageBytes, c.MaxMessageBytes}
	}
	return compressedLimit(c)
}

// exceeded returns the error for something that is over the limit.
func (l recordLimit) exceeded(what string) error {
	if l.bytes == l.maxMessageBytes {
		return fmt.Errorf("%s is over max.message.bytes (%d): %w", what, l.bytes, ErrTooLarge)
	}
	return fmt.Errorf("%s is over %d bytes, the limit before compression with this max.message.bytes (%d): %w", what, l.bytes, l.maxMessageBytes, ErrTooLarge)
}
