package search_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// txnLog returns three segments with a committed and an aborted transaction. Each value is "v" and the offset.
func txnLog(t *testing.T) testLog {
	t.Helper()
	values := func(base int64) []byte {
		return testbatch.Values(t, base, 1000+base, fmt.Sprint("v", base), fmt.Sprint("v", base+1))
	}
	l := newLog(0)
	l.segments = [][][]byte{
		{values(0), testbatch.Txn(t, 2, 1, 2), values(4), testbatch.Marker(t, 6, 1, batch.ControlCommit), values(7)},
		{values(9), testbatch.Txn(t, 11, 2, 2), testbatch.Marker(t, 13, 2, batch.ControlAbort), values(14), values(16)},
		{values(18), values(20)},
	}
	return l
}

// viewText returns the values in the view of a mount, up to the first error.
func viewText(p *logstore.Partition, only view.Selection) (string, error) {
	r := p.Select(format.Values, only).Open()
	defer r.Close()
	var text strings.Builder
	for {
		b, err := r.Read(int64(text.Len()), 1)
		if err != nil || len(b.B) == 0 {
			return text.String(), err
		}
		text.Write(b.B)
		b.Release()
	}
}

// TestDamage damages each part of the sealed segments in turn.
func TestDamage(t *testing.T) {
	l, step := txnLog(t), 3
	if testing.Short() {
		step = 13
	}
	dir := writeDir(t, l)
	for _, batches := range l.segments[:2] {
		whole, path := slices.Concat(batches...), segmentPath(dir, l, header(batches[0]).BaseOffset)
		for at := 0; at < len(whole); at += step {
			flipped, zeroed := slices.Clone(whole), slices.Clone(whole)
			flipped[at] ^= 1 << (at % 8)
			clear(zeroed[at:min(at+1+at*7%150, len(whole))])
			for kind, damaged := range map[string][]byte{"flipped": flipped, "zeroed": zeroed} {
				fixture.WriteFile(t, path, damaged)
				t.Run(fmt.Sprint(header(whole).BaseOffset, "/", kind, at), func(t *testing.T) {
					for _, isolation := range []txn.Isolation{txn.ReadUncommitted, txn.ReadCommitted} {
						checkDamage(t, dir, isolation, false)
						checkDamage(t, dir, isolation, true)
					}
				})
			}
		}
		fixture.WriteFile(t, path, whole)
	}
}

func checkDamage(t *testing.T, dir string, isolation txn.Isolation, skip bool) {
	t.Helper()
	all := lines("v0 v1 v2 v3 v4 v5 v7 v8 v9 v10 v11 v12 v14 v15 v16 v17 v18 v19 v20 v21")
	if isolation == txn.ReadCommitted {
		all = strings.Replace(all, "v11\nv12\n", "", 1)
	}
	store := teststore.Open(t, dir, logstore.Options{ReadOnly: true, Isolation: isolation, SkipCorrupt: skip, Config: denseIndexes()})
	want, viewErr := viewText(teststore.Partition(t, store, "t-0"), view.Everything())
	for _, c := range []struct{ part, memory int }{{1 << 20, 0}, {1, 0}, {200, 0}, {1 << 20, 1}} {
		opts := allValues()
		opts.SkipCorrupt, opts.Memory = skip, int64(c.memory)
		r := run(t, withParts(local.New(store), c.part), opts)
		problem := ""
		switch {
		case r.text != all && len(r.reports) == 0:
			problem = "records are silently missing"
		case !isSubsequence(r.text, all):
			problem = "records are wrong or repeated"
		case r.text != want:
			problem = fmt.Sprintf("the view has %q and %v", want, viewErr)
		case len(slices.Compact(slices.Sorted(slices.Values(r.reports)))) < len(r.reports):
			problem = "a report is repeated"
		case skip && r.err != nil, !skip && errors.Is(r.err, search.ErrIncomplete) != (len(r.reports) == 1):
			problem = "the error is wrong"
		}
		if problem != "" {
			t.Fatalf("%v, skip %v, %+v: %s: %q, %v, %q", isolation, skip, c, problem, r.text, r.err, r.reports)
		}
	}
}

// Zeros in the middle of a marker make it look like data. Its transaction must not stay open for ever.
func TestZeroedMarker(t *testing.T) {
	l, opts := txnLog(t), allValues()
	clear(l.segments[1][2][20 : batch.HeaderSize-1])
	opts.SkipCorrupt = true
	r := run(t, openDirs(t, writeDir(t, l), logstore.Options{Isolation: txn.ReadCommitted}), opts)
	if !strings.HasSuffix(r.text, lines("v10 v14 v15 v16 v17 v18 v19 v20 v21")) || r.reports == nil || r.err != nil {
		t.Errorf("%+v", r)
	}
}

// isSubsequence reports whether a text has only lines of another one, in the same order.
func isSubsequence(text, all string) bool {
	rest := strings.Fields(all)
	for line := range strings.FieldsSeq(text) {
		i := slices.Index(rest, line)
		if i < 0 {
			return false
		}
		rest = rest[i+1:]
	}
	return true
}

// plainLog returns three segments with five batches each. The timestamp of a record is 1000 plus its offset.
func plainLog(t *testing.T) testLog {
	t.Helper()
	l := newLog(0)
	l.segments = slices.Collect(slices.Chunk(evenLog(t, 0, 15, 1, 1000, "v").segments[0], 5))
	return l
}

func TestDamageOutsideOfTimes(t *testing.T) {
	l, opts := plainLog(t), allValues()
	for _, b := range [][]byte{l.segments[0][2], l.segments[2][1]} {
		b[len(b)-2] ^= 1
	}
	opts.Since, opts.Until, opts.Grace = 1005, 1009, new(time.Duration(0))
	run(t, openDirs(t, writeDir(t, l), logstore.Options{}), opts).check(t, lines("v v v v"), nil)
}

// A flipped bit can make a batch look older than Since.
func TestDamagedTimestamp(t *testing.T) {
	const maxTimestamp = 35 // its position in a batch
	for damaged := range 4 {
		l, opts := plainLog(t), allValues()
		l.segments[1][damaged][maxTimestamp+6] ^= 2
		opts.Since, opts.SkipCorrupt = 1005, true
		run(t, openDirs(t, writeDir(t, l), logstore.Options{}), opts).check(t, strings.Repeat("v\n", 9), nil, "skipped")
	}
}

// TestSegmentsChange deletes or replaces the segments while one of their parts is being read.
func TestSegmentsChange(t *testing.T) {
	const records = 200
	for name, change := range map[string]func(*logstore.Store, *logstore.Partition) error{
		"retention": func(s *logstore.Store, p *logstore.Partition) error {
			_, err := p.DeleteRecords(records / 2)
			if err == nil {
				_, err = s.ApplyRetentionToTopics(teststore.AllTopics)
			}
			return err
		},
		"compaction": func(s *logstore.Store, _ *logstore.Partition) error {
			_, err := s.CompactTopics(context.Background(), teststore.AllTopics)
			return err
		},
	} {
		for _, at := range []int64{0, 7, 60, 150} {
			t.Run(fmt.Sprint(name, at), func(t *testing.T) {
				store := teststore.Open(t, t.TempDir(), logstore.Options{Disk: memdisk.New(), Config: denseIndexes()})
				p := teststore.NewTopic(t, store, "t", map[string]string{"cleanup.policy": "compact,delete"})
				for i := range records {
					teststore.Put(t, p, fmt.Sprint(i%2*i), fmt.Sprint("v", i)) // compaction keeps the odd ones
					if i%25 == 24 {
						teststore.Roll(t, p)
					}
				}
				var once sync.Once
				src := &wrapper{Source: local.New(store), read: func(ctx context.Context, log source.Reader, only view.Selection, _ int) (source.Part, error) {
					part, err := log.Read(ctx, only, 500)
					batches := part.Batches
					part.Batches = func(d *batch.Decoding) iter.Seq2[*batch.Records, error] {
						return func(yield func(*batch.Records, error) bool) {
							for recs, err := range batches(d) {
								if err == nil && recs.Header.BaseOffset >= at {
									once.Do(func() { err = change(store, p) })
								}
								if !yield(recs, err) {
									return
								}
							}
						}
					}
					return part, err
				}}
				r := run(t, src, allValues())
				all, kept := testbatch.Lines(0, records, "v"), teststore.Text(t, p, format.Values)
				others := slices.DeleteFunc(r.reports, func(report string) bool { return strings.Contains(report, "were deleted") })
				if r.err != nil || len(others) > 0 || kept == all || !isSubsequence(r.text, all) || !isSubsequence(kept, r.text) {
					t.Errorf("%+v, and the log has kept %q", r, kept)
				}
			})
		}
	}
}

// The first batch of a segment has no batch before it in the same file that would contradict its base offset.
func TestLoweredBaseOffset(t *testing.T) {
	l := newLog(0)
	l.segments = [][][]byte{{testbatch.Values(t, 0, 1, "a", "b")}, {testbatch.Values(t, 2, 1, "c", "d"), testbatch.Values(t, 4, 1, "e")}, {testbatch.Values(t, 5, 1, "f")}}
	dir := writeDir(t, l)
	batch.SetBaseOffset(l.segments[1][0], 1)
	fixture.WriteFile(t, segmentPath(dir, l, 2), slices.Concat(l.segments[1]...))
	run(t, openDirs(t, dir, logstore.Options{}), allValues()).check(t, lines("a b"), search.ErrIncomplete, "offsets do not increase")
}
