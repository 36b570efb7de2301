package search_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

func following() search.Options {
	opts := allValues()
	opts.Follow = true
	return opts
}

// runSteps runs a search, and calls the next step before each look at the partitions. A step may be nil. If none is
// left, it cancels the search.
func runSteps(t *testing.T, src source.Source, opts search.Options, steps ...func()) result {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	return runUntil(ctx, t, &wrapper{Source: src, look: func() {
		if len(steps) == 0 {
			cancel()
			return
		}
		if steps[0] != nil {
			steps[0]()
		}
		steps = steps[1:]
	}}, opts)
}

// pause returns steps that do nothing for 10 seconds.
func pause() []func() { return make([]func(), 200) }

func TestFollowStore(t *testing.T) {
	store := teststore.Open(t, t.TempDir(), logstore.Options{})
	put := func(partition, value string) { teststore.Put(t, teststore.Partition(t, store, partition), "", value) }
	must(t, store.CreateTopic("t", 1, nil))
	runSteps(t, local.New(store), following(),
		func() { put("t-0", "old") },
		func() {
			teststore.Roll(t, teststore.Partition(t, store, "t-0"))
			put("t-0", "new")
		},
		nil,
		func() {
			must(t, store.AddPartition(teststore.ParsePartition(t, "t-1")))
			put("t-1", "partition")
		},
		func() {
			must(t, store.CreateTopic("u", 1, nil))
			put("u-0", "topic")
		},
		func() {
			must(t, store.DeleteTopic("u"))
			must(t, store.CreateTopic("u", 1, nil))
			put("u-0", "again0")
			put("u-0", "again1")
		},
		func() { // the log grows beyond its old end before the search looks at it
			_, err := teststore.Partition(t, store, "u-0").TruncateTo(1)
			must(t, err)
			put("u-0", "other1")
			put("u-0", "other2")
		},
	).check(t, lines("old new partition topic again0 again1 other1 other2"), context.Canceled, "u-0 has lost offsets 1 to 1")
}

func TestFollowShorterLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := newFake(evenLog(t, 0, 3, 1, 0, "old"))
		l := src.logs[0]
		runSteps(t, src, following(), nil, func() { l.batches = l.batches[:1] }, func() { l.add(t, 9, "new") }).
			check(t, lines("old old old new"), context.Canceled, "t-0 has lost offsets 1 to 2")
	})
}

// Whatever fails for a while, each record is printed once.
func TestFollowThroughFailures(t *testing.T) {
	const first, away = "a0 b0 a1 b1 b2 b3 a2 a3", "b0 b1 b2 b3 a0 a1 a2 a3"
	for _, c := range []struct {
		name    string
		field   func(*fakeLog) *error
		err     error
		steps   []func()
		want    string
		reports []string
	}{
		{"election", func(l *fakeLog) *error { return &l.err }, errAway, nil, away, nil},
		{"long absence", func(l *fakeLog) *error { return &l.err }, errAway, pause(), away, []string{"waiting for it"}},
		{"lookup", func(l *fakeLog) *error { return &l.lookupErr }, errAway, pause(), away, []string{"waiting for it"}},
		{"read", func(l *fakeLog) *error { return &l.readErr }, errAway, pause(), first, []string{"waiting for it"}},
		{"moved to another directory", func(l *fakeLog) *error { return &l.batchErr }, layout.ErrDeleted, nil, first, []string{"deleted"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				src := twoLogs(t)
				field := c.field(src.logs[0])
				src.logs[0].failAt, *field = 2, c.err
				steps := slices.Concat([]func(){nil, nil}, c.steps, []func(){func() { *field = nil }, nil})
				runSteps(t, src, following(), steps...).check(t, lines(c.want), context.Canceled, c.reports...)
			})
		})
	}
}

func TestFollowReportsEachAbsence(t *testing.T) {
	for name, field := range map[string]func(*fakeSource) *error{
		"cluster":   func(s *fakeSource) *error { return &s.err },
		"partition": func(s *fakeSource) *error { return &s.logs[0].err },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				src, opts := newFake(evenLog(t, 0, 2, 1, 0, "a")), following()
				src.logs[0].batchErr, opts.SkipCorrupt = errDamaged, true
				absence := slices.Concat([]func(){func() { *field(src) = errAway }}, pause(), []func(){func() { *field(src) = nil }})
				runSteps(t, src, opts, slices.Concat([]func(){nil}, absence, absence)...).
					check(t, "a\n", context.Canceled, "skipped", "waiting for it", "waiting for it")
			})
		})
	}
}

func TestFollowEnds(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*search.Options)
		want   string
	}{
		// A record comes every 50 ms. Its timestamp is 100 ms old.
		{"limit", func(o *search.Options) { o.Limit = 2 }, "0 1"},
		{"until", func(o *search.Options) { o.Until = time.Now().UnixMilli() + 120 }, "0 1 2 3"},
		{"until in the past", func(o *search.Options) { o.Until = time.Now().UnixMilli() - 1 }, "0"},
		{"grace", func(o *search.Options) { o.Until, o.Grace = time.Now().UnixMilli()+120, new(time.Second) }, "0 1 2 3 4"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				src, opts := newFake(newLog(0)), following()
				c.change(&opts)
				l := src.logs[0]
				add := func() { l.add(t, time.Now().UnixMilli()-100, fmt.Sprint(l.end())) }
				runSteps(t, src, opts, slices.Repeat([]func(){add}, 100)...).check(t, lines(c.want), nil)
			})
		})
	}
}

// A search must not end as if it were complete while something is unavailable.
func TestFollowEndsDuringAbsence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, opts := twoLogs(t), following()
		opts.Until, src.logs[0].err = time.Now().UnixMilli()+1000, errAway
		runSteps(t, src, opts, pause()...).check(t, lines("b0 b1 b2 b3"), search.ErrIncomplete, "t-0 is not available")

		src, opts.Until = twoLogs(t), time.Now().UnixMilli()+1000
		steps := append([]func(){nil, func() { src.err = errAway }}, pause()...)
		runSteps(t, src, opts, steps...).check(t, lines("a0 b0 a1 b1 a2 b2 a3 b3"), errAway, "waiting for it")
	})
}
