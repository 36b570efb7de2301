package search_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/search/where"
	"klogfs/internal/test/testbatch"
)

// positives returns options that select positive numbers, and fail on other text.
func positives(t *testing.T) search.Options {
	t.Helper()
	condition, err := where.Compile(".value | tonumber > 0")
	must(t, err)
	opts := allValues()
	opts.Filter.Where = condition
	return opts
}

// TestWhereFailureIsAnError checks that the search goes on, and fails in the end, unless its limit comes before that record.
func TestWhereFailureIsAnError(t *testing.T) {
	log := newLog(0, testbatch.Values(t, 0, 100, "1", "0", "x", "2"))
	const report = "add ?"
	opts := positives(t)
	run(t, newFake(log), opts).check(t, "1\n2\n", search.ErrIncomplete, report)
	opts.Limit = 1
	run(t, newFake(log), opts).check(t, "1\n", nil)
	opts.Limit, opts.Follow = 2, true
	run(t, newFake(log), opts).check(t, "1\n2\n", search.ErrIncomplete, report)
	opts.Printer = nil
	if r := run(t, newFake(log), opts); r.found != 2 || r.err == nil {
		t.Errorf("the count is %d, %v", r.found, r.err)
	}
}

// readOffsets is a search.Tracker that keeps the largest offset of each partition.
type readOffsets map[naming.TopicPartition]int64

func (readOffsets) Start(context.Context, map[naming.TopicPartition]int64) error { return nil }

func (o readOffsets) Track(tp naming.TopicPartition) func(int, int64) {
	return func(_ int, next int64) { o[tp] = max(o[tp], next) }
}

// TestGroupStopsAtWhereFailure checks that a group gets up to the record and no further, also if the lines before it had no memory.
func TestGroupStopsAtWhereFailure(t *testing.T) {
	values := strings.Fields(strings.Repeat("123456789 ", 500) + "0 x 2")
	log := newLog(0, testbatch.Values(t, 0, 100, values...))
	for _, memory := range []int64{0, 1000} {
		read := readOffsets{}
		opts := positives(t)
		opts.Memory = memory
		opts.Group = &search.Group{Name: "g", Tracker: read}
		run(t, newFake(log), opts).check(t, strings.Repeat("123456789\n", 500), search.ErrIncomplete, "from offset 501 on: --where failed")
		if got := fmt.Sprint(read); !strings.HasSuffix(got, ":501]") {
			t.Errorf("with %d bytes of memory, the group has read %s", memory, got)
		}
	}
}
