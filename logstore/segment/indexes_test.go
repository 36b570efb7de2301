package segment

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// sealedSegment returns a sealed segment with many index entries. The timestamps are 1000, 1010, ….
func sealedSegment(t *testing.T) *Segment {
	t.Helper()
	s, _ := newSegment(t, map[string]string{"index.interval.bytes": "300"}) // an entry for each batch
	for i := range int64(100) {
		appendBatch(t, s, 1000+10*i, fmt.Sprintf("%01000d", i))
	}
	seal(t, s)
	return s
}

// If an index file is missing or wrong, the indexes are rebuilt from the log and are the same as
// before.
func TestIndexesAreRebuilt(t *testing.T) {
	truncate := func(to int64) func(disk.File) error {
		return func(f disk.File) error { return f.Truncate(to) }
	}
	for _, c := range []struct {
		name   string
		suffix string
		change func(disk.File) error
	}{
		{"empty offset index", layout.SuffixOffset, truncate(0)},
		{"incomplete offset index", layout.SuffixOffset, truncate(81)}, // valid, but with fewer entries
		{"empty time index", layout.SuffixTime, truncate(0)},
		{"incomplete time index", layout.SuffixTime, truncate(50)},
		{"wrong offset index", layout.SuffixOffset, func(f disk.File) error {
			_, err := f.WriteAt([]byte(strings.Repeat("\a", 160)), 0)
			return err
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := sealedSegment(t)
			want, err := s.indexes()
			if err != nil {
				t.Fatal(err)
			}
			f, err := s.Env.Disk.Edit(s.Path(c.suffix))
			if err == nil {
				err = c.change(f)
			}
			if err != nil {
				t.Fatal(err)
			}
			again := reopen(s)
			for offset := range s.Next() {
				pos, err := again.SeekOffset(offset)
				if h, err2 := again.Header(pos); err != nil || err2 != nil || h.BaseOffset > offset {
					t.Fatalf("the search for offset %d starts at %d: %v, %v", offset, h.BaseOffset, err, err2)
				}
			}
			got, err := again.indexes()
			if err != nil {
				t.Fatal(err)
			}
			if c.name == "incomplete offset index" {
				want = &indexes{offsets: want.offsets[:80], times: want.times, maxTimestamp: want.maxTimestamp, maxOffset: want.maxOffset}
			}
			if diff := cmp.Diff(want, got, cmp.AllowUnexported(indexes{})); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// A search by time begins at a batch before the first record with the time.
func TestBatchesSince(t *testing.T) {
	s := sealedSegment(t)
	for timestamp := int64(990); timestamp <= 1990; timestamp += 5 {
		want := max(0, (timestamp-1000+9)/10)
		batches, rest, err := s.BatchesSince(timestamp)
		if err != nil {
			t.Fatal(err)
		}
		if len(batches) > 0 {
			if batches[0].Last != want {
				t.Errorf("time %d: the first batch ends at offset %d, want %d", timestamp, batches[0].Last, want)
			}
			continue
		}
		if h, err := s.Header(rest); err != nil || h.BaseOffset > want {
			t.Errorf("time %d: the search goes on at offset %d, want at most %d: %v", timestamp, h.BaseOffset, want, err)
		}
	}
	newest, err1 := s.MaxTimestamp()
	oldest, err2 := s.MinTimestamp(t.Context())
	if newest != 1990 || oldest != 1000 || err1 != nil || err2 != nil {
		t.Errorf("the timestamps are from %d to %d, %v, %v", oldest, newest, err1, err2)
	}
}

// TestMinTimestampAfterWalk checks that MinTimestamp doesn't read what a walk has decoded from the start on.
func TestMinTimestampAfterWalk(t *testing.T) {
	for _, c := range []struct{ from, to, unread int }{{0, 0, 10}, {0, 4, 6}, {0, 10, 0}, {4, 10, 10}} {
		s, _ := newSegment(t, nil)
		for i := range int64(10) {
			appendBatch(t, s, 1000-i, "value")
		}
		seal(t, s)
		size := s.Size() / 10 // of a batch
		w := s.WalkTo(int64(c.from)*size, int64(c.to)*size, math.MaxInt64)
		d := batch.NewDecoding()
		for w.Next() {
			if err := w.Decode(&d.Decoder, &d.Records); err != nil {
				t.Fatal(err)
			}
			w.AddTimestamps(&d.Records)
		}
		d.Release()
		w.Close()
		if got := s.UnreadTimestamps(); got != int64(c.unread)*size {
			t.Errorf("after a walk from batch %d to %d, %d bytes are unread, want %d batches of %d", c.from, c.to, got, c.unread, size)
		}
		if oldest, err := s.MinTimestamp(t.Context()); oldest != 991 || err != nil || s.UnreadTimestamps() != 0 {
			t.Errorf("after a walk from batch %d to %d, the smallest timestamp is %d, %v", c.from, c.to, oldest, err)
		}
	}
}

// A changed index.interval.bytes applies to the growing segment.
func TestIndexIntervalChanges(t *testing.T) {
	s, _ := newSegment(t, map[string]string{"index.interval.bytes": "100000"})
	count := func() int {
		for range 10 {
			appendBatch(t, s, 1, "value")
		}
		return s.builder.Offsets().Len()
	}
	if n := count(); n != 0 {
		t.Errorf("%d entries with a long interval", n)
	}
	c := config.NewTopic(nil, map[string]string{"index.interval.bytes": "0"}, batch.CodecNone)
	s.Env.Config.Store(&c)
	if n := count(); n != 10 {
		t.Errorf("%d entries for 10 batches after the change", n)
	}
}

// If the index files of the last segment were damaged between two starts, the second one rebuilds and
// logs them.
func TestRebuiltIndexesAreLogged(t *testing.T) {
	for _, c := range []struct {
		name   string
		damage func(d disk.FS, s *Segment) error
		logged bool
	}{
		{"nothing", func(disk.FS, *Segment) error { return nil }, false},
		{"missing offset index", func(d disk.FS, s *Segment) error { return d.Remove(s.Path(layout.SuffixOffset)) }, true},
		{"wrong offset index", func(d disk.FS, s *Segment) error {
			return layout.ReplaceFile(d, s.Path(layout.SuffixOffset), []byte("garbage\n"))
		}, true},
		{"wrong time index", func(d disk.FS, s *Segment) error {
			return layout.ReplaceFile(d, s.Path(layout.SuffixTime), []byte("garbage\n"))
		}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, d := newSegment(t, map[string]string{"index.interval.bytes": "300"})
			for i := range int64(20) {
				appendBatch(t, s, i, strings.Repeat("x", 400))
			}
			if err := errors.Join(s.FinishIndexes(), c.damage(d, s)); err != nil {
				t.Fatal(err)
			}
			var logged strings.Builder
			s.Env.Log = slog.New(slog.NewTextHandler(&logged, nil))
			again := New(s.Env, File{})
			_, err := again.OpenTail(s.Size(), true, &TailRules{
				Gapless: math.MaxInt64, EpochAt: func(int64) int32 { return 0 }, Progress: func(int64) error { return nil },
			})
			if err != nil {
				t.Fatal(err)
			}
			if untouched, err := again.ReplaceIndexes(false, false); untouched == c.logged || err != nil {
				t.Errorf("the files were up to date: %t, %v", untouched, err)
			}
			if got := strings.Contains(logged.String(), `msg="index rebuilt from the log" segment=0 entries=19`); got != c.logged {
				t.Errorf("the log has %q", logged.String())
			}
		})
	}
}

// TestIndexedBatch looks up each offset of large batches, which have an entry each, and of small ones.
func TestIndexedBatch(t *testing.T) {
	s, _ := newSegment(t, nil)
	large := strings.Repeat("v", 5000)
	for range 20 {
		appendBatch(t, s, 1, large, "", large)
	}
	indexed := s.Next()
	for range 20 {
		appendBatch(t, s, 1, "small")
	}
	for offset := range s.Next() + 2 {
		pos, h, ok := s.IndexedBatch(offset)
		if ok && (offset < h.BaseOffset || offset > h.LastOffset()) {
			t.Errorf("offset %d: found the batch of %d to %d", offset, h.BaseOffset, h.LastOffset())
		}
		if again, err := s.Header(pos); ok && (err != nil || again != h) {
			t.Errorf("offset %d: another batch is at position %d, %v", offset, pos, err)
		}
		if offset >= 3 && offset < indexed && !ok { // the first batch of a segment has no entry
			t.Errorf("offset %d: no batch found", offset)
		}
	}
}
