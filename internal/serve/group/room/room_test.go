package room

import (
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"klogfs/internal/test/fixture"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// testRoom has 12,800 bytes. A holder may take 1,600, and is modest with 100.
type testRoom struct {
	*Room
	t       *testing.T
	guard   sync.Mutex
	evicted []string
}

func run(t *testing.T, test func(r *testRoom)) {
	fixture.Synctest(t, func(t *testing.T) { test(&testRoom{Room: New(12_800, slog.New(slog.DiscardHandler)), t: t}) })
}

func (r *testRoom) seat(name string) *Seat {
	return r.NewSeat(func() {
		r.guard.Lock()
		defer r.guard.Unlock()
		r.evicted = append(r.evicted, name)
	})
}

// take asks for a new seat.
func (r *testRoom) take(name string, h *Holder, bytes int64, want bool) *Seat {
	r.t.Helper()
	s := r.seat(name)
	if s.Resize(h, bytes) != want {
		r.t.Fatalf("%s: admitted isn't %t", name, want)
	}
	return s
}

// fill fills the rest of the room with modest holders.
func (r *testRoom) fill() {
	for r.Used() < r.limit {
		r.take("modest", r.NewHolder(), 100, true)
	}
}

func (r *testRoom) checkEvicted(want ...string) {
	r.t.Helper()
	synctest.Wait()
	if !slices.Equal(r.evicted, want) {
		r.t.Fatalf("evicted: %q, want %q", r.evicted, want)
	}
}

func TestShareOfOneConnection(t *testing.T) {
	run(t, func(r *testRoom) {
		h := r.NewHolder()
		first := r.take("first", h, 1000, true)
		r.take("second", h, 601, false)
		r.take("third", r.NewHolder(), 601, true).Touch(h) // it stays where it is
		r.take("fourth", h, 600, true)
		first.Free()
		r.take("fifth", h, 1000, true)
	})
}

// TestOrderOfEviction checks that closed connections go first, the largest one first, and that modest ones stay.
func TestOrderOfEviction(t *testing.T) {
	run(t, func(r *testRoom) {
		r.take("open", r.NewHolder(), 300, true)
		r.seat("loaded").Restore(100)
		closed := r.NewHolder()
		r.take("closed", closed, 200, true)
		r.take("reconnected", closed, 100, true).Touch(r.NewHolder())
		closed.Close()
		r.fill()
		r.take("new", r.NewHolder(), 100, true)
		r.checkEvicted("closed")
		r.fill()
		r.take("new", r.NewHolder(), 100, true)
		r.checkEvicted("closed", "loaded")
		r.take("nearly as large", r.NewHolder(), 200, false)
		r.take("new", r.NewHolder(), 100, true)
		r.checkEvicted("closed", "loaded", "open")
		r.fill()
		r.take("new", r.NewHolder(), 1, false)
	})
}

func TestLoadedMembersMayExceedTheLimits(t *testing.T) {
	run(t, func(r *testRoom) {
		s := r.seat("loaded")
		s.Restore(20_000)
		if !s.Resize(r.NewHolder(), 20_000) || s.Resize(nil, 20_001) || r.Used() != 20_000 {
			r.t.Errorf("it must keep its size, but not grow: %d bytes", r.Used())
		}
		r.checkEvicted()
	})
}
