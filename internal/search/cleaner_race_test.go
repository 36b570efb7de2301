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

// --latest finds a key if the cleaner removes its only record before the search gets there. Without it, the search keeps its end:
// otherwise a pipe back into the topic would get its own output.
func TestOvertakenByCleaner(t *testing.T) {
	put := func(offset int64, key string) []byte { return keyed(t, offset, key, batch.BuilderOptions{}) }
	for isLatest, want := range map[bool]string{true: "a0\nc2\nb3\n", false: "a0\nc2\n"} {
		src, opts := newFake(newLog(0)), allValues()
		src.logs[0].batches = [][]byte{put(0, "a"), put(1, "b"), put(2, "c")}
		opts.Latest = isLatest
		clean := sync.OnceFunc(func() { src.logs[0].batches = [][]byte{put(0, "a"), put(2, "c"), put(3, "b")} })
		run(t, beforeReads(src, clean), opts).check(t, want, nil)
	}
}

// A key isn't silently missing if the cleaner stays ahead of --latest, also among transactions, and with a limit of time. But the
// offsets of markers are no reason to read on.
func TestOutrunByCleaner(t *testing.T) {
	for _, hasMarkers := range []bool{false, true} {
		src, opts := newFake(newLog(0)), allValues()
		opts.Latest = true
		opts.Until = 100
		log := src.logs[0]
		log.hasMarkers = hasMarkers
		transactional := batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 1}}
		step := func() { // it leaves the offset before its record empty
			log.batches = append(log.batches, keyed(t, log.end()+1, string(rune('k'+len(log.batches))), transactional))
		}
		step()
		got := run(t, beforeReads(src, step), opts)
		if hasMarkers {
			got.check(t, "k1\n", nil)
		} else {
			got.check(t, "k1\nl3\nm5\n", search.ErrIncomplete, "t-0 is compacted faster than it is read")
		}
	}
}
