package clean

import (
	"klogfs/batch"
	"klogfs/logstore/segment"
)

// chunk has some consecutive batches of a segment, and what becomes of them.
type chunk struct {
	seg   *segment.Segment
	pos   int64 // position of raw in the segment
	raw   []byte
	plans []batchPlan
	done  chan struct{} // closed when a worker has finished the chunk

	// The results of the worker: the keys of the records, or the records to keep.
	keys []keyOffset
	out  []byte
	n    batch.Filtered
}

// keyOffset is the key and the offset of a record.
type keyOffset struct {
	hash   keyHash
	offset int64
}

// batchPlan says what to do with a batch.
type batchPlan struct {
	header batch.Header
	at     int // position in the chunk
	// drop is set if none of its records is needed. For keepEmpty and marker, see batch.Retention.
	drop, keepEmpty, marker bool
}

// bytes returns the bytes of a batch.
func (c *chunk) bytes(b *batchPlan) []byte { return c.raw[b.at : b.at+b.header.Size()] }

// corruption returns an error for damage in a batch.
func (c *chunk) corruption(b *batchPlan, cause error) error {
	return c.seg.Corruption(c.pos+int64(b.at), cause)
}

// read reads raw from the segment, up to a position.
func (c *chunk) read(size int, end int64) error {
	size = int(min(int64(size), end-c.pos))
	if cap(c.raw) < size || cap(c.raw) > batch.KeptBuffer {
		c.raw = make([]byte, size)
	}
	c.raw = c.raw[:size]
	return c.seg.ReadFull(c.raw, c.pos)
}
