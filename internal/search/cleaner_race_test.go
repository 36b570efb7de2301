package search_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/view"
)

// keyed returns a batch with one record, whose value is its key and its offset.
func keyed(t *testing.T, offset int64, key string, options batch.BuilderOptions) []byte {
	t.Helper()
	return testbatch.At(t, offset, options, func(b *batch.Builder) { b.Append(1, []byte(key), fmt.Append(nil, key, offset), nil) })
}

// beforeReads returns a source that calls a function before each read.
func beforeReads(src source.Source, f func()) source.Source {
	return &wrapper{Source: src, read: func(ctx context.Context, log source.Reader, only view.Selection, size int) (source.Part, error) {
		f()
		return log.Read(ctx, only, size)
	}}
}

// A key is found if the cleaner removes its only record before the search gets there.
func TestOvertakenByCleaner(t *testing.T) {
	put := func(offset int64, key string) []byte { return keyed(t, offset, key, batch.BuilderOptions{}) }
	for _, isLatest := range []bool{false, true} {
		src, opts := newFake(newLog(0)), allValues()
		src.logs[0].batches = [][]byte{put(0, "a"), put(1, "b"), put(2, "c")}
		opts.Latest = isLatest
		clean := sync.OnceFunc(func() { src.logs[0].batches = [][]byte{put(0, "a"), put(2, "c"), put(3, "b")} })
		run(t, beforeReads(src, clean), opts).check(t, "a0\nc2\nb3\n", nil)
	}
}

// A key isn't silently missing if the cleaner stays ahead of the search, also among transactions, or with a limit of time. But the
// offsets of markers are no reason to read on.
func TestOutrunByCleaner(t *testing.T) {
	const outrun = "is compacted faster than it is read"
	for _, test := range []struct {
		isLatest, hasMarkers bool
		want                 string
		err                  error
		reports              []string
	}{
		{isLatest: true, want: "k1\nl3\nm5\n", err: search.ErrIncomplete, reports: []string{outrun}},
		{want: "k1\nl3\nm5\n", err: search.ErrCompacted},
		{isLatest: true, hasMarkers: true, want: "k1\n"},
		{hasMarkers: true, want: "k1\n"},
	} {
		src, opts := newFake(newLog(0)), allValues()
		opts.Latest = test.isLatest
		opts.Until = 100
		log := src.logs[0]
		log.hasMarkers = test.hasMarkers
		transactional := batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 1}}
		step := func() { // it leaves the offset before its record empty
			log.batches = append(log.batches, keyed(t, log.end()+1, string(rune('k'+len(log.batches))), transactional))
		}
		step()
		run(t, beforeReads(src, step), opts).check(t, test.want, test.err, test.reports...)
	}
}
