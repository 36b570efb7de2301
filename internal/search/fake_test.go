package search_test

import (
	"context"
	"iter"
	"math/rand/v2"
	"runtime"
	"slices"
	"sort"
	"sync/atomic"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// fakeSource has logs in memory. It uses all freedom that source.Reader allows. It makes no system calls, so it works with
// package synctest, which fails a test if goroutines deadlock or are left over.
type fakeSource struct {
	source.Source
	logs    []*fakeLog
	readers int
	err     error
	// bytes is the size of all parts that were read.
	bytes atomic.Int64
	// decodes is how often a batch was decoded.
	decodes atomic.Int64
}

type fakeLog struct {
	src *fakeSource
	naming.TopicPartition
	start   int64
	batches [][]byte
	// truncation may be nil.
	truncation *partition.Truncation
	// odd makes parts end anywhere, also within a batch or a gap.
	odd bool
	// hasMarkers is set if the offsets without a record belong to transactions.
	hasMarkers bool
	// err is that of the Partition, and lookupErr that of LogStartOffset.
	err, lookupErr error
	// Reading the batch at the offset failAt fails with readErr in Read, or with batchErr in Batches.
	failAt            int64
	readErr, batchErr error
}

func newFake(logs ...testLog) *fakeSource {
	s := &fakeSource{readers: 4}
	for _, l := range logs {
		s.logs = append(s.logs, &fakeLog{src: s, TopicPartition: l.TopicPartition, start: l.start, batches: slices.Concat(l.segments...)})
	}
	return s
}

func (s *fakeSource) Info() source.Info { return source.Info{Readers: s.readers} }

func (s *fakeSource) Watch(source.Topics) source.Watcher { return s }

func (s *fakeSource) Logs(context.Context) (all []source.State, _ error) {
	if s.err != nil {
		return nil, s.err
	}
	for _, l := range s.logs {
		all = append(all, source.State{Reader: l, TopicPartition: l.TopicPartition, End: l.end(), LogEnd: l.end(), Err: l.err, Truncation: l.truncation})
	}
	return all, nil
}

func (l *fakeLog) end() int64 {
	if len(l.batches) == 0 {
		return 0
	}
	return header(l.batches[len(l.batches)-1]).NextOffset()
}

// add appends a batch.
func (l *fakeLog) add(tb testing.TB, timestamp int64, values ...string) {
	tb.Helper()
	l.batches = append(l.batches, testbatch.Values(tb, l.end(), timestamp, values...))
}

func (l *fakeLog) LogStartOffset(context.Context) (int64, error) { return l.start, l.lookupErr }

func (l *fakeLog) OffsetForTime(_ context.Context, timestamp int64) (int64, error) {
	for _, r := range decode(l.batches) {
		if r.Offset >= l.start && r.Timestamp >= timestamp {
			return r.Offset, nil
		}
	}
	return 0, layout.ErrNoRecord
}

func (*fakeLog) ReadAhead(context.Context, int) {}

func (*fakeLog) OpenTransactions(_ context.Context, of source.State, _ int64) (source.OpenTransactions, error) {
	return source.OpenTransactions{End: of.End}, nil
}

func (l *fakeLog) Read(_ context.Context, only view.Selection, size int) (source.Part, error) {
	first := sort.Search(len(l.batches), func(i int) bool { return header(l.batches[i]).LastOffset() >= only.From })
	part, last := source.Part{Next: only.From}, first
	rng := rand.New(rand.NewPCG(uint64(only.From), uint64(l.Partition)))
	if l.odd {
		size = 1 << rng.IntN(13)
	}
	for ; last < len(l.batches) && part.Bytes < int64(size); last++ {
		h := header(l.batches[last])
		if l.readErr != nil && h.BaseOffset == l.failAt {
			if last == first {
				return source.Part{}, l.readErr
			}
			break
		}
		part.Next, part.Bytes = h.NextOffset(), part.Bytes+int64(h.Size())
	}
	if l.odd && part.Next > only.From {
		part.Next -= rng.Int64N(part.Next - only.From)
		first = max(first-rng.IntN(2), 0)
	}
	l.src.bytes.Add(part.Bytes)
	hasGap, expected := false, max(only.From, l.start)
	for _, b := range l.batches[first:last] {
		hasGap = hasGap || !l.hasMarkers && header(b).GapEnd(expected) > expected
		expected = max(expected, header(b).NextOffset())
	}
	part.HasGap = func() bool { return hasGap }
	part.Batches = func(d *batch.Decoding) iter.Seq2[*batch.Records, error] {
		return func(yield func(*batch.Records, error) bool) {
			for _, b := range l.batches[first:last] {
				runtime.Gosched()
				l.src.decodes.Add(1)
				err := d.Decoder.Decode(b, &d.Records)
				if l.batchErr != nil && header(b).BaseOffset == l.failAt {
					err = l.batchErr
				}
				if !yield(&d.Records, err) {
					return
				}
			}
		}
	}
	return part, nil
}

// A record is a decoded record with the header of its batch.
type record struct {
	batch.Record
	header *batch.Header
}

func decode(batches [][]byte) (all []record) {
	d := batch.NewDecoding()
	defer d.Release()
	for _, b := range batches {
		if err := d.Decoder.Decode(b, &d.Records); err != nil {
			panic(err)
		}
		recs := d.Records.Clone()
		for r := (record{header: &recs.Header}); recs.Next(&r.Record); {
			all = append(all, r)
		}
	}
	return all
}
