package logcopy

import (
	"klogfs/batch"
	"klogfs/logstore/segment"
)

// An Observer sees the batches that Select reads, so that it needs no pass of its own.
type Observer interface {
	// Batch is called for each intact batch with records in the extent, also if its transaction is aborted later.
	Batch(*Batch) error
	// End is called when the transaction of a producer ends.
	End(producer int64, selected bool)
}

// observe shows the current batch to the observer, if there is one.
func (c *Selection) observe(w *segment.Walker, d *batch.Decoding) error {
	if c.observer == nil {
		return nil
	}
	return c.observer.Batch(&Batch{&w.Header, w, d, c.first(), c.End})
}
