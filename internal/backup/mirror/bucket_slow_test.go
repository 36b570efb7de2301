package mirror

import (
	"context"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/s3test"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// delayReads returns a hook that delays each download by the nanoseconds in delay.
func delayReads(delay *atomic.Int64) requestHook {
	return func(ctx context.Context, r s3test.Request, do func() error) error {
		if r.Kind == s3test.Get {
			sleep(ctx, time.Duration(delay.Load()), nil)
		}
		return do()
	}
}

// empties reports whether all changes within a gate end while the caller waits. A fetcher may be within it by chance, but
// a change that waits for the caller stays. The simulated clock would stand still, so it counts attempts instead.
func empties(g gate) bool {
	for range 20_000_000 {
		if g.inside.TryAcquire(wholeGate) {
			g.open()
			return true
		}
		runtime.Gosched()
	}
	return false
}

// TestDeletedTopicsInBucket: the offsets of deleted topics are read outside the gate, and each backup gets its own.
func TestDeletedTopicsInBucket(t *testing.T) {
	withEachGroupsSource(t, func(w *bucketWorld) {
		names := []string{"a", "ab"}
		for i, name := range names {
			w.produce(w.create(name), "x y z")
			w.commit("g", name, int64(i+1))
			w.commit("h", name, 3)
			w.commit("old", name, 3)
		}
		w.create("kept")
		w.must(w.once())
		w.deleteOffsets("old", "")
		w.must(w.once())
		w.pass(time.Hour)
		w.must(w.once())

		var running atomic.Pointer[Mirror]
		var downloads, gated atomic.Int64
		w.hook = func(_ context.Context, r s3test.Request, do func() error) error {
			if m := running.Load(); m != nil && r.Kind == s3test.Get {
				downloads.Add(1)
				if !empties(m.gate) {
					gated.Add(1)
				}
			}
			return do()
		}
		w.start()
		w.pass(time.Minute)
		running.Store(w.m)
		w.do(func() {
			for _, name := range names {
				w.deleteTopic(name)
			}
		})
		if gated.Load() > 0 {
			w.t.Errorf("%d of %d downloads were within the gate", gated.Load(), downloads.Load())
		}
		w.readNewest(func(s *state) {
			entries, err := s.disk.ListDirs(s.disk.Dir())
			w.must(err)
			found := 0
			for _, e := range entries {
				if _, ok := layout.ParseAsideName(e.Name); !ok {
					continue
				}
				found++
				name, _, _ := strings.Cut(e.Name, "-")
				backup, err := logstore.Open([]string{filepath.Join(s.disk.Dir(), e.Name)}, logstore.Options{Disk: s.disk, ReadOnly: true, ByHand: true})
				w.must(err)
				got, err := backup.GroupOffsets()
				w.must(err)
				w.must(backup.Close())
				tp := naming.TopicPartition{Topic: name}
				if len(got) != 2 || len(got["g"]) != 1 || got["g"][tp] != int64(len(name)) || got["h"][tp] != 3 {
					w.t.Errorf("%s has the offsets %v", e.Name, got)
				}
			}
			if found != len(names) {
				w.t.Errorf("%d topics were set aside", found)
			}
		})
	})
}

// TestLongChangeIsNoOutage: while a state waits for the gate, only a download without an answer is the bucket's fault.
func TestLongChangeIsNoOutage(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		const outage = "the bucket doesn't answer"
		var delay atomic.Int64
		w.hook = delayReads(&delay)
		w.create("a")
		w.start()
		w.pass(time.Minute)
		change := func(downloads int, each time.Duration) {
			delay.Store(int64(each))
			w.must(w.m.gate.pass(func() error {
				for range downloads {
					if _, err := w.m.bucket.downloads.Read(w.t.Context(), w.objects.Keys()[0], "", 0, 1); err != nil {
						return err
					}
				}
				delay.Store(0)
				time.Sleep(time.Minute)
				return nil
			}))
			w.pass(time.Minute)
		}
		change(10, 10*time.Second)
		w.checkLogged(outage, 0)
		change(1, time.Minute)
		w.checkLogged(outage, 1)
	})
}

func TestAdviceInBucket(t *testing.T) {
	m := &Mirror{bucket: &committer{}}
	if got := m.advise(partition.ErrOtherHistory, true).Error(); !strings.HasSuffix(got, "mirror it to a new prefix") {
		t.Errorf("got %q", got)
	}
}

// TestTidyDuringLongSweep: each commit is still followed by Tidy while Maintain waits for the bucket.
func TestTidyDuringLongSweep(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.spool.History = new(time.Minute)
		var sweeping atomic.Bool
		w.hook = func(ctx context.Context, r s3test.Request, do func() error) error {
			if r.Kind != s3test.Delete {
				return do()
			}
			sweeping.Store(true)
			<-ctx.Done()
			return ctx.Err()
		}
		l := w.create("a")
		w.start()
		for range 4 {
			w.do(func() { w.produce(l, "x") })
		}
		if c := w.m.bucket; !sweeping.Load() || len(c.maintain) == 0 || len(c.tidy) > 0 {
			t.Errorf("sweeping is %v; %d signals wait for Maintain, and %d for Tidy", sweeping.Load(), len(c.maintain), len(c.tidy))
		}
		w.checkComplete()
	})
}
