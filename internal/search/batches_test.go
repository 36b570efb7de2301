package search_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/view"
)

// anyTracker takes all commits.
type anyTracker struct{}

func (anyTracker) Start(context.Context, map[naming.TopicPartition]int64) error { return nil }
func (anyTracker) Track(naming.TopicPartition) func(int, int64)                 { return func(int, int64) {} }

type printedBatch struct {
	search.Batch
	text string
}

// runBatches returns the batches of a new group, and the reports.
func runBatches(t *testing.T, src source.Source, opts search.Options, limits search.Batches) (all []printedBatch, reports []string, err error) {
	t.Helper()
	var out strings.Builder
	limits.End = func(_ context.Context, b search.Batch) error {
		all = append(all, printedBatch{b, out.String()})
		out.Reset()
		return nil
	}
	opts.Group = &search.Group{Name: "g", Tracker: anyTracker{}, Batches: &limits}
	opts.Report = func(err error) { reports = append(reports, err.Error()) }
	_, err = search.New(src, opts, &out).Run(t.Context())
	return all, reports, err
}

// The batches of a partition have its selected records, each batch but the last is full, and the partitions take turns.
func TestBatchesModel(t *testing.T) {
	eachSeed(t, 40, func(t *testing.T, rng *rand.Rand) {
		logs := randomLogs(t, rng, batch.CodecNone, batch.CodecZstd)
		odd := newFake(logs...)
		for _, l := range odd.logs {
			l.odd = true
		}
		dirs := openDirs(t, writeDir(t, logs...), logstore.Options{})
		for range 6 {
			q := randomQuery(rng)
			q.Since, q.Until = allValues().Since, allValues().Until
			q.Grace = nil
			q.Limit = 0
			q.Printer = &search.Printer{}
			q.Filter.Value = compile(t, q.value)
			q.key, q.header = "", ""
			records := pick[int64](rng, 1, 2, 7, 30, 1000)
			all, reports, err := runBatches(t, pick(rng, dirs, source.Source(odd)), q.Options, search.Batches{Records: records, Bytes: 1 << 30})
			if err != nil || reports != nil {
				t.Fatalf("%v, %q", err, reports)
			}
			checkTurns(t, all)
			for _, l := range logs {
				checkBatchesOf(t, q, l, all, records)
			}
		}
	})
}

func checkTurns(t *testing.T, all []printedBatch) {
	t.Helper()
	turns := map[naming.TopicPartition]int{}
	var order []int
	for _, b := range all {
		turns[b.TopicPartition]++
		order = append(order, turns[b.TopicPartition])
	}
	if !slices.IsSorted(order) {
		t.Errorf("the batches are those of the turns %v", order)
	}
}

func checkBatchesOf(t *testing.T, q query, l testLog, all []printedBatch, records int64) {
	t.Helper()
	want, left := q.merge([]testLog{l})
	var text string
	var next int64
	for _, b := range all {
		if b.TopicPartition != l.TopicPartition {
			continue
		}
		if b.Records != min(left, records) || next > 0 && b.From != next {
			t.Fatalf("%+v follows offset %d, with %d records left and a limit of %d", b.Batch, next, left, records)
		}
		text += b.text
		left -= b.Records
		next = b.Next
	}
	if diff := difference(text, want); diff != "" {
		t.Errorf("%s: %s", l.TopicPartition, diff)
	}
	if end := newFake(l).logs[0].end(); next != end {
		t.Errorf("%s: the last batch ends at %d, and the log at %d", l.TopicPartition, next, end)
	}
}

func TestBatchEndsAtItsBytes(t *testing.T) {
	src := newFake(newLog(0))
	line := strings.Repeat("x", 100<<10)
	for range 100 {
		src.logs[0].add(t, 0, line)
	}
	const limit = 1 << 20
	all, _, err := runBatches(t, src, allValues(), search.Batches{Records: 1000, Bytes: limit})
	var records int64
	for i, b := range all {
		records += b.Records
		isTooSmall := len(b.text) < limit && i < len(all)-1
		if isTooSmall || len(b.text) > 3*limit || len(b.text) != int(b.Records)*(len(line)+1) {
			t.Errorf("%+v has %d bytes", b.Batch, len(b.text))
		}
	}
	if records != 100 || err != nil {
		t.Errorf("got %d records, %v", records, err)
	}
}

// A partition that fails before its first selected record has no batch. A commit there would rename a batch that is repeated.
func TestNoEmptyBatchBeforeFailure(t *testing.T) {
	src := newFake(newLog(0, testbatch.Values(t, 0, 0, "a", "b"), testbatch.Values(t, 2, 0, "wanted")))
	src.logs[0].failAt = 2
	src.logs[0].readErr = errors.New("outage")
	opts := allValues()
	opts.Filter.Value = compile(t, "wanted")
	all, _, err := runBatches(t, src, opts, search.Batches{Records: 10, Bytes: 1 << 20})
	if all != nil || !errors.Is(err, search.ErrIncomplete) {
		t.Errorf("got %+v, %v", all, err)
	}
}

// Records that are deleted during the search are reported, also if the batch behind them ends within a part.
func TestBatchBehindDeletedRecords(t *testing.T) {
	fake := newFake(newLog(0, testbatch.Values(t, 5, 0, "a", "b", "c")))
	src := &wrapper{Source: fake, read: func(ctx context.Context, log source.Reader, only view.Selection, size int) (source.Part, error) {
		part, err := log.Read(ctx, only, size)
		if only.To > 5 {
			part.LogStart = 5
		}
		return part, err
	}}
	all, reports, err := runBatches(t, src, allValues(), search.Batches{Records: 1, Bytes: 1 << 20})
	if len(all) != 3 || len(reports) != 1 || !strings.Contains(reports[0], "missed up to 4 records") || !errors.Is(err, search.ErrIncomplete) {
		t.Errorf("got %+v, %q, %v", all, reports, err)
	}
}
