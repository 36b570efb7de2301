package search_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// evenSource returns partitions whose records take turns. Each value is its timestamp, and has a batch of its own.
func evenSource(t *testing.T, partitions, records int) *fakeSource {
	t.Helper()
	logs := make([]testLog, partitions)
	for n := range logs {
		logs[n] = newLog(n)
	}
	src := newFake(logs...)
	for i := range partitions * records {
		src.logs[i%partitions].add(t, int64(i), fmt.Sprint(i))
	}
	return src
}

func numbers(from, to int) string {
	var text strings.Builder
	for n := from; n < to; n++ {
		fmt.Fprintln(&text, n)
	}
	return text.String()
}

func TestTailReadsLittle(t *testing.T) {
	for _, c := range []struct {
		name                string
		partitions, records int
		tail                int64
		pattern, want       string
		mostOffsets         int64
	}{
		{"one partition", 1, 5000, 3, "", numbers(4997, 5000), 30},
		{"many partitions", 1000, 100, 5000, "", numbers(95000, 100000), 30_000},
		{"no match in most partitions", 10, 5000, 1, "^49000$", "49000\n", 6000},
	} {
		t.Run(c.name, func(t *testing.T) {
			var offsets atomic.Int64
			src := &wrapper{Source: evenSource(t, c.partitions, c.records)}
			src.read = func(ctx context.Context, log source.Reader, only view.Selection, size int) (source.Part, error) {
				part, err := log.Read(ctx, only, size)
				offsets.Add(min(part.Next, only.To) - only.From)
				return part, err
			}
			opts := allValues()
			opts.Tail, opts.Filter.Value = &c.tail, compile(t, c.pattern)
			if run(t, src, opts).check(t, c.want, nil); offsets.Load() > c.mostOffsets {
				t.Errorf("read %d offsets, want at most %d", offsets.Load(), c.mostOffsets)
			}
		})
	}
}

// TestTailWithLateRecord checks that an old timestamp at the end of a partition doesn't hide the records before it.
func TestTailWithLateRecord(t *testing.T) {
	src, opts := evenSource(t, 2, 50), allValues()
	src.logs[1].add(t, 0, "late")
	opts.Tail = new(int64(3))
	run(t, src, opts).check(t, "98\n99\nlate\n", nil)
}

func TestTailAndDamage(t *testing.T) {
	l := txnLog(t)
	dir, damaged := writeDir(t, l), l.segments[1]
	damaged[3][len(damaged[3])-1] ^= 1 // offsets 14 and 15
	var segment []byte
	for _, b := range damaged {
		segment = append(segment, b...)
	}
	fixture.WriteFile(t, segmentPath(dir, l, 9), segment)
	const after = "v16\nv17\nv18\nv19\nv20\nv21\n"
	src, opts := openDirs(t, dir, logstore.Options{Isolation: txn.ReadCommitted}), allValues()
	opts.Tail = new(int64(6))
	run(t, src, opts).check(t, after, nil)
	opts.Tail = new(int64(7))
	run(t, src, opts).check(t, after, search.ErrIncomplete, "--on-corrupt=skip")
	opts.SkipCorrupt = true
	run(t, src, opts).check(t, "v10\n"+after, nil, "skipped")
}

// TestFollowFromTheEnd checks where a follower begins in old, empty, absent and new partitions.
func TestFollowFromTheEnd(t *testing.T) {
	for name, c := range map[string]struct {
		tail    *int64
		offsets search.Offsets
		want    string
	}{
		"tail 0": {tail: new(int64), want: "a\nb\nc\nd\n"},
		"tail 2": {tail: new(int64(2)), want: "2\n4\na\nb\nc\nd\n"},
		"end":    {offsets: search.Offsets{Last: new(int64)}, want: "a\nb\nc\nd\n"},
		"-1":     {offsets: search.Offsets{Last: new(int64(1))}, want: "4\na\nb\n5\nc\nd\n"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				src, opts := evenSource(t, 2, 3), following()
				src.logs = append(src.logs, newFake(newLog(2)).logs[0])
				late := newFake(newLog(3)).logs[0]
				src.logs[1].err, opts.Tail, opts.Offsets = layout.ErrUnavailable, c.tail, c.offsets
				runSteps(t, src, opts, nil,
					func() { src.logs[0].add(t, 1, "a") },
					func() { src.logs[2].add(t, 1, "b"); src.logs[1].add(t, time.Now().UnixMilli(), "c") },
					func() { src.logs[1].err = nil },
					func() { late.add(t, 1, "d"); src.logs = append(src.logs, late) },
				).check(t, c.want, context.Canceled)
			})
		})
	}
}

func TestFollowRangeOfOffsets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, opts := evenSource(t, 1, 2), following()
		opts.Offsets = search.Offsets{From: new(int64(4)), To: new(int64(6))}
		add := func(values ...string) func() { return func() { src.logs[0].add(t, 1, values...) } }
		runSteps(t, src, opts, nil, add("2"), add("3", "4"), add("5", "6"), add("7")).check(t, "4\n5\n", nil, "t-0 has no offset 4 yet")
	})
}

func TestOtherPartitionsDoNotMatter(t *testing.T) {
	src, opts := evenSource(t, 5, 2), allValues()
	src.logs[0].err, src.logs[2].readErr = layout.ErrUnavailable, errors.New("broken")
	src.logs = append(src.logs[:3], src.logs[4])
	opts.Partitions, opts.Timeout = search.Partitions{{First: 1, Last: 1}}, time.Hour
	run(t, src, opts).check(t, "1\n6\n", nil)
	opts.Partitions[0].Last = 4
	if r := run(t, src, opts); fmt.Sprint(r.err) != `topic "t" has no partition 3, only 0-2,4` {
		t.Error(r.err)
	}
}

// TestLatestWithManyKeys has more keys than fit into memory, and both kinds of pages in the set of offsets.
func TestLatestWithManyKeys(t *testing.T) {
	const keys, records = 5000, 700_000
	src, opts := newFake(newLog(0)), allValues()
	for base := 0; base < records; base += 1000 {
		src.logs[0].batches = append(src.logs[0].batches, testbatch.At(t, int64(base), batch.BuilderOptions{}, func(b *batch.Builder) {
			for i := base; i < base+1000; i++ {
				key := i % keys
				if i < 10 {
					key = keys + i
				}
				b.Append(1, fmt.Append(nil, key), fmt.Append(nil, i), nil)
			}
		}))
	}
	opts.Latest, opts.Memory = true, 64<<10
	t.Setenv("TMPDIR", t.TempDir())
	run(t, src, opts).check(t, numbers(0, 10)+numbers(records-keys, records), nil)
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	if r := run(t, src, opts); r.text != "" || !strings.Contains(fmt.Sprint(r.err), "set TMPDIR") {
		t.Errorf("%d bytes and %v without a temporary file", len(r.text), r.err)
	}
}

// TestWhereDecodes checks that Where sees decoded records in a format that shows bytes, and fails on one that it can't decode.
func TestWhereDecodes(t *testing.T) {
	store, opts := schemaStore(t)
	registerColors(t, store)
	p := teststore.Partition(t, store, "t-0")
	for _, r := range [][2]string{{"a", red}, {blue, blue}, {"c", unknownID}, {red[:5] + "\x08", "RED"}} {
		teststore.Put(t, p, r[0], r[1])
	}
	opts.Format = format.Values
	for _, c := range []struct {
		where, pattern, want string
		reports              []string
	}{
		{`.value == "RED"`, "", red + "\nRED\n", []string{"failed on 1 record, first on t-0 at offset 2: decode the value: schema 9"}},
		{`.value == "RED"`, `\x01`, red + "\n", nil},
		{`.key == "BLUE"`, "", blue + "\n", []string{"at offset 3: decode the key: "}},
		{`.offset == 2`, "", unknownID + "\n", nil},
	} {
		opts.Filter = search.Filter{Value: compile(t, c.pattern), Where: compileWhere(t, c.where)}
		var err error
		if c.reports != nil {
			err = search.ErrIncomplete
		}
		run(t, local.New(store), opts).check(t, c.want, err, c.reports...)
	}
}

func TestEndlessWhereEndsWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	src := &wrapper{Source: evenSource(t, 1, 3), read: func(ctx context.Context, log source.Reader, only view.Selection, size int) (source.Part, error) {
		defer cancel()
		return log.Read(ctx, only, size)
	}}
	opts := allValues()
	opts.Filter.Where = compileWhere(t, "repeat(false)")
	runUntil(ctx, t, src, opts).check(t, "", context.Canceled)
}

// TestLatestDuringCompaction checks that a key isn't silently missing if the cleaner removes its record between the two passes.
func TestLatestDuringCompaction(t *testing.T) {
	src, opts := newFake(newLog(0)), allValues()
	for i := range 3 {
		src.logs[0].batches = append(src.logs[0].batches, testbatch.At(t, int64(i), batch.BuilderOptions{}, func(b *batch.Builder) {
			b.Append(1, fmt.Append(nil, "k", i), fmt.Append(nil, i), nil)
		}))
	}
	passes := 0
	opts.Latest = true
	cleaned := &wrapper{Source: src, read: func(ctx context.Context, log source.Reader, only view.Selection, size int) (source.Part, error) {
		if only.From == 0 {
			if passes++; passes == 2 {
				src.logs[0].batches = slices.Delete(src.logs[0].batches, 1, 2)
			}
		}
		return log.Read(ctx, only, size)
	}}
	run(t, cleaned, opts).check(t, "0\n2\n", search.ErrIncomplete, "t-0 lacks 1 record that compaction or retention has removed")
}

// TestLatestAfterTruncation checks that only lost records fail the search. A log also notes a truncation at its end if the cleaner
// has replaced the segment that was its last one.
func TestLatestAfterTruncation(t *testing.T) {
	for _, end := range []int64{0, 1} {
		src, opts := newFake(newLog(0)), allValues()
		opts.Latest = true
		log := src.logs[0]
		log.truncation = new(partition.Truncation)
		log.batches = [][]byte{testbatch.At(t, 0, batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(1, []byte("k"), []byte("v"), nil) })}
		truncate := sync.OnceFunc(func() {
			cut := &partition.Truncation{End: end}
			log.truncation.Next.Store(cut)
			log.truncation = cut
		})
		truncated := &wrapper{Source: src, read: func(ctx context.Context, r source.Reader, only view.Selection, size int) (source.Part, error) {
			truncate()
			return r.Read(ctx, only, size)
		}}
		got := run(t, truncated, opts)
		if end == 1 {
			got.check(t, "v\n", nil)
		} else if got.text != "" || got.err == nil || !strings.Contains(got.err.Error(), "t-0 was replaced or truncated") {
			t.Errorf("after the record was lost: %q, %v", got.text, got.err)
		}
	}
}
