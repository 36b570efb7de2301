package clean

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// large is a value whose segment is a group of its own.
var large = strings.Repeat("x", 900)

func (l testLog) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// batches returns the base offset of each segment, and the numbers of records in its batches.
func (l testLog) batches() string {
	var all []string
	for _, s := range l.Segments() {
		var counts []int32
		w := s.Walk(0)
		for w.Next() {
			counts = append(counts, w.Header.Count)
		}
		w.Close()
		all = append(all, fmt.Sprintf("%d%v", s.Base, counts))
	}
	return strings.Join(all, " ")
}

// TestEmptyBatchesOfEarlierRelease: a pass removes the empty batch at the end of each segment, and saves its checkpoint.
func TestEmptyBatchesOfEarlierRelease(t *testing.T) {
	s := memStore(t)
	l := s.newLog(t, "t")
	for range 4 {
		l.put("k", large)
	}
	for i := range 3 {
		r := partition.Replacement{Log: l.Log}
		l.must(r.Begin(int64(i)))
		l.must(r.Append(testbatch.Emptied(t, testbatch.Values(t, int64(i), s.now, "v"))))
		l.must(r.Finish(nil))
		l.must(l.Replace(l.Segments()[i:i+1], &r, func() bool { return false }))
	}
	l.RecordCleaned(3)
	l.roll()
	s.cleaner.CleanDirty(t.Context(), s.logs)
	if got := l.batches(); got != "0[1] 4[]" {
		t.Errorf("the log has %s", got)
	}
	if got, err := layout.ReadFile(l.Env.Disk, "/log/"+layout.CleanerFile); string(got) != "0\n1\nt 0 4\n" {
		t.Errorf("the checkpoint has %q, %v", got, err)
	}
}

// crowdedDisk has no room for cleaned records until a segment was deleted.
type crowdedDisk struct {
	disk.OS
	hasRoom atomic.Bool
}

func (d *crowdedDisk) Create(name string) (disk.File, error) {
	f, err := d.OS.Create(name)
	if err == nil && strings.HasSuffix(name, layout.SuffixCleaned) && !d.hasRoom.Load() {
		f = fullFile{f}
	}
	return f, err
}

func (d *crowdedDisk) Remove(name string) error {
	d.hasRoom.CompareAndSwap(false, strings.HasSuffix(name, layout.SuffixDeleted))
	return d.OS.Remove(name)
}

type fullFile struct{ disk.File }

func (fullFile) WriteAt(b []byte, _ int64) (int, error) {
	if len(b) > 0 {
		return 0, syscall.ENOSPC
	}
	return 0, nil
}

// TestEmptySegment: on a full disk, a pass empties segments to make room. For a broker, they are older than all records. For
// klogfs, they are as old as the next segment, whatever time their files have.
func TestEmptySegment(t *testing.T) {
	s := newStore(t, &crowdedDisk{}, t.TempDir())
	l := s.newLog(t, "t", "cleanup.policy", "compact,delete", "retention.ms", "1000")
	l.put("k", large)
	l.put("k", large)
	l.compact()
	empty := l.Segments()[0]
	if newest, err := empty.LargestTimestamp(); err != nil || newest != 0 {
		t.Errorf("the empty segment has the time %d, %v", newest, err)
	}
	retain := func(now int64, want string) {
		t.Helper()
		l.must(partition.ApplyRetention(s.env, []*partition.Log{l.Log}, now))
		if got := l.batches(); got != want {
			t.Fatalf("the log has %s, want %s", got, want)
		}
	}
	retain(s.now, "0[] 1[1] 2[]")
	later := s.now + 5000
	l.must(os.Chtimes(empty.Path(layout.SuffixLog), time.Time{}, time.UnixMilli(later)))
	if from, err := l.KeptFrom(2, s.now); err != nil || from != 2 {
		t.Errorf("a mirror would keep the offsets from %d on, %v", from, err)
	}
	retain(later, "2[]")
}

// TestAgeWithoutTimestamps: records without timestamps keep their age. Yet rsync sees that a file of the same size has changed.
func TestAgeWithoutTimestamps(t *testing.T) {
	const written = 1_500_000_000_000
	for second, want := range map[int64]int64{written + 60_000: written + 60_000, written: written + 1000} {
		l := newStore(t, disk.OS{}, t.TempDir()).newLog(t, "t")
		w := produce.NewLineWriter(produce.New(l.Log), format.JSONL)
		for i, modified := range []int64{written, second} {
			_, err := w.Write([]byte(`{"key":"k","value":"v","timestamp":-1}` + "\n"))
			l.must(err)
			l.roll()
			l.must(os.Chtimes(l.Segments()[i].Path(layout.SuffixLog), time.Time{}, time.UnixMilli(modified)))
		}
		for range 2 {
			l.compact()
			if got, err := l.Segments()[0].LargestTimestamp(); err != nil || got != want || l.records() != "1:k=v" {
				t.Errorf("%s has the time %d, want %d: %v", l.records(), got, want, err)
			}
		}
	}
}
