package storetest

import (
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// promise is what a store has promised about the records of a topic with one partition.
type promise struct {
	// lines were acknowledged. The first durable ones were synced. maybe may follow them: lines of
	// requests that failed or didn't return.
	lines, maybe []string
	durable      int
	// The log start offset is between these.
	start, maybeStart int
	config            string
	// unsure is set if creating or deleting the topic has failed.
	unsure bool
}

// world is a store on a disk that can crash, and its promises. It has its own clock, because the
// system's clock may be set while a test runs.
type world struct {
	d        *memdisk.Disk
	clock    clock
	s        *logstore.Store
	promises map[string]*promise
	deleted  map[string]bool
	rng      *rand.Rand
	serial   int
	failf    func(string, ...any)
	log      *slog.Logger
	keyed    keyedPromise
}

var crashDirs = []string{"/logs/a", "/logs/b"}

func newWorld(rng *rand.Rand, failf func(string, ...any)) *world {
	w := &world{
		d: memdisk.New(), clock: clock{1_800_000_000_000}, promises: map[string]*promise{}, deleted: map[string]bool{}, rng: rng, failf: failf,
	}
	if err := errors.Join(w.d.Mkdir("/logs"), w.d.SyncDir("/")); err != nil {
		failf("%v", err)
	}
	return w
}

func (w *world) open() error {
	var err error
	w.s, err = logstore.Open(crashDirs, logstore.Options{Disk: w.d, Log: w.log, Clock: w.clock.now, ByHand: true})
	return err
}

// stopAt makes the disk fail at a call and from then on. If short is true, a write at that call is
// partly done.
func stopAt(d *memdisk.Disk, at int, short bool) {
	d.Fail(func(op memdisk.Op) error {
		switch {
		case op.Number < at:
			return nil
		case op.Number == at && op.Name == "WriteAt" && short:
			return memdisk.ErrShort
		}
		return memdisk.ErrStopped
	})
}

// step makes a random change to the store, and records what it promises.
func (w *world) step() {
	w.clock.ms++
	names := make([]string, 0, len(w.promises))
	for name, p := range w.promises {
		if !p.unsure {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if len(names) == 0 {
		w.create()
		return
	}
	name := names[w.rng.IntN(len(names))]
	switch n := w.rng.IntN(32); {
	case n >= 23:
		w.stepKeyed()
	case n < 12:
		w.append(name, 1+w.rng.IntN(30))
	case n < 16:
		w.sync(name)
	case n == 16:
		w.create()
	case n == 17:
		w.alter(name)
	case n == 18:
		w.delete(name)
	case n == 19:
		w.deleteRecords(name)
	case n <= 21:
		w.retain()
	default:
		w.reopen()
	}
}

func (w *world) create() {
	w.serial++
	name := fmt.Sprintf("t%d", w.serial)
	config := fmt.Sprint(400 + w.rng.IntN(4000))
	err := w.s.CreateTopic(name, 1, map[string]string{
		"segment.bytes": config, "index.interval.bytes": "300", "retention.bytes": fmt.Sprint(w.rng.IntN(20000)),
		"file.delete.delay.ms": []string{"0", "60000"}[w.rng.IntN(2)], "preallocate": fmt.Sprint(w.rng.IntN(2) == 0),
	})
	w.promises[name] = &promise{config: config, unsure: err != nil}
}

func (w *world) partition(name string) *logstore.Partition {
	p, err := w.s.Partition(naming.TopicPartition{Topic: name, Partition: 0})
	if err != nil {
		w.failf("%s, which was created: %v", name, err)
	}
	return p
}

func (w *world) append(name string, n int) {
	p := w.promises[name]
	var lines []string
	for range n {
		w.serial++
		lines = append(lines, fmt.Sprintf("%s-%d-%s", name, w.serial, strings.Repeat("x", w.rng.IntN(60))))
	}
	text := strings.Join(lines, "\n") + "\n"
	offline := w.partition(name).Views.Log.CheckUsable() != nil
	writer, done := produce.NewLineWriter(w.partition(name), format.Values), 0
	for done < len(text) {
		n, err := writer.Write([]byte(text[done:]))
		if done += n; err != nil {
			break
		}
	}
	for _, line := range lines {
		if done < len(line)+1 && offline {
			continue // it was refused
		}
		if done < len(line)+1 {
			p.maybe = append(p.maybe, line)
			continue
		}
		done -= len(line) + 1
		if len(p.maybe) > 0 {
			w.failf("%s: %q was acknowledged after a failed append", name, line)
		}
		p.lines = append(p.lines, line)
	}
	if w.partition(name).Views.Log.CheckUsable() == nil {
		p.maybe = nil // failed appends were removed again
	}
}

func (w *world) sync(name string) {
	p := w.promises[name]
	if err := w.partition(name).Sync(); err == nil {
		p.durable = len(p.lines)
	}
}

func (w *world) alter(name string) {
	config := fmt.Sprint(400 + w.rng.IntN(4000))
	if err := w.s.AlterTopic(name, map[string]string{"segment.bytes": config}); err == nil {
		w.promises[name].config = config
	} else {
		w.promises[name].config = ""
	}
}

// deleteRecords deletes records below a random offset, which may be within a segment.
func (w *world) deleteRecords(name string) {
	p := w.promises[name]
	if w.partition(name).Views.Log.CheckUsable() != nil {
		return
	}
	before := w.rng.IntN(len(p.lines) + 1)
	p.maybeStart = max(p.maybeStart, before)
	if _, err := w.partition(name).DeleteRecords(int64(before)); err == nil {
		p.start, p.durable = max(p.start, before), max(p.durable, before)
	}
}

// retain applies retention. Other tests check what it deletes. Here it must stay deleted.
func (w *world) retain() {
	_, err := w.s.ApplyRetentionToTopics(teststore.AllTopics)
	for name, p := range w.promises {
		part, unknown := w.s.Partition(naming.TopicPartition{Topic: name, Partition: 0})
		if unknown != nil {
			continue
		}
		if err != nil { // the new log start offset may be on disk, but not in memory
			p.maybeStart = max(p.maybeStart, int(part.EndOffset()))
			continue
		}
		start := int(part.LogStartOffset())
		if start <= p.maybeStart {
			continue // an earlier pass that failed may have moved it
		}
		p.start, p.maybeStart, p.durable = start, start, max(p.durable, start)
	}
}

func (w *world) delete(name string) {
	if err := w.s.DeleteTopic(name); err == nil {
		delete(w.promises, name)
		w.deleted[name] = true
	} else {
		w.promises[name].unsure = true
	}
}

// reopen closes the store, which makes everything durable, and opens it again.
func (w *world) reopen() {
	if err := w.s.Close(); err == nil {
		for _, p := range w.promises {
			p.durable = len(p.lines)
		}
		w.keyed.durable = len(w.keyed.records)
	}
	err := w.open()
	if err != nil && !errors.Is(err, memdisk.ErrStopped) {
		err = w.open() // if the only fault occurred then, it succeeds now
	}
	if err != nil && !errors.Is(err, memdisk.ErrStopped) {
		w.failf("open after a clean stop: %v", err)
	}
}

// end kills the process or turns off the power.
func (w *world) end(power bool) {
	old, rng := w.d, w.rng
	if power {
		w.d = old.Crash(rng)
	} else {
		w.d = old.Kill()
	}
	if w.s != nil {
		_ = w.s.Close() // its disk isn't used any more
	}
	w.s = nil
}

// round runs the store until the disk stops at a call. It stops the next start, too, and then
// verifies the store.
func (w *world) round(steps, at, again int, power bool) {
	if w.s == nil {
		if err := w.open(); err != nil {
			w.failf("open: %v", err)
		}
	}
	stopAt(w.d, w.d.Ops()+at, w.rng.IntN(2) == 0)
	for range steps {
		if w.s == nil {
			break
		}
		w.step()
	}
	w.end(power)
	if again > 0 {
		stopAt(w.d, again, w.rng.IntN(2) == 0)
		if err := w.open(); err != nil && !errors.Is(err, memdisk.ErrStopped) {
			w.failf("interrupted start: %v", err)
		}
		again := w.rng.IntN(2) == 0
		w.end(again)
		power = power || again
	}
	w.verify(power)
}

// TestCrash kills the process or turns off the power at a random call. The store must keep its
// promises.
func TestCrash(t *testing.T) {
	t.Parallel()
	fixture.Check(t, func(rt *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		w := newWorld(rng, rt.Fatalf)
		for range 3 {
			w.round(rapid.IntRange(1, 40).Draw(rt, "steps"), rapid.IntRange(1, 400).Draw(rt, "at"),
				rapid.IntRange(0, 60).Draw(rt, "again"), rapid.Bool().Draw(rt, "power"))
		}
		if err := w.s.Close(); err != nil {
			rt.Fatal(err)
		}
	})
}
