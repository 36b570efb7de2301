package produce

import (
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/config"
)

// trial compresses a growing value now and then, so that a write fails as soon as the value can't fit. Otherwise only
// close(2) would fail, which shells ignore. The zero value is ready for a new value.
type trial struct {
	// next is the size up to which the value needs no further trial.
	next int64
}

// due reports whether a value of this size must be tried.
func (t *trial) due(c *config.Topic, size int) bool {
	return c.Compression != batch.CodecNone && int64(size) > max(t.next, c.MaxMessageBytes)
}

// try returns ErrTooLarge if the beginning of a value is over max.message.bytes after compression.
func (t *trial) try(c *config.Topic, value []byte) error {
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{Codec: c.Compression, Level: c.CompressionLevel})
	b.AppendValue(0, value)
	compressed, err := b.Finish()
	if err != nil {
		return err
	}
	// The whole value may compress a little better than its beginning.
	room := c.MaxMessageBytes + codecOverhead - int64(len(compressed))
	if room < 0 {
		return fmt.Errorf("a value is over max.message.bytes (%d) after compression: %w", c.MaxMessageBytes, ErrTooLarge)
	}
	const growth = 64 // limits the trials of a value that stays just under the limit
	t.next = int64(len(value)) + max(room, int64(len(value))/growth)
	return nil
}
