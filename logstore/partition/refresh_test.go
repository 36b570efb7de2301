package partition

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// unlistableDisk can't list partitions while bad is set.
type unlistableDisk struct {
	disk.OS
	bad atomic.Bool
}

func (d *unlistableDisk) List(name string) ([]disk.Info, error) {
	if d.bad.Load() && strings.HasSuffix(name, "-0") {
		return nil, unix.EIO
	}
	return d.OS.List(name)
}

// TestLeaderEpochsWhileALogIsOpenedAgain opens a log again that could not be read, while another
// goroutine reads its epochs. It is for the race detector.
func TestLeaderEpochsWhileALogIsOpenedAgain(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "a")})
	d := &unlistableDisk{}
	p := openStore(t, dir, options{disk: d}).log(t, "p-0")
	known := EpochEnd{LeaderEpoch: 0, EndOffset: 3}
	stop := make(chan struct{})
	var asking sync.WaitGroup
	asking.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				if got := p.OffsetForLeaderEpoch(0); got != known && got != UnknownEpochEnd {
					t.Errorf("epoch 0 ends at %+v, want %+v", got, known)
					return
				}
			}
		}
	})
	for i := range 100 {
		d.bad.Store(i%2 == 0)
		if err := p.relist(); (err != nil) != (i%2 == 0) {
			t.Errorf("try %d: %v", i, err)
		}
	}
	close(stop)
	asking.Wait()
	if got := p.OffsetForLeaderEpoch(0); got != known {
		t.Errorf("finally, epoch 0 ends at %+v, want %+v", got, known)
	}
}

// TestDamageInABrokersLog checks that a damaged batch before others is not taken for one that is
// being written.
func TestDamageInABrokersLog(t *testing.T) {
	log := testbatch.Log(t, 0, 100, "a")
	log[len(testbatch.Log(t, 0, 50, "a"))+70] ^= 1
	dir := testbatch.Broker(t, map[int64][]byte{0: log})
	s := openStore(t, dir, options{})
	p := s.log(t, "p-0")
	for i := range int64(100) {
		_, err := p.Locate(i)
		var corrupt *batch.CorruptionError
		if damaged := errors.As(err, &corrupt); damaged != (i == 50) || err != nil && !damaged {
			t.Errorf("offset %d: %v", i, err)
		}
	}
	if p.EndOffset() != 100 || p.Status().CorruptBatches == 0 {
		t.Errorf("end %d, %+v", p.EndOffset(), p.Status())
	}
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog)), append(log, testbatch.Log(t, 100, 110, "a")...))
	if got := s.log(t, "p-0").EndOffset(); got != 110 {
		t.Errorf("end %d", got)
	}
}

// TestTruncatedBelowTheCheckpoint checks that no records are reported as lost after a broker has
// truncated its log, even if the recovery point was read before.
func TestTruncatedBelowTheCheckpoint(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 9, "a")})
	point := filepath.Join(dir, layout.RecoveryPointFile)
	fixture.WriteFile(t, point, []byte("0\n1\np 0 9\n"))
	p := openStore(t, dir, options{}).log(t, "p-0")
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog)), testbatch.Log(t, 0, 5, "a"))
	if err := p.Refresh(); err != nil {
		t.Fatal(err)
	}
	if err := p.LostAt(5); !errors.Is(err, ErrLost) {
		t.Errorf("with the old checkpoint: %v, want ErrLost", err)
	}
	fixture.WriteFile(t, point, []byte("0\n1\np 0 5\n"))
	if err := p.LostAt(5); err != nil {
		t.Errorf("with the new checkpoint: %v", err)
	}
	fixture.WriteFile(t, point, []byte("broken"))
	if err := p.LostAt(5); err == nil || errors.Is(err, ErrLost) {
		t.Errorf("with a broken checkpoint: %v, want an error of the file", err)
	}
}

// TestRollAheadOfTheListing checks that no records are reported as lost if a roll has left the modification time of the
// directory as it was, as in raw/ of a mount or within one tick of a file system's clock.
func TestRollAheadOfTheListing(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "a")})
	logDir, modified := filepath.Join(dir, "p-0"), time.Now().Add(-time.Hour)
	fixture.WriteFile(t, filepath.Join(dir, layout.RecoveryPointFile), []byte("0\n1\np 0 5\n"))
	p := openStore(t, dir, options{}).log(t, "p-0")
	if err := errors.Join(os.Chtimes(logDir, modified, modified), p.Refresh()); err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, filepath.Join(logDir, layout.SegmentFile(3, layout.SuffixLog)), testbatch.Log(t, 3, 5, "a"))
	if err := os.Chtimes(logDir, modified, modified); err != nil {
		t.Fatal(err)
	}
	if err := p.LostAt(3); err != nil || p.EndOffset() != 5 {
		t.Errorf("%v, with the end at %d", err, p.EndOffset())
	}
}

// TestTruncatedBeforeARoll checks the records after a broker has truncated its log, and has then filled
// the truncated segment and created the next one before the log was refreshed.
func TestTruncatedBeforeARoll(t *testing.T) {
	for name, segments := range map[string]map[int64][]byte{
		"growing segment": {0: testbatch.Log(t, 0, 9, "old ")},
		"sealed segment":  {0: testbatch.Log(t, 0, 9, "old "), 9: testbatch.Log(t, 9, 10, "old ")},
	} {
		t.Run(name, func(t *testing.T) {
			dir := testbatch.Broker(t, segments)
			p := openStore(t, dir, options{}).log(t, "p-0")
			shortened := p.TimesShortened()
			fixture.AwaitTick()
			log := append(testbatch.Log(t, 0, 5, "old "), testbatch.Log(t, 5, 11, "newer ")...)
			fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog)), log)
			if len(segments) > 1 {
				if err := os.Remove(filepath.Join(dir, "p-0", layout.SegmentFile(9, layout.SuffixLog))); err != nil {
					t.Fatal(err)
				}
			}
			fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(11, layout.SuffixLog)), testbatch.Log(t, 11, 13, "newer "))
			if err := p.Refresh(); err != nil {
				t.Fatal(err)
			}
			var got []string
			for r, err := range p.Records(3) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, string(r.Value))
			}
			want := []string{"old 3", "old 4", "newer 5", "newer 6", "newer 7", "newer 8", "newer 9", "newer 10", "newer 11", "newer 12"}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Error(diff)
			}
			if p.TimesShortened() == shortened {
				t.Error("the log doesn't count as shortened")
			}
		})
	}
}

// TestSegmentsReplaced checks that a log counts as shortened after a broker has removed the last segments
// and then created others.
func TestSegmentsReplaced(t *testing.T) {
	for name, segments := range map[string]map[int64][]byte{
		"one segment":  {0: testbatch.Log(t, 0, 5, "old "), 5: testbatch.Log(t, 5, 9, "old ")},
		"two segments": {0: testbatch.Log(t, 0, 5, "old "), 5: testbatch.Log(t, 5, 9, "old "), 9: testbatch.Log(t, 9, 10, "old ")},
	} {
		t.Run(name, func(t *testing.T) {
			dir := testbatch.Broker(t, segments)
			p := openStore(t, dir, options{}).log(t, "p-0")
			shortened := p.TimesShortened()
			path := func(base int64) string { return filepath.Join(dir, "p-0", layout.SegmentFile(base, layout.SuffixLog)) }
			other := filepath.Join(dir, "other file")
			fixture.WriteFile(t, other, testbatch.Log(t, 5, 12, "newer "))
			fixture.AwaitTick()
			if err := errors.Join(layout.IgnoreMissing(os.Remove(path(9))), os.Rename(other, path(5))); err != nil {
				t.Fatal(err)
			}
			fixture.WriteFile(t, path(12), testbatch.Log(t, 12, 13, "newer "))
			if err := p.Refresh(); err != nil || p.EndOffset() != 13 {
				t.Errorf("the log ends at %d, %v", p.EndOffset(), err)
			}
			if p.TimesShortened() == shortened {
				t.Error("the log doesn't count as shortened")
			}
		})
	}
}
