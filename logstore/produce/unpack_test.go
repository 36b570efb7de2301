package produce

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"slices"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

// zeros returns a batch whose records have values of some sizes.
func zeros(t *testing.T, codec batch.Codec, sizes ...int) []byte {
	return testbatch.New(t, batch.BuilderOptions{Codec: codec}, func(b *batch.Builder) {
		for _, size := range sizes {
			b.AppendValue(testNow, make([]byte, size))
		}
	})
}

func TestLongRecordIsRefusedEarly(t *testing.T) {
	const limit = 16 << 20
	for _, codec := range []batch.Codec{batch.CodecGzip, batch.CodecSnappy, batch.CodecLZ4, batch.CodecZstd} {
		p, _ := newProducer(t, nil)
		for _, sizes := range [][]int{{limit + 1000}, {10, 10, limit + 1000}} {
			raw := zeros(t, codec, sizes...)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := p.AppendBatch(raw)
			runtime.ReadMemStats(&after)
			if !errors.Is(err, ErrTooLarge) {
				t.Errorf("%s, %d: %v", codec, sizes, err)
			}
			if allocated := after.TotalAlloc - before.TotalAlloc; allocated > limit {
				t.Errorf("%s, %d: %d bytes were allocated", codec, sizes, allocated)
			}
		}
		if p.EndOffset() != 0 {
			t.Errorf("%s: the log ends at %d", codec, p.EndOffset())
		}
	}
}

func TestLimitsBeforeCompression(t *testing.T) {
	const limit = 16 << 20
	largest := zeros(t, batch.CodecZstd, limit-1, 1000)
	longer := zeros(t, batch.CodecZstd, limit+1)
	usual, _ := newProducer(t, nil)
	raised, _ := newProducer(t, map[string]string{"max.message.bytes": "3000000"})
	if _, err := usual.AppendBatch(largest); err != nil {
		t.Errorf("a record at the limit: %v", err)
	}
	if _, err := usual.NewBatchWriter().Write(bytes.Clone(longer)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("a longer record: %v", err)
	}
	if _, err := raised.AppendBatch(longer); err != nil {
		t.Errorf("a longer record with a higher max.message.bytes: %v", err)
	}
}

func TestLargeBatchOfSmallRecords(t *testing.T) {
	const records = 40
	raw := zeros(t, batch.CodecZstd, slices.Repeat([]int{1 << 20}, records)...)
	for _, compression := range []string{"producer", "lz4"} {
		p, _ := newProducer(t, map[string]string{"compression.type": compression})
		if _, err := p.AppendBatch(raw); err != nil {
			t.Errorf("%s: %v", compression, err)
		}
		if _, err := p.NewBatchWriter().Write(bytes.Clone(raw)); err != nil || p.EndOffset() != 2*records {
			t.Errorf("%s: the log ends at %d: %v", compression, p.EndOffset(), err)
		}
	}
}

func TestRefusalAfterRecompressionTakesLittle(t *testing.T) {
	const size = 100 << 20
	raw := zeros(t, batch.CodecZstd, slices.Repeat([]int{1 << 20}, size>>20)...)
	// Snappy would allocate for each block if its pool drops tables, as under the race detector.
	p, _ := newProducer(t, map[string]string{"compression.type": "gzip", "max.message.bytes": "20000"})
	p.Shared.Segments.Budget = batch.NewBudget(batch.DefaultMaxBytes) // a smaller one refuses the batch by its header
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := p.AppendBatch(raw)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, ErrTooLarge) || allocated > size*3/4 {
		t.Errorf("%d bytes were allocated: %v", allocated, err)
	}
}

func TestWaitForDecompressionEnds(t *testing.T) {
	p, _ := newProducer(t, nil)
	for range cap(unpacking) {
		unpacking <- struct{}{}
		defer endTurn()
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.AppendBatchContext(ctx, zeros(t, batch.CodecGzip, 10)); !errors.Is(err, context.Canceled) {
		t.Errorf("a compressed batch: %v", err)
	}
	if _, err := p.AppendBatchContext(ctx, zeros(t, batch.CodecNone, 10)); err != nil {
		t.Errorf("a batch without compression: %v", err)
	}
}
