package search_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/search"
)

// timedSource returns a partition for each list of seconds. Each value is its time.
func timedSource(t *testing.T, partitions ...[]int64) *fakeSource {
	t.Helper()
	logs := make([]testLog, len(partitions))
	for n := range logs {
		logs[n] = newLog(n)
	}
	src := newFake(logs...)
	for n, seconds := range partitions {
		for _, second := range seconds {
			src.logs[n].add(t, second*1000, fmt.Sprint(second))
		}
	}
	return src
}

// checkFailure is like check, for an error that has some words. It wants no error for "".
func (r result) checkFailure(t *testing.T, text, words string) {
	t.Helper()
	if (r.err != nil) != (words != "") || !strings.Contains(fmt.Sprint(r.err), words) {
		t.Errorf("got the error %v, want %q", r.err, words)
	}
	r.check(t, text, r.err)
}

// --tail fails if it has left out a selected record that is clearly newer than all that it prints, or than one of another partition.
func TestTailFailsForNewerRecord(t *testing.T) {
	many := func(second int64) []int64 { return slices.Repeat([]int64{second}, 200) }
	replayed := append([]int64{10, 900}, many(10)...)
	const hidden = "t-0 are out of order: to see offset 1, use --since 1970-01-01T00:15:00Z"
	for _, c := range []struct {
		name       string
		partitions [][]int64
		change     func(*search.Options)
		want       string
		failure    string
	}{
		{"one partition", [][]int64{replayed}, nil, "10 10", hidden},
		{"right before the last", [][]int64{{10, 900, 10, 10}}, nil, "10 10", hidden},
		{"nothing printed of it", [][]int64{replayed, many(500)}, nil, "500 500", hidden},
		{"second newest", [][]int64{replayed, {500, 1000}}, nil, "500 1000", hidden},
		{"selected", [][]int64{replayed}, func(o *search.Options) { o.Filter.Value = compile(t, "0") }, "10 10", hidden},
		{"after since", [][]int64{replayed}, func(o *search.Options) { o.Since = 5000 }, "10 10", hidden},
		{"beyond the grace", [][]int64{{12, 10, 10}}, func(o *search.Options) { o.Grace = new(time.Second) }, "10 10", "offset 0"},
		{"within the grace", [][]int64{replayed}, func(o *search.Options) { o.Grace = new(time.Hour) }, "10 10", ""},
		{"not selected", [][]int64{replayed}, func(o *search.Options) { o.Filter.Value = compile(t, "1") }, "10 10", ""},
		{"after until", [][]int64{replayed}, func(o *search.Options) { o.Until = 900_000 }, "10 10", ""},
		{"before the offset", [][]int64{replayed}, func(o *search.Options) { o.Offsets.From = new(int64(2)) }, "10 10", ""},
		{"one second", [][]int64{{12, 10, 11}, {9, 8}}, nil, "10 11", "offset 0"},
		{"same time", [][]int64{{11, 10, 11}, {9, 8}}, nil, "10 11", ""},
		{"late record", [][]int64{{500, 600, 10, 700}}, nil, "10 700", ""},
		{"old disorder", [][]int64{replayed, {1000, 1001}}, nil, "1000 1001", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			opts := allValues()
			opts.Tail = new(int64(2))
			if c.change != nil {
				c.change(&opts)
			}
			run(t, timedSource(t, c.partitions...), opts).checkFailure(t, strings.ReplaceAll(c.want, " ", "\n")+"\n", c.failure)
		})
	}
}

// A newer record that isn't selected doesn't make --tail read a whole log.
func TestTailCheckReadsLittle(t *testing.T) {
	partitions := slices.Repeat([][]int64{{1}}, 256)
	partitions[0] = []int64{900}
	src, opts := timedSource(t, partitions...), allValues()
	for range 2000 {
		src.logs[0].add(t, 10_000, strings.Repeat("x", 4000))
	}
	src.logs[0].add(t, 10_000, "last")
	opts.Tail = new(int64(1))
	opts.Filter.Value = compile(t, "last")
	run(t, src, opts).checkFailure(t, "last\n", "may have left out a newer record")
	if got := src.bytes.Load(); got > 6<<20 {
		t.Errorf("read %d bytes", got)
	}
}
