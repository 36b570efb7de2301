package remote

import (
	"testing"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// FakeCluster is for the tests with a registry, whose package imports this one.
type FakeCluster struct {
	c *fakeCluster
	t *testing.T
}

func NewFakeCluster(t *testing.T) FakeCluster { return FakeCluster{newFakeCluster(), t} }

// Open returns a store for the cluster.
func (f FakeCluster) Open(opts source.Options) *Store { return f.c.open(f.t, opts).s }

// Add appends a compressed batch to t-0.
func (f FakeCluster) Add(records ...format.ProducerRecord) {
	b := testbatch.New(f.t, batch.BuilderOptions{Codec: batch.CodecZstd}, func(b *batch.Builder) {
		for _, r := range records {
			b.Append(1, r.Key, r.Value, nil)
		}
	})
	f.c.change(func() { f.c.store(b) })
}

// DamageLast changes a bit of the last batch.
func (f FakeCluster) DamageLast() {
	f.c.change(func() { f.c.log[len(f.c.log)-1][batch.HeaderSize] ^= 1 })
}

// Truncate keeps only so many batches.
func (f FakeCluster) Truncate(batches int) { f.c.elect(batches) }

// Recreate deletes the topic, and creates it again.
func (f FakeCluster) Recreate() { f.c.change(func() { f.c.topicID, f.c.log = layout.NewUUID(), nil }) }

// DeleteBefore moves the log start offset.
func (f FakeCluster) DeleteBefore(offset int64) { f.c.change(func() { f.c.start = offset }) }
