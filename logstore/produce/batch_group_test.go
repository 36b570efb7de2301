package produce

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/format"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// remoteLog stands for a cluster. If err is set, it stores only the first batch of a call.
type remoteLog struct {
	*Producer
	err error
	// calls has the number of batches of each call.
	calls []int
}

func (l *remoteLog) StoreBatches(ctx context.Context, data []byte, batches []segment.Batch, now int64) (int, error) {
	if h, err := batch.ParseHeader(data); err != nil || h.BaseOffset != 0 {
		return 0, errors.New("the base offset is not 0")
	}
	if l.calls = append(l.calls, len(batches)); l.err != nil {
		batches = batches[:1]
	}
	n, err := l.Producer.StoreBatches(ctx, data, batches, now)
	return n, errors.Join(err, l.err)
}

func TestBatchesForAnyLog(t *testing.T) {
	p, _ := newProducer(t, nil)
	to := &remoteLog{Producer: p}
	w := NewBatchWriter("t-0", to, p.Shared.Segments.Budget)
	plain := testbatch.New(t, batch.BuilderOptions{}, testbatch.Keyed(1000, "a"))
	batch.SetBaseOffset(plain, 7)
	three := bytes.Repeat(plain, 3)

	write(t, w, string(three[:10]))
	write(t, w, string(three[10:]))
	if !slices.Equal(to.calls, []int{3}) {
		t.Errorf("the batches of one write were stored in groups of %v", to.calls)
	}

	numbered := testbatch.New(t, batch.BuilderOptions{Producer: &batch.Producer{ID: 1}}, testbatch.Keyed(1000, "b"))
	if n, err := w.Write(slices.Concat(plain, numbered)); n != len(plain) || !errors.Is(err, txn.ErrInvalidBatch) {
		t.Errorf("a batch with a producer ID: %d, %v", n, err)
	}

	to.err = ErrUnconfirmed
	if n, err := w.Write(three); n != len(plain) || !errors.Is(err, ErrUnconfirmed) {
		t.Errorf("batches that aren't confirmed: %d, %v", n, err)
	}
	to.err = nil
	if n, err := w.Write(three[len(plain):]); n != 0 || !errors.Is(err, ErrUnconfirmed) {
		t.Errorf("the rest, written again: %d, %v", n, err)
	}
	if got := text(t, p, format.Values); got != "a\na\na\na\na\n" {
		t.Errorf("the log has %q", got)
	}
}
