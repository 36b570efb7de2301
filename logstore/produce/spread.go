package produce

import (
	"cmp"
	"runtime"
	"sync"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// This file divides many lines among the partitions of a cluster. Each batch costs the broker as much as hundreds of records, and
// the first batch for a partition must be answered before the second is sent. So each partition should get one large batch.

// keylessChooser is a Log that can choose another partition of its topic, as Target.Choose does.
type keylessChooser interface {
	ChooseKeyless(size, partitions int) int
}

// newDestination returns the destination for some bytes of lines. Up to the size of the largest write(2), they stay in one partition.
func newDestination(partitions []Log, keyless, size int) destination {
	const largestWrite = 1 << 20
	to := destination{Encoding: partitions[keyless].Encoding(), partitions: len(partitions), keyless: keyless}
	if len(partitions) > 1 && size > largestWrite {
		to.chooser, _ = partitions[keyless].(keylessChooser)
	}
	return to
}

// addValues adds lines[from:to] as records without keys, and finishes the batches.
func (e *encodedLines) addValues(lines []byte, from, to int) error {
	const batchText = 7 << 17 // leaves room for the other fields of the records in 1 MiB
	for {
		partition, end := e.to.keyless, to
		if e.to.chooser != nil && to-from > batchText+batchText/64 {
			end = lineAfter(lines, from+batchText)
		}
		if e.to.chooser != nil && from > 0 {
			partition = e.to.chooser.ChooseKeyless(end-from, e.to.partitions)
		}
		enc := e.encoder(partition)
		if e.to.RequestBytes > 0 {
			enc.reserve(end - from)
		}
		if err := enc.addLines(lines, from, end); err != nil || end == to {
			return err
		}
		from = end
	}
}

// limitShares returns among how many of n cores the lines from a position on should be shared. Each share makes its own batch for
// each partition. To see how the keys are spread, it may add the first lines, and returns the position after them.
func (e *encodedLines) limitShares(n int, lines []byte, from int) (shares, next int, _ error) {
	const sampleBytes = 16 << 10
	if n < 2 || e.to.RequestBytes == 0 || e.to.partitions == 1 || e.to.dry || e.syntax.IsPlain() {
		return n, from, nil
	}
	next = lineAfter(lines, from+sampleBytes)
	if err := e.addRecords(lines, from, next); err != nil || next == len(lines) {
		return 1, next, err
	}
	leastBatch := 32 << 10
	if e.syntax.Format == format.JSONL || e.syntax.Format == format.Decoded { // parsing costs more
		leastBatch = 4 << 10
	}
	largest := 0
	for _, enc := range e.encoders {
		if enc != nil && enc.open {
			largest = max(largest, enc.builder.Len())
		}
	}
	if largest > sampleBytes/4 && e.to.Config.Compression != batch.CodecNone { // one core would compress most records
		return n, next, nil
	}
	return min(n, (len(lines)-next)/(e.to.partitions*leastBatch)), next, nil
}

// finish finishes the open batches. It compresses them on up to some cores.
func (e *encodedLines) finish(cores int) error {
	if cores < 2 || e.to.Config.Compression == batch.CodecNone {
		return e.finishEach(0, 1)
	}
	errs := make([]error, cores)
	var wg sync.WaitGroup
	for i := range cores {
		wg.Go(func() { errs[i] = e.finishEach(i, cores) })
	}
	wg.Wait()
	return cmp.Or(errs...)
}

// finishEach finishes the open batches of the partitions from one on, with a step.
func (e *encodedLines) finishEach(first, step int) error {
	for i := first; i < len(e.encoders); i += step {
		if enc := e.encoders[i]; enc != nil {
			if err := enc.finish(); err != nil {
				return err
			}
		}
	}
	return nil
}

// coresFor returns how many cores are worth using for some bytes of lines. Uncompressed values are only copied, and more
// goroutines wouldn't make that faster.
func (e *encodedLines) coresFor(size int) int {
	const leastShare = 128 << 10
	if e.syntax.IsPlain() && e.to.Config.Compression == batch.CodecNone {
		return 1
	}
	return min(size/leastShare, runtime.GOMAXPROCS(0), runtime.NumCPU())
}
