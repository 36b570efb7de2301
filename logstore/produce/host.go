package produce

import (
	"fmt"

	"klogfs/batch"
	"klogfs/internal/logstore/hosts"
	"klogfs/logstore/config"
)

// A Host is a program with many writers, such as a mount. It limits their memory, and passes on their warnings. Each
// writer needs a Host of its own, and calls it from one goroutine at a time.
type Host interface {
	// Hold is called whenever the memory changes that the writer keeps between writes. size is all of it, in bytes. If it
	// has grown, Hold may return an error, and the write fails.
	Hold(size int) error
	// Warn reports a line that is stored, but probably not as the user means it. message is the same for all warnings of
	// a kind.
	Warn(line int64, message, detail string)
}

// hosted is embedded in all writers.
type hosted struct{ host Host }

// SetHost sets the writer's Host. Call it before the first write.
func (h *hosted) SetHost(host Host) { h.host = host }

// predecessors is that of a hosts.Shared, or 0.
func (h *hosted) predecessors() int {
	if shared, ok := h.host.(hosts.Shared); ok {
		return shared.Predecessors()
	}
	return 0
}

func (h *hosted) hold(size int) error {
	if h.host == nil {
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
