package produce

import (
	"context"
	"errors"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/txn"
)

// BatchWriter appends the record batches that are written to it, as AppendBatch does. A write may
// end anywhere in a batch: the BatchWriter keeps the beginning until the rest arrives. It is not
// safe for concurrent use.
type BatchWriter struct {
	hosted
	routed
	name   string
	to     Log
	budget *batch.Budget
	// p takes the batches that have a producer ID. If it is nil, they are refused.
	p *Producer
	// pending is the beginning of a batch from earlier writes. It is kept after an error. So if
	// the program writes the rest again, it gets the same error, or succeeds if the disk is no
	// longer full.
	pending []byte
	// unconfirmed fails all later writes. Otherwise, a program that writes the rest again could store it twice.
	unconfirmed error
}

// NewBatchWriter returns a writer that appends record batches to the partition.
func (p *Producer) NewBatchWriter() *BatchWriter {
	return &BatchWriter{name: p.Name(), to: p, budget: p.Shared.Segments.Budget, p: p}
}

// NewBatchWriter returns a writer for any log with a name. It takes only batches without a producer ID. budget limits the
// memory for decoding them. After ErrUnconfirmed, it takes no more.
func NewBatchWriter(name string, to Log, budget *batch.Budget) *BatchWriter {
	return &BatchWriter{name: name, to: to, budget: budget}
}

// Write appends all batches that end in b. If one of them can't be appended, Write returns the
// size of those before it and the error.
func (w *BatchWriter) Write(b []byte) (taken int, err error) {
	return w.WriteContext(context.Background(), b)
}

// WriteContext is like Write. The context limits how long it waits for a cluster.
func (w *BatchWriter) WriteContext(ctx context.Context, b []byte) (taken int, err error) {
	for err = w.unconfirmed; taken < len(b) && err == nil; {
		var n int
		n, err = w.next(ctx, b[taken:])
		taken += n
	}
	if errors.Is(err, ErrUnconfirmed) {
		w.unconfirmed = err
	}
	return taken, err
}

// next appends one or more batches that end in b. It returns how many bytes of b belong to them. If
// no batch ends in b, next keeps the bytes for later.
func (w *BatchWriter) next(ctx context.Context, b []byte) (int, error) {
	begun := len(w.pending)
	h, whole, err := w.header(w.pending, b)
	if err != nil {
		return 0, w.refusal(err)
	}
	if !whole {
		if err := w.hold(begun + len(b)); err != nil {
			return 0, err
		}
		w.pending = append(w.pending, b...)
		return len(b), nil
	}
	n := h.Size() - begun
	raw := b[:n]
	if begun > 0 {
		raw = append(w.pending, raw...) // pending keeps its length
	}
	if h.ProducerID < 0 {
		n, err = w.appendGroup(ctx, raw, b, n)
	} else if _, err = w.p.AppendBatch(raw); err != nil {
		n = 0
	}
	if n > 0 {
		w.pending = nil
		w.holdLess(0)
	}
	return n, err
}

// appendGroup appends a batch that ends at a position of b, together with those after it that have no producer ID either.
// It stops before a bad one, which the next call refuses.
func (w *BatchWriter) appendGroup(ctx context.Context, first, b []byte, end int) (int, error) {
	g := newBatchGroup(w.to.Encoding(), w.budget)
	defer g.release()
	if err := g.add(first, end); err != nil {
		return 0, w.refusal(err)
	}
	for end < len(b) && !g.isFull() {
		h, whole, err := w.header(nil, b[end:])
		if err != nil || !whole || h.ProducerID >= 0 || g.add(b[end:end+h.Size()], end+h.Size()) != nil {
			break
		}
		end += h.Size()
	}
	return g.store(ctx, w.to)
}

// isText reports whether the first byte of a batch is a printable character. Its base offset would be
// over 2⁶⁰. Such data must be refused before it is as long as a header: if the rest never arrives, only
// close(2) returns the error, which shells ignore.
func isText(first byte) bool { return first >= ' ' && first <= '~' }

// header returns the header of the batch that begins with start and goes on with b, and whether it ends in b. It refuses
// a batch that is too large before all of it has arrived.
func (w *BatchWriter) header(start, b []byte) (h batch.Header, whole bool, err error) {
	if len(start) == 0 && isText(b[0]) {
		return h, false, fmt.Errorf("%w: it begins with text", txn.ErrInvalidBatch)
	}
	if len(start)+len(b) < batch.HeaderSize {
		return h, false, nil
	}
	var head [batch.HeaderSize]byte
	copy(head[copy(head[:], start):], b)
	if h, err = batch.ParseHeader(head[:]); err == nil {
		err = checkProducedHeader(&h)
	}
	if err == nil && h.ProducerID >= 0 && w.p == nil {
		err = errNotPlain
	}
	if err != nil {
		return h, false, invalidBatch(err)
	}
	if most := w.to.Encoding().Config.MaxMessageBytes; int64(h.Size()) > most {
		return h, false, fmt.Errorf("record batch of %d bytes is over max.message.bytes (%d): %w", h.Size(), most, ErrTooLarge)
	}
	if err := w.checkAge(&h); err != nil {
		return h, false, err
	}
	return h, len(start)+len(b) >= h.Size(), nil
}

func (w *BatchWriter) refusal(cause error) error {
	return fmt.Errorf("append to %s: %w", w.name, cause)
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
	return w.refusal(fmt.Errorf("%w: incomplete, ends after %d bytes", txn.ErrInvalidBatch, n))
}

// FlushContext is the same as Flush, which never waits.
func (w *BatchWriter) FlushContext(context.Context) error { return w.Flush() }

// Discard loses an incomplete batch, because its writer can't finish it. It returns an error with the cause, or nil if
// there is no such batch.
func (w *BatchWriter) Discard(cause error) error {
	n := len(w.pending)
	if w.Flush() == nil {
		return nil
	}
	return fmt.Errorf("%w; the unfinished batch of %d bytes was not stored", cause, n)
}
