package produce

import (
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/txn"
)

// BatchWriter appends the record batches that are written to it, as AppendBatch does. A write may
// end anywhere in a batch: the BatchWriter keeps the beginning until the rest arrives. It is not
// safe for concurrent use.
type BatchWriter struct {
	hosted
	p *Producer
	// pending is the beginning of a batch from earlier writes. It is kept after an error. So if
	// the program writes the rest again, it gets the same error, or succeeds if the disk is no
	// longer full.
	pending []byte
}

// NewBatchWriter returns a writer that appends record batches to the partition.
func (p *Producer) NewBatchWriter() *BatchWriter { return &BatchWriter{p: p} }

// Write appends all batches that end in b. If one of them can't be appended, Write returns the
// size of those before it and the error.
func (w *BatchWriter) Write(b []byte) (taken int, err error) {
	for taken < len(b) && err == nil {
		var n int
		n, err = w.next(b[taken:])
		taken += n
	}
	return taken, err
}

// next appends the first batch that ends in b. It returns how many bytes of b belong to it. If the
// batch doesn't end in b, next keeps the bytes for later.
func (w *BatchWriter) next(b []byte) (int, error) {
	begun := len(w.pending)
	size := batch.HeaderSize
	if begun == 0 && isText(b[0]) {
		return 0, fmt.Errorf("append to %s: %w: it begins with text", w.p.Name(), txn.ErrInvalidBatch)
	}
	if begun+len(b) >= size {
		var err error
		if size, err = w.batchSize(b); err != nil {
			return 0, err
		}
	}
	if begun+len(b) < size {
		if err := w.hold(begun + len(b)); err != nil {
			return 0, err
		}
		w.pending = append(w.pending, b...)
		return len(b), nil
	}
	n, raw := size-begun, b[:size-begun]
	if begun > 0 {
		raw = append(w.pending, raw...) // pending keeps its length
	}
	if _, err := w.p.AppendBatch(raw); err != nil {
		return 0, err
	}
	w.pending = nil
	w.holdLess(0)
	return n, nil
}

// isText reports whether the first byte of a batch is a printable character. Its base offset would be
// over 2⁶⁰. Such data must be refused before it is as long as a header: if the rest never arrives, only
// close(2) returns the error, which shells ignore.
func isText(first byte) bool { return first >= ' ' && first <= '~' }

// batchSize returns the size of the batch that begins with the pending bytes or with b. It refuses
// a batch that is too large before all of it has arrived.
func (w *BatchWriter) batchSize(b []byte) (int, error) {
	var head [batch.HeaderSize]byte
	copy(head[copy(head[:], w.pending):], b)
	h, err := batch.ParseHeader(head[:])
	if err == nil {
		err = checkProducedHeader(&h)
	}
	if err != nil {
		return 0, fmt.Errorf("append to %s: %w", w.p.Name(), invalidBatch(err))
	}
	if most := w.p.Env.Config.Load().MaxMessageBytes; int64(h.Size()) > most {
		return 0, fmt.Errorf("append to %s: record batch of %d bytes is over max.message.bytes (%d): %w", w.p.Name(), h.Size(), most, ErrTooLarge)
	}
	return h.Size(), nil
}

// Pending reports whether there is an incomplete batch.
func (w *BatchWriter) Pending() bool { return len(w.pending) > 0 }

// Flush returns txn.ErrInvalidBatch if the last batch is incomplete. It discards this batch.
func (w *BatchWriter) Flush() error {
	n := len(w.pending)
	w.pending = nil
	w.holdLess(0)
	if n == 0 {
		return nil
	}
	return fmt.Errorf("append to %s: %w: incomplete, ends after %d bytes", w.p.Name(), txn.ErrInvalidBatch, n)
}
