package history

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"log/slog"
	"maps"
	"math"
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
	cache  *lru.Cache[int, *format.State]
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

// isAhead reports whether a state claims to be taken after it was stored, by more than rounding explains.
func (t *Timeline) isAhead(i int) bool {
	state := t.state(i)
	return state != nil && state.Time.Sub(t.seen[i].stored) > 2*time.Second
}

// isLate reports whether a state was stored later than a slow upload explains, as in a copy. A writer takes a state after
// it has stored the one before. The clocks may differ by slack, and by a second if times are rounded or uploads slow.
func (t *Timeline) isLate(i int, slack time.Duration) bool {
	state := t.state(i)
	hasOlder := state != nil && t.has(i+1)
	if hasOlder && (t.seen[i].stored.Nanosecond() == 0 || t.seen[i].stored.Sub(t.seen[i+1].stored) > time.Second) {
		slack += time.Second
	}
	return hasOlder && t.seen[i+1].stored.Sub(state.Time) > slack || state != nil && t.seen[i].stored.Sub(state.Time) > MaxSkew
}

// precedesLayers reports whether a state was stored before its newest layer. Only a copy has that order.
func (t *Timeline) precedesLayers(i int, state *format.State) bool {
	key := format.NewDataKey(0) // no object has it
	for _, shard := range state.Shards {
		for _, layer := range shard.Layers {
			key = max(key, layer.Object)
		}
	}
	layer, err := first(t.store.Versions(t.ctx, key))
	t.err = cmp.Or(t.err, err)
	return layer.Stored.After(t.seen[i].stored)
}

// Range is states with consecutive numbers. AsOf takes both of its times.
type Range struct {
	From   time.Time `json:"from"`
	To     time.Time `json:"to"`
	States int       `json:"states"`
	// Hidden is set if somebody has deleted or overwritten them, but the bucket has their versions.
	Hidden bool `json:"hidden"`
}

// Ranges returns the ranges, oldest first. It reads only the states at their ends, and warns of what it leaves out.
func (t *Timeline) Ranges(log *slog.Logger) (ranges []Range, _ error) {
	t.has(math.MaxInt)
	top, newest := t.readable(0, len(t.seen))
	if newest == nil {
		return nil, cmp.Or(t.err, t.unreadable[0])
	}
	own, doubt := t.compareTimes(top, newest)
	if doubt != "" {
		log.Warn(doubt)
	}
	pauses := t.findPauses(top, len(t.seen)-1, max(newest.History/500, time.Minute), own) // which bounds their number
	for end := top + 1; end <= len(t.seen); end++ {
		isLast := end == len(t.seen)
		if !isLast && !slices.Contains(pauses, end) && !t.isBeforeGap(end) && t.seen[end].hidden == t.seen[top].hidden {
			continue
		}
		to, _ := t.readable(top, end)
		from := t.bisect(to, end, func(i int, s *format.State) bool { return s.Unfinished || t.wasSwept(i, s) }, to, end-1) - 1
		for from > to && t.state(from) == nil {
			from--
		}
		if from >= to {
			r := Range{From: roundUp(t.timeOf(from, own)), To: roundUp(t.timeOf(to, own)), States: from - to + 1, Hidden: t.seen[to].hidden}
			r.From = slices.MinFunc([]time.Time{r.From, r.To}, time.Time.Compare) // a copy has any order
			ranges = append(ranges, r)
			if t.isBeforeGap(top) {
				log.Warn("states are missing, or later ones are forged", slog.String("after", show(r.To)))
			}
		}
		top = end
	}
	if bad := slices.Sorted(maps.Keys(t.unreadable)); len(bad) > 0 {
		log.Warn("some states can't be read", slog.Any("cause", t.unreadable[bad[0]]))
	}
	slices.Reverse(ranges)
	return ranges, t.err
}

// compareTimes judges by the newest and the oldest states whether the own times count, and returns a reason to doubt the times.
func (t *Timeline) compareTimes(newest int, state *format.State) (own bool, doubt string) {
	isCopy := t.isLate(newest, time.Second) || t.isLate(len(t.seen)-2, time.Second) || t.precedesLayers(newest, state)
	switch {
	case t.trusts:
		return true, ""
	case isCopy && t.hasVersions():
		return false, doubtLate
	case isCopy:
		return true, doubtOwn
	case t.isAhead(newest):
		return false, doubtClock
	}
	return false, ""
}

// timeOf returns the time from which a state counts: the later of its two, or else its own. An own time far ahead needs trust.
func (t *Timeline) timeOf(i int, own bool) time.Time {
	at := t.seen[i].stored
	if state := t.state(i); state != nil {
		ahead := state.Time.Sub(at)
		if t.trusts || ahead <= MaxSkew && (own || ahead > 0) {
			at = state.Time
		}
	}
	return at.Local()
}

// findPauses returns the states after which the mirror has paused for longer than least. Own times need requests, so for those it
// looks only where states are rarer than an idle mirror's, and can miss a pause.
func (t *Timeline) findPauses(low, high int, least time.Duration, own bool) []int {
	const idle = 25 * time.Second
	length := t.seen[low].stored.Sub(t.seen[high].stored)
	if own {
		length = t.timeOf(low, own).Sub(t.timeOf(high, own)) - time.Duration(high-low)*idle
	}
	switch {
	case length <= least:
		return nil
	case high == low+1:
		return []int{high}
	}
	middle := (low + high) / 2
	return append(t.findPauses(low, middle, least, own), t.findPauses(middle, high, least, own)...)
}

// Before returns a time for which AsOf opens the last state before a change, or zero if there is none. about speeds up the search.
func (t *Timeline) Before(about time.Time, isBefore func(*format.State) bool) (time.Time, error) {
	guess := slices.IndexFunc(t.seen, func(l listed) bool { return l.stored.Before(about) })
	i := t.bisect(0, len(t.seen), func(_ int, s *format.State) bool { return isBefore(s) }, guess, guess-1, guess-2, guess+1)
	if state := t.state(i); state == nil || t.wasSwept(i, state) {
		return time.Time{}, t.err
	}
	for _, own := range []bool{!t.hasVersions() && t.isLate(i, 0), true} {
		at := roundUp(t.timeOf(i, own))
		if opened, _, err := t.choose(at); opened == i && err == nil {
			return at, t.err
		}
	}
	return time.Time{}, t.err
}
