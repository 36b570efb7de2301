package spool

import (
	"testing"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/test/s3test"
)

// Times from a clock that was ahead neither stick to later states, nor put off the renewal of locks.
func TestFutureTimesDoNotStick(t *testing.T) {
	store := s3test.NewMemory()
	store.KeepVersions(true)
	s := openSpool(t, store, 1<<20, day)
	future := time.Now().Add(365 * day)
	snap := s.Snapshot(false)
	snap.state.Time = future
	snap.state.Swept = future
	snap.state.Locked = future
	must(t, s.Commit(t.Context(), snap))

	s = openSpool(t, store, 1<<20, 10*day)
	must(t, s.Maintain(t.Context()))
	state := s.Snapshot(false).state
	locked := store.LockedUntil(format.StateKey(1))
	if time.Until(state.Time) > day || time.Until(state.Swept) > day || time.Until(locked) < 20*day {
		t.Errorf("got %+v, and a lock until %v", state, locked)
	}
}
