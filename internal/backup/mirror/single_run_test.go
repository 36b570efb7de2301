package mirror

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

func TestRecordsDontWaitForGroups(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "1 2")
		w.opts.Once = true
		w.listDelay = 5 * time.Second
		w.start()
		w.pass(time.Second)
		if p := w.m.Status().Partitions["a-0"]; p.LogEndOffset != 2 {
			w.t.Errorf("while the groups are listed: %+v", p)
		}
		w.must(w.wait())
	})
}

// TestCommitDuringSingleRun commits an old or a new record before, during and after the fetch that has found the end of its log.
// The simulated clock also shows that no fetch waits for more records.
func TestCommitDuringSingleRun(t *testing.T) {
	commitDuringSingleRun(t, "", 1, "0:1")
	commitDuringSingleRun(t, "2", 2, "0:1 1:2")
}

func commitDuringSingleRun(t *testing.T, added string, offset int64, want string) {
	const step = 200 * time.Microsecond
	for at := step / 2; at < 3*time.Millisecond; at += step {
		simulate(t, func(w *world) {
			l := w.create("a")
			w.produce(l, "1")
			w.opts.Once = true
			w.listDelay = at + step/4
			begun := time.Now()
			w.start()
			w.pass(at)
			w.change(func() {
				w.produce(l, added)
				w.commit("g", "a", offset)
			})
			w.must(w.wait())
			if took := time.Since(begun); took > 400*time.Millisecond {
				w.t.Errorf("with a commit after %v, the run takes %v", at, took)
			}
			w.checkGroups(dir, fmt.Sprint("g:a=", offset))
			w.checkRecords(dir, "a-0", want)
		})
	}
}

// listedCluster has a listing from before the mirror's start. Its LogEnds first calls a function, unless that is nil.
type listedCluster struct {
	*fakeCluster
	listing    *cluster.Listing
	beforeEnds func()
}

func (c *listedCluster) TakeListing() *cluster.Listing {
	listing := c.listing
	c.listing = nil
	return listing
}

func (c *listedCluster) LogEnds(ctx context.Context, b cluster.Broker, epochs map[naming.TopicPartition]int32) map[naming.TopicPartition]cluster.LogEnd {
	if c.beforeEnds != nil {
		c.beforeEnds()
	}
	return c.fakeCluster.LogEnds(ctx, b, epochs)
}

// withMirrorOf calls a function with a new mirror of a cluster.
func (w *world) withMirrorOf(c Cluster, f func(*Mirror)) {
	store, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: w.ID(), Disk: w.disk, Log: w.opts.Log})
	w.must(err)
	defer func() { w.must(store.Close()) }()
	f(New(c, store, w.opts))
}

func TestCommitForTopicAfterListing(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), strings.Repeat("x ", 60))
		w.createGroupsTopic()
		meta, err := w.Metadata(w.t.Context())
		w.must(err)
		c := &listedCluster{fakeCluster: w.fakeCluster, listing: &cluster.Listing{Metadata: meta, Asked: time.Now()}}
		w.produce(w.create("b"), "x y")
		w.commit("g", "b", 2)
		w.opts.Once = true
		w.withMirrorOf(c, func(m *Mirror) { w.must(m.Run(w.t.Context())) })
		w.checkRecords(dir, "b-0", "0:x 1:y")
	})
}

// The last commits and the end of a quiet partition come in one fetch, and are applied in any order.
func TestSingleRunWaitsForNoRecords(t *testing.T) {
	for range 20 {
		simulate(t, func(w *world) {
			for _, l := range w.createWide("a", 8) {
				w.produce(l, "x")
			}
			w.createGroupsTopic()
			w.commit("g", "a", 1)
			w.opts.Once = true
			c := &listedCluster{fakeCluster: w.fakeCluster, beforeEnds: func() { <-time.After(20 * time.Millisecond) }}
			begun := time.Now()
			w.withMirrorOf(c, func(m *Mirror) { w.must(m.Run(w.t.Context())) })
			if took := time.Since(begun); took > 400*time.Millisecond {
				w.t.Fatalf("the run takes %v on the simulated clock", took)
			}
			w.checkGroups(dir, "g:a=1")
		})
	}
}

// A broker answers a fetch, takes another record, and hangs in the request for the ends beside that fetch.
func TestWaitForEndsIsNotUpToDate(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		l.leader.ID = 1
		var hangs atomic.Bool
		produced := make(chan time.Time, 1)
		c := &listedCluster{fakeCluster: w.fakeCluster, beforeEnds: func() {
			if !hangs.Swap(false) {
				return
			}
			<-time.After(time.Second)
			w.change(func() {
				w.produce(l, "lost")
				w.down[1] = cluster.ErrNoLeader
			})
			produced <- time.Now()
			<-time.After(30 * time.Second)
		}}
		w.withMirrorOf(c, func(m *Mirror) {
			ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Minute)
			defer cancel()
			time.AfterFunc(5*time.Second, func() { hangs.Store(true) })
			if err := m.Run(ctx); !errors.Is(err, context.DeadlineExceeded) {
				w.t.Fatal(err)
			}
			if upToDate, lost := m.Summary().UpToDate, <-produced; upToDate.IsZero() || upToDate.After(lost) {
				w.t.Errorf("up to date at %v, without the record of %v", upToDate, lost)
			}
		})
	})
}

func TestCrashInFirstCopy(t *testing.T) {
	crashAtEachStep(t, func(w *world, crash func()) {
		w.produce(w.create("a"), "1 2")
		crash()
		w.must(w.once())
		w.checkRecords(dir, "a-0", "0:1 1:2")
		w.checkFirstEpoch()
		w.checkNoDamage()
		w.aside(0)
	})
}

func TestFirstEpochSurvivesPowerFailure(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "1")
		w.start()
		<-w.m.CaughtUp()
		w.afterPowerFailures((*world).checkFirstEpoch)
	})
}

func TestTornFirstEpoch(t *testing.T) {
	simulate(t, func(w *world) {
		const path = dir + "/a-0/" + layout.EpochFile
		w.create("a")
		w.must(w.once())
		w.must(layout.WriteFile(w.disk, path, make([]byte, 8), true))
		w.must(w.once())
		file, err := layout.ReadFile(w.disk, path)
		w.must(err)
		if _, err := layout.ParseEpochs(file); err != nil {
			w.t.Errorf("the leader epoch checkpoint has %q: %v", file, err)
		}
	})
}

func (w *world) checkFirstEpoch() {
	w.t.Helper()
	file, err := layout.ReadFile(w.disk, dir+"/a-0/"+layout.EpochFile)
	w.must(err)
	if epochs, err := layout.ParseEpochs(file); err != nil || len(epochs) != 1 {
		w.t.Errorf("the leader epoch checkpoint has %q: %v", file, err)
	}
}

// With thousands of partitions, their syncs take most of the time of a first copy.
func TestSyncsForEachPartition(t *testing.T) {
	const partitions, most = 100, 9
	simulate(t, func(w *world) {
		for i, l := range w.createWide("a", partitions) {
			w.produce(l, fmt.Sprint(i))
		}
		var syncs atomic.Int64
		w.disk.Fail(func(op memdisk.Op) error {
			if strings.HasPrefix(op.Name, "Sync") {
				syncs.Add(1)
			}
			return nil
		})
		w.must(w.once())
		if each := syncs.Load() / partitions; each > most {
			w.t.Errorf("%d syncs for each partition, want %d", each, most)
		}
		w.read(dir, "a-99", func(p *logstore.Partition) {
			if p.EndOffset() != 1 {
				w.t.Errorf("the last partition ends at %d", p.EndOffset())
			}
		})
	})
}
