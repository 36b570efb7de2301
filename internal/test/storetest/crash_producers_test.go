package storetest

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
	"klogfs/logstore/txn"
)

// producerWorld is a store that idempotent and transactional producers write to,
// on a disk that can crash.
type producerWorld struct {
	*world
	// The epochs and the next sequence numbers of the producers, and the last batch of each that
	// was acknowledged.
	epoch [4]int16
	next  [4]int32
	last  [4][]byte
	open  [4]bool
}

func (w *producerWorld) step(t testing.TB) {
	w.clock.ms++
	p := w.partition("t")
	id := w.rng.IntN(len(w.next))
	switch n := w.rng.IntN(20); {
	case n < 10:
		raw := testbatch.Sent(t, w.clock.ms, id%2 == 1, int64(id), w.epoch[id], w.next[id], 1+w.rng.IntN(3))
		if info, err := p.AppendBatch(raw); err == nil {
			w.next[id] += int32(info.LastOffset-info.FirstOffset) + 1
			w.last[id], w.open[id] = raw, id%2 == 1
		}
	case n < 14 && w.open[id]:
		kind := batch.ControlType(w.rng.IntN(2))
		if _, err := p.AppendBatch(testbatch.Ended(t, kind, int64(id), w.epoch[id], 0, w.clock.ms)); err == nil {
			w.open[id] = false
		}
	case n < 16:
		_, _ = produce.NewLineWriter(p, format.Values).Write([]byte("a line\n")) // it may fail; the log is verified later
	case n < 19:
		_ = p.Sync() // as above
	default:
		w.reopen()
	}
}

// verifyProducers compares each snapshot of the producers with the whole log. It closes the store
// before, which writes a snapshot of the current state.
func (w *producerWorld) verifyProducers() {
	if err := w.s.Close(); err != nil {
		w.failf("%v", err)
	}
	if err := w.world.open(); err != nil {
		w.failf("%v", err)
	}
	p := w.partition("t")
	if cause := p.Offline(); cause != nil {
		w.failf("offline: %v", cause)
	}
	files, err := w.d.List(p.Views.Log.Env.Dir)
	if err != nil {
		w.failf("%v", err)
	}
	at := map[int64][]index.ProducerEntry{}
	for _, f := range files {
		offset, suffix, ok := layout.ParseSegmentFile(f.Name)
		if !ok || suffix != layout.SuffixProducers {
			continue
		}
		file, err := layout.ReadFile(w.d, p.Views.Log.Path(f.Name))
		entries, err2 := index.ParseProducers(file)
		if err := errors.Join(err, err2); err != nil || offset > p.EndOffset() {
			w.failf("%s of a log that ends at %d: %v", f.Name, p.EndOffset(), err)
		}
		at[offset] = entries
	}
	ps := txn.NewProducers(nil, 0)
	var d batch.Decoding
	compare := func(offset int64) {
		if have, ok := at[offset]; ok && !cmp.Equal(have, ps.Entries()) {
			w.failf("producers at %d of %d: %s", offset, p.EndOffset(), cmp.Diff(ps.Entries(), have))
		}
	}
	for _, s := range p.Views.Log.Segments() {
		walk := s.Walk(0)
		for walk.Next() {
			compare(walk.Header.BaseOffset)
			if walk.Header.ProducerID >= 0 {
				ps.Add(&walk.Header, txn.ReadMarker(walk, &d))
			}
		}
		walk.Close()
	}
	compare(p.EndOffset())
	w.check()
}

// sendAgain lets each producer send its last batch again. If no records were lost, the log must
// know it. Then the producers start new epochs.
func (w *producerWorld) sendAgain(t testing.TB, lost bool) {
	p := w.partition("t")
	for id, raw := range w.last {
		if raw == nil {
			continue
		}
		info, err := p.AppendBatch(raw)
		if !lost && (err != nil || !info.Duplicate) {
			w.failf("producer %d sends again: %+v, %v", id, info, err)
		}
	}
	for id := range w.next {
		w.epoch[id]++
		w.next[id], w.last[id], w.open[id] = 0, nil, false
	}
}

// TestProducersAfterCrash stops a store at any call. Afterwards, the state of the producers must
// match the log, and no batch may be appended twice.
func TestProducersAfterCrash(t *testing.T) {
	t.Parallel()
	fixture.Check(t, func(rt *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(rt, "seed"), 1))
		w := &producerWorld{world: newWorld(rng, rt.Fatalf)}
		if err := w.open0(); err != nil {
			rt.Fatal(err)
		}
		for range 3 {
			stopAt(w.d, w.d.Ops()+rapid.IntRange(1, 300).Draw(rt, "at"), rng.IntN(2) == 0)
			for range rapid.IntRange(1, 60).Draw(rt, "steps") {
				if w.s == nil {
					break
				}
				w.step(t)
			}
			power := rapid.Bool().Draw(rt, "power")
			w.end(power)
			if again := rapid.IntRange(0, 60).Draw(rt, "again"); again > 0 {
				stopAt(w.d, again, rng.IntN(2) == 0)
				if err := w.world.open(); err != nil && !errors.Is(err, memdisk.ErrStopped) {
					rt.Fatal(err)
				}
				also := rng.IntN(2) == 0
				w.end(also)
				power = power || also
			}
			if err := w.world.open(); err != nil {
				rt.Fatal(err)
			}
			w.sendAgain(t, power)
			w.verifyProducers()
		}
		if err := w.s.Close(); err != nil {
			rt.Fatal(err)
		}
	})
}

func (w *producerWorld) open0() error {
	err := w.world.open()
	if err == nil {
		err = w.s.CreateTopic("t", 1, map[string]string{"segment.bytes": "900", "index.interval.bytes": "200"})
	}
	return err
}
