package mirror

import (
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/backup/verdict"
	"klogfs/internal/source/status"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// checkDoubts checks which partitions may lack tombstones according to the status, the verdict and the check of the files.
func (w *world) checkDoubts(d disk.FS, root string, want ...string) {
	w.t.Helper()
	s, err := status.Read(d, root)
	w.must(err)
	v, err := verdict.Reach(w.t.Context(), []string{root}, verdict.Options{Medium: backup.Medium{FS: d}})
	w.must(err)
	var noted []string
	_, err = check.Run(w.t.Context(), []string{root}, check.Options{Disk: d, Found: func(f check.Finding) {
		if strings.Contains(f.Problem, "tombstones") {
			noted = append(noted, f.TopicPartition)
		}
	}})
	w.must(err)
	if !slices.Equal(s.TombstonesInDoubt, want) || !slices.Equal(v.TombstonesInDoubt, want) || !slices.Equal(noted, want) {
		w.t.Errorf("the status has %v, the verdict %v and the check %v, want %v", s.TombstonesInDoubt, v.TombstonesInDoubt, noted, want)
	}
}

// TestArchiveSaysThatItMayLackTombstones: that takes both a long pause and a gap, and outlasts the run.
func TestArchiveSaysThatItMayLackTombstones(t *testing.T) {
	for _, keep := range []layout.Keep{layout.KeepForever, layout.Keep(90 * day)} {
		simulate(t, func(w *world) {
			w.keep = &keep
			l := w.create("a", "cleanup.policy", "compact")
			uncleaned := w.create("b", "cleanup.policy", "compact")
			for _, pause := range []time.Duration{7 * day, time.Hour, 7 * day} {
				w.produce(l, "k=1 k=2")
				w.produce(uncleaned, "k=1 k=2")
				l.clean()
				w.pass(pause)
				w.must(w.once())
				if pause == time.Hour {
					w.checkDoubts(w.disk, dir)
				}
			}
			w.must(w.once())
			w.checkDoubts(w.disk, dir, "a-0")
			w.log.CheckCounts(w.t, map[string]int{"may have missed tombstones": 1})
		})
	}
}

// TestMissedOffsetsMayHaveMarkers: they matter only to keys and to open transactions, and until the archive deletes those.
func TestMissedOffsetsMayHaveMarkers(t *testing.T) {
	simulate(t, func(w *world) {
		w.keep = new(layout.Keep(day))
		logs := []*fakeLog{w.create("open"), w.create("keyed", "cleanup.policy", "compact,delete"), w.create("plain")}
		opts := batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: 1}}
		logs[0].append(testbatch.New(w.t, opts, testbatch.Keyed(time.Now().UnixMilli(), "v")), "", "")
		for range 2 {
			for _, l := range logs {
				w.produce(l, "k=1 k=2")
				if l.end > 3 {
					l.start = l.end
				}
			}
			w.must(w.once())
		}
		w.checkDoubts(w.disk, dir, "keyed-0", "open-0")
		w.pass(8 * day)
		w.must(w.once())
		w.checkDoubts(w.disk, dir)
	})
}

func TestArchiveInBucketSaysThatItMayLackTombstones(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.keep = new(layout.KeepForever)
		l := w.create("a", "cleanup.policy", "compact")
		for range 2 {
			w.produce(l, "k=1 k=2")
			l.clean()
			w.pass(2 * day)
			w.must(w.once())
		}
		w.must(w.once())
		w.readNewest(func(s *state) {
			w.checkDoubts(s.disk, s.disk.Dir(), "a-0")
			_, err := s.Partitions()[0].RawFile(partition.DoubtFile) // for copies of a mount
			w.must(err)
		})
	})
}

// TestSlowFirstCopyOfArchive: the cleaner may overtake a copy that has no break.
func TestSlowFirstCopyOfArchive(t *testing.T) {
	for retention, want := range map[string][]string{"1000": {"a-0"}, "60000": nil} {
		simulate(t, func(w *world) {
			w.keep = new(layout.KeepForever)
			l := w.create("a", "cleanup.policy", "compact", "delete.retention.ms", retention)
			w.must(w.once())
			w.pass(day)
			w.produce(l, "a=1 b=2 c=3 d=4 e=5 f=6 f=7")
			l.clean()
			w.opts.Rate = int64(len(l.batches[0].raw))
			w.must(w.once())
			w.checkDoubts(w.disk, dir, want...)
		})
	}
}
