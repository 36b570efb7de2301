package produce

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"

	"klogfs/batch"
	"klogfs/logstore/config"
)

// recordFraming is at least the size of a record's lengths and deltas.
const recordFraming = 64

// unpacking has an element for each batch that is being decompressed or compressed again. More would be no faster, and
// each takes megabytes beside the budget.
var unpacking = make(chan struct{}, max(2, runtime.GOMAXPROCS(0)))

// awaitTurn waits until a batch may be decompressed. Unless it returns an error, the caller must call endTurn.
func awaitTurn(ctx context.Context) error {
	select {
	case unpacking <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func endTurn() { <-unpacking }

// compressedLimit returns the limit for a record of a compressed batch. As in Kafka, max.message.bytes applies after
// compression, so the record may be larger than that.
func compressedLimit(c *config.Topic) recordLimit {
	const least, ratio = 16 << 20, 8
	return recordLimit{max(c.MaxMessageBytes, min(max(least, ratio*c.MaxMessageBytes), math.MaxInt32)), c.MaxMessageBytes}
}

// unpack prepares the records of a producer's batch in d. A few kilobytes can decompress to gigabytes, so it ends at the
// limit for a record, and at the size that readers can decode. The budget may be nil.
func unpack(raw []byte, h *batch.Header, d *batch.Decoding, budget *batch.Budget, limit recordLimit) error {
	readable := int64(batch.DefaultMaxBytes)
	if budget != nil {
		readable = budget.Size()
	}
	record := min(limit.bytes+recordFraming, math.MaxInt32)
	d.Decoder.Budget = budget
	d.Decoder.Expect = 0
	d.Decoder.MaxBytes = int(min(record*int64(h.Count), readable))
	d.Decoder.MaxRecordBytes = int(record)
	return explainUnpacking(d.Decoder.Decode(raw, &d.Records), h, d, limit)
}

// explainUnpacking returns the producer's error for an error of d or of its records, which may be nil.
func explainUnpacking(err error, h *batch.Header, d *batch.Decoding, limit recordLimit) error {
	most := int64(d.Decoder.MaxBytes)
	switch {
	case !batch.IsCorruption(err):
		return err
	case !errors.Is(err, batch.ErrTooLarge):
		return invalidBatch(err)
	case most > limit.bytes && h.Count == 1:
		return limit.exceeded("a record")
	}
	const advice = "send smaller records and batches, or raise max.message.bytes or --decode-memory"
	return fmt.Errorf("before compression, a record is over %d bytes, or the batch is over %d: %s: %w", limit.bytes, most, advice, ErrTooLarge)
}
