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

// A few kilobytes can decompress to gigabytes. So a producer's batch is decompressed only up to the limit for a record, or
// to twice that if it has several records.
const (
	// largestRecords is how many records of the largest size a batch has room for.
	largestRecords = 2
	// recordFraming is at least the size of a record's lengths and deltas.
	recordFraming = 64
)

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

// unpack decodes the records of a producer's batch into d. The budget may be nil.
func unpack(raw []byte, h *batch.Header, d *batch.Decoding, budget *batch.Budget, c *config.Topic) error {
	limit := compressedLimit(c)
	readable := int64(batch.DefaultMaxBytes)
	if budget != nil {
		readable = budget.Size()
	}
	most := min((limit.bytes+recordFraming)*int64(min(h.Count, largestRecords)), readable)
	d.Decoder.Budget = budget
	d.Decoder.Expect = 0
	d.Decoder.MaxBytes = int(most)
	d.Decoder.MaxRecordBytes = int(min(limit.bytes+recordFraming, math.MaxInt32))
	err := d.Decoder.Decode(raw, &d.Records)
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
