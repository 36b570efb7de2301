package storetest

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// TestConcurrentReaders reads a log while it grows, is compacted and loses its first records, and while
// others look at its size. Readers get each record that the log keeps, once, complete and in order.
func TestConcurrentReaders(t *testing.T) {
	for _, batches := range []int{100, 10} { // small segments are cleaned while readers are at their end
		for seed := range fixture.Size[uint64](1, 2) {
			t.Run(fmt.Sprintf("batches=%d/seed=%d", batches, seed), func(t *testing.T) { readConcurrently(t, batches, seed) })
		}
	}
}

// readConcurrently uses a log with about the given number of batches in a segment.
func readConcurrently(t *testing.T, batches int, seed uint64) {
	s := openStore(t, t.TempDir(), logstore.Options{MeasureAtOnce: int64(10 * batches)})
	p := teststore.NewTopic(t, s, "p", map[string]string{
		"cleanup.policy": "compact,delete", "segment.bytes": fmt.Sprint(300 * batches), "index.interval.bytes": "200",
		"min.cleanable.dirty.ratio": "0", "file.delete.delay.ms": "0",
	})
	var done atomic.Bool
	var others sync.WaitGroup
	for i := range uint64(4) {
		random := rand.New(rand.NewPCG(seed+fixture.Seed(), i))
		others.Go(func() {
			for !done.Load() && !t.Failed() {
				readPart(t, p, random)
			}
		})
	}
	others.Go(func() {
		for !done.Load() && !t.Failed() {
			look(t, p)
		}
	})
	changeLog(t, p, batches, rand.New(rand.NewPCG(seed+fixture.Seed(), 4)))
	done.Store(true)
	others.Wait()
}

// changeLog appends about 20 segments. About once for each, it compacts the log, and deletes its first records.
func changeLog(t *testing.T, p *logstore.Partition, batches int, random *rand.Rand) {
	newest := map[int]int64{}
	for range 20 * batches {
		appendKeyed(t, p, random, newest)
		var err error
		switch random.IntN(batches) {
		case 0:
			_, err = p.DeleteRecords(p.LogStartOffset() + random.Int64N(p.EndOffset()-p.LogStartOffset()+1)/(1+random.Int64N(8)))
		case 1:
			_, err = p.Compact(t.Context())
		}
		if err != nil {
			t.Error(err)
		}
	}
}

// readPart reads a view from its start on. It may stop early, or go on after it has reached the end.
func readPart(t *testing.T, p *logstore.Partition, random *rand.Rand) {
	v := openRandomView(p, random)
	defer v.r.Close()
	for range 1 << random.IntN(11) {
		if !v.read(t, 1+random.IntN(3000)) {
			runtime.Gosched()
		}
		if random.IntN(4) == 0 {
			v.checkSize(t)
		}
	}
}

// look looks at the sizes of all records and of ranges.
func look(t *testing.T, p *logstore.Partition) {
	recent := view.Everything()
	recent.Since = 1
	for _, selection := range []view.Selection{view.Everything(), view.From((p.LogStartOffset() + p.EndOffset()) / 2), recent} {
		lookAt(t, p.Select(format.TSV, selection))
	}
}

func lookAt(t *testing.T, v *view.View) {
	_, err := v.Announce(t.Context())
	if err == nil {
		_, err = v.IsExact(t.Context())
	}
	if err == nil {
		_, err = v.SizeContext(t.Context())
	}
	if err != nil {
		t.Error(err)
	}
}
