package history

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"klogfs/internal/base/lru"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// Timeline has the states of a backup by their indexes, newest first. It lists and reads only what it must.
type Timeline struct {
	ctx   context.Context //nolint:containedctx // its listing has the same one
	store objects.Store
	codec format.Codec
	// trusts is set if only the states' own times count.
	trusts bool
	next   func() (listed, error, bool)
	seen   []listed
	cache  lru.Cache[int, *format.State]
	// current has the keys that aren't deleted. A copy may have overwritten them, as rclone does to set their times.
	current map[string]bool
	// unreadable has the errors of single states, which don't end a search. err does, and voids its results.
	unreadable map[int]error
	err        error
}

// NewTimeline returns the timeline of a backup. With trust, it ignores the service's times. The caller must call stop.
func NewTimeline(ctx context.Context, store objects.Store, codec format.Codec, trust bool) (_ *Timeline, stop func()) {
	const cachedStates = 64
	t := &Timeline{ctx: ctx, store: store, codec: codec, trusts: trust, unreadable: map[int]error{}, current: map[string]bool{}}
	t.cache = lru.New[int, *format.State](cachedStates, nil)
	t.next, stop = iter.Pull2(states(t.versions))
	if !t.has(0) && t.err == nil {
		t.err = whyNoBackup(ctx, store)
	}
	return t, stop
}

// versions leaves out those whose time proves nothing. A mirror stores each state with one request.
func (t *Timeline) versions(yield func(objects.Info, error) bool) {
	for info, err := range t.store.Versions(t.ctx, format.StatePrefix) {
		t.current[info.Key] = !info.Hidden
		mayBeBackdated := info.InParts && !t.trusts && listed{version: info.Version}.hasVersions()
		if !mayBeBackdated && !yield(info, err) {
			return
		}
	}
}

// has reports whether there is a state with an index, and lists more if needed.
func (t *Timeline) has(i int) bool {
	for i >= len(t.seen) && t.err == nil {
		l, err, ok := t.next()
		t.err = err
		if err != nil || !ok {
			break
		}
		t.seen = append(t.seen, l)
	}
	return i >= 0 && i < len(t.seen)
}

// state returns nil if a state doesn't exist, or can't be read.
func (t *Timeline) state(i int) *format.State {
	state, ok := t.cache.Get(i)
	if ok || !t.has(i) || t.err != nil || t.unreadable[i] != nil {
		return state
	}
	state, err := t.seen[i].read(t.ctx, t.store, t.codec)
	switch {
	case err == nil:
		t.cache.Add(i, state, 1)
	case errors.Is(err, objects.ErrUnavailable), t.ctx.Err() != nil:
		t.err = err
	default:
		t.unreadable[i] = err
	}
	return state
}

// readable returns the first state from i on that can be read, or else end and nil. With a wrong key none can, so its steps grow.
func (t *Timeline) readable(i, end int) (int, *format.State) {
	for from := i; i < end; i += 1 + (i-from)/8 {
		if state := t.state(i); state != nil {
			return i, state
		}
	}
	return end, nil
}

// bisect returns the first readable state from low on that is old enough, or else high. It tries some guesses first.
func (t *Timeline) bisect(low, high int, isOld func(int, *format.State) bool, guesses ...int) int {
	found := high
	for low < high {
		middle := (low + high) / 2
		if g := slices.IndexFunc(guesses, func(i int) bool { return low <= i && i < high }); g >= 0 {
			middle = guesses[g]
		}
		switch i, state := t.readable(middle, high); {
		case state == nil:
			high = middle
		case isOld(i, state):
			found = i
			high = middle
		default:
			low = i + 1
		}
	}
	return found
}

// hasVersions reports whether the service's times protect against forged states.
func (t *Timeline) hasVersions() bool { return slices.ContainsFunc(t.seen, listed.hasVersions) }

// isBeforeGap reports whether later states exist, but not the next one.
func (t *Timeline) isBeforeGap(i int) bool { return i > 0 && t.seen[i-1].number != t.seen[i].number+1 }

// lead returns how far a state's own time is ahead of the service's, or 0 if the state can't be read.
func (t *Timeline) lead(i int) time.Duration {
	state := t.state(i)
	if state == nil {
		return 0
	}
	return state.Time.Sub(t.seen[i].stored)
}

func (t *Timeline) timesAgree(i int) bool { return t.state(i) != nil && t.lead(i).Abs() <= tolerance }

// timeOf returns the time from which a state counts: the later of its two, or else its own. An own time far ahead needs trust.
func (t *Timeline) timeOf(i int, own bool) time.Time {
	at := t.seen[i].stored.Local()
	lead := t.lead(i)
	if t.trusts || lead <= MaxSkew && (own || lead > 0) {
		return at.Add(lead)
	}
	return at
}

// Before returns a time for which AsOf opens the last state before a change, or else the zero time. about speeds up the search.
func (t *Timeline) Before(about time.Time, isBefore func(*format.State) bool) (time.Time, error) {
	guess := 0
	for t.has(guess) && !t.seen[guess].stored.Before(about) {
		guess++
	}
	t.has(guess + fullPage) // the clocks may differ
	i := t.bisect(0, len(t.seen), func(_ int, s *format.State) bool { return isBefore(s) }, guess, guess-1, guess-2, guess+1)
	if state := t.state(i); state == nil || t.wasSwept(i, state) {
		return time.Time{}, t.err
	}
	for _, own := range []bool{true, false} {
		at := RoundUp(t.timeOf(i, own))
		if opened, _, err := t.choose(at); opened == i && err == nil {
			return at, t.err
		}
	}
	return time.Time{}, t.err
}
