package mirror

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"klogfs/logstore"
)

// afterPowerFailures calls a function with some of the disks that a power failure could leave now. The mirror goes on.
func (w *world) afterPowerFailures(check func(after *world)) {
	for seed := range uint64(16) {
		check(&world{t: w.t, disk: w.disk.Crash(rand.New(rand.NewPCG(seed, 0)))})
	}
}

// A running mirror announces that it has caught up only when the records are durable.
func TestCaughtUpSurvivesPowerFailure(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "1 2 3")
		w.start()
		<-w.m.CaughtUp()
		w.afterPowerFailures(func(after *world) { after.checkRecords(dir, "a-0", "0:1 1:2 2:3") })
	})
}

// After a power failure, a running mirror has all records from before the time in its status, and that time is recent.
func TestUpToDateSurvivesPowerFailure(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.create("a")
		w.start()
		<-w.m.CaughtUp()
		var produced []time.Time
		for i := range 20 {
			w.change(func() { w.produce(a, fmt.Sprint(i)) })
			produced = append(produced, time.Now())
			w.pass(700 * time.Millisecond) // so that the failures come at different moments between two syncs
			w.afterPowerFailures(func(after *world) {
				upToDate := after.statusIn(dir).UpToDate
				if age := time.Since(upToDate); age > 5*time.Second {
					w.t.Fatalf("the copy is %v old", age)
				}
				after.read(dir, "a-0", func(p *logstore.Partition) {
					if lost := produced[p.EndOffset():]; len(lost) > 0 && lost[0].Before(upToDate) {
						w.t.Fatalf("up to date at %v, but offset %d from %v is lost", upToDate, p.EndOffset(), lost[0])
					}
				})
			})
		}
	})
}

// A single run writes that it has finished before its store is closed. So the records must be durable without Close.
func TestSingleRunSurvivesPowerFailure(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "1 2 3")
		store, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: w.ID(), Disk: w.disk, Log: w.opts.Log})
		w.must(err)
		defer func() { w.must(store.Close()) }()
		w.opts.Once = true
		w.must(New(w.fakeCluster, store, w.opts).Run(w.t.Context()))
		w.afterPowerFailures(func(after *world) {
			if !after.statusIn(dir).Finished {
				w.t.Error("the status doesn't say that the run has finished")
			}
			after.checkRecords(dir, "a-0", "0:1 1:2 2:3")
		})
	})
}
