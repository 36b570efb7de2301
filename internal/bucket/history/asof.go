package history

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
)

// The reasons to doubt that a state is that of a time. They are no errors, or a forged state would block a restore.
const (
	disagree   = "the service's times and the states' own disagree, as in a copy, during an upload, or with a wrong clock"
	doubtOwn   = disagree + ": going by the states' own, as --trust-state-times does"
	doubtLate  = disagree + ": if nobody has forged states, --trust-state-times goes by their own"
	doubtClock = "the mirror's clock was wrong, so the states' own times can mislead"
	doubtGap   = "the next states were deleted, or later ones are forged: the backup may have had more at that time"
	doubtNext  = "the next state can't be read: the backup may have had more at that time"
)

// AsOf returns the newest finished state at a time. It warns if that may be another one.
//
// A state counts if the service has stored its original by then. So nothing that was written, overwritten or deleted later has
// an effect, if the bucket keeps versions. In a copy of a backup, the service's times are those of the copying. So in a bucket
// without versions, which can withstand nobody anyway, the states' own times count if the service's don't fit them.
func (t *Timeline) AsOf(at time.Time, log *slog.Logger) (*format.State, error) {
	i, doubt, err := t.choose(at)
	state := t.state(i)
	if err := cmp.Or(t.err, err, t.unreadable[i]); err != nil {
		return nil, err
	}
	if state == nil {
		return nil, t.tooEarly(at, len(t.seen), "", doubt)
	}
	if err := t.checkNotExpired(at, i, state); err != nil {
		return nil, err
	}
	log = log.With(slog.String("opened", show(state.Time)), slog.String("state", format.StateKey(state.Number)))
	if doubt != "" {
		log.Warn(doubt, slog.String("stored", show(t.seen[i].stored)))
	}
	switch {
	case t.isNamed(i, at):
	case t.isBeforeGap(i):
		log.Warn(doubtGap)
	case t.unreadable[i-1] != nil:
		log.Warn(doubtNext, slog.Any("cause", t.unreadable[i-1]))
	}
	return state, nil
}

// choose returns the index of the state at a time, or the number of states if no state fits.
func (t *Timeline) choose(at time.Time) (_ int, doubt string, _ error) {
	if t.trusts {
		t.has(math.MaxInt)
		i, doubt := t.byOwnTime(at, len(t.seen))
		return i, doubt, nil
	}
	i, err := t.byStoredTime(at)
	if err != nil {
		return i, "", err
	}
	if t.lead(i) > tolerance || t.lead(i-1) > tolerance {
		doubt = doubtClock
	}
	isNextLater := t.timesAgree(i) && t.timesAgree(i-1) && t.timeOf(i-1, true).After(at)
	if i == 0 || isNextLater || t.isNamed(i, at) {
		return i, doubt, nil
	}
	// A later state may have been taken by the time, but stored after it. An upload, a quick copy and a forgery look alike.
	later, disorder := t.byOwnTime(at, i)
	switch {
	case later == i || t.state(later) == nil:
		return i, cmp.Or(doubt, disorder), nil
	case t.hasVersions(), t.has(i) && t.timeOf(later, true).Before(t.timeOf(i, true)): // times never go back in a copy
		return i, doubtLate, nil
	case t.timesAgree(later), t.isNamed(later, at):
		return later, disorder, nil
	}
	return later, cmp.Or(disorder, doubtOwn), nil
}

// isNamed reports whether a time is exactly a state's own, as messages show it.
func (t *Timeline) isNamed(i int, at time.Time) bool {
	state := t.state(i)
	return state != nil && at.Equal(RoundUp(state.Time))
}

// byStoredTime returns the first finished state that counts at a time. It passes damaged ones only for the exact time of another.
func (t *Timeline) byStoredTime(at time.Time) (i int, damage error) {
	for ; t.has(i); i++ {
		if t.seen[i].stored.After(at) {
			continue
		}
		switch state := t.state(i); {
		case errors.Is(t.unreadable[i], format.ErrDamaged):
			damage = fmt.Errorf("%w: it was stored at %s, so choose a time before that", t.unreadable[i], show(t.seen[i].stored))
		case state == nil:
			return i, t.unreadable[i]
		case state.Unfinished, t.timeOf(i, false).After(at):
		case t.isNamed(i, at), at.Equal(RoundUp(t.seen[i].stored)):
			return i, nil
		default:
			return i, damage
		}
	}
	return i, damage
}

// byOwnTime returns the first finished state that was taken by a time, or else end. A time from a wrong clock misleads
// the bisection, so it also samples the later states.
func (t *Timeline) byOwnTime(at time.Time, end int) (_ int, doubt string) {
	i := t.bisect(0, end, func(_ int, s *format.State) bool { return !s.Time.After(at) }, 0, end-1)
	older := t.state(i + 1)
	for step := 0; step <= i; step = max(2*step, 1) {
		state := t.state(i - step)
		if state == nil {
			continue
		}
		if step > 0 && !state.Time.After(at) && !state.Unfinished {
			i, _ = t.byOwnTime(at, i-step)
			return i, doubtClock
		}
		// After a time in the future, earlier releases have added a nanosecond for each state.
		isStuck := older != nil && state.Time.Sub(older.Time) <= time.Duration(state.Number-older.Number)
		if isStuck || state.Time.Sub(t.store.Now()) > MaxSkew {
			doubt = doubtClock
		}
		older = state
	}
	if state := t.state(i); state != nil && state.Unfinished { // then all earlier ones are
		return end, doubt
	}
	return i, doubt
}

// wasSwept reports whether only the version of an expired state is left. The last state of a mirror never expires.
func (t *Timeline) wasSwept(i int, state *format.State) bool {
	isDeleted := !t.current[format.StateKey(state.Number)]
	return isDeleted && i > 0 && !t.isBeforeGap(i) && t.store.Now().Sub(t.seen[i-1].stored) >= state.History
}

// checkNotExpired refuses a state that was swept, if the bucket has removed some of its objects. Their versions don't all go at once.
func (t *Timeline) checkNotExpired(at time.Time, i int, state *format.State) error {
	if !t.wasSwept(i, state) {
		return nil
	}
	reader := blocks.NewReader(t.store, t.codec, blocks.Options{})
	problems, err := verifyObjects(t.ctx, t.store, reader, state)
	if err := errors.Join(err, reader.Close()); err != nil {
		return err
	}
	if !slices.ContainsFunc(problems, func(p Problem) bool { return p.Lost }) {
		return nil
	}
	return t.tooEarly(at, i, "it has expired, and some of its objects are gone; ", "")
}

// tooEarly returns the error for a time without a state, with the range of those before the index end.
func (t *Timeline) tooEarly(at time.Time, end int, cause, doubt string) error {
	for !t.seen[0].hidden && !t.current[format.StateKey(t.seen[end-1].number)] && end > 1 {
		end--
	}
	newest, state := t.readable(0, end)
	if state == nil {
		return cmp.Or(t.err, t.unreadable[0])
	}
	own, general := t.compareTimes(newest, state)
	doubt = cmp.Or(doubt, general)
	oldest := t.timeOf(end-1, own)
	latest := t.timeOf(newest, own)
	if latest.Before(oldest) { // a copy has any order
		oldest, latest = latest, oldest
	}
	if !oldest.After(at) && cause == "" {
		cause = "its upload wasn't finished then, or the mirror's clock was ahead; "
	}
	err := fmt.Errorf("%s %w as of %s: %sits states are from %s to %s",
		t.store.Name(), ErrTooEarly, show(at), cause, show(oldest), show(latest))
	if doubt != "" {
		err = fmt.Errorf("%w; %s", err, doubt)
	}
	return errors.Join(err, t.unreadable[end-1], t.err)
}

// RoundUp returns a time that finds a state, although --as-of takes only milliseconds.
func RoundUp(t time.Time) time.Time { return t.Add(time.Millisecond - 1).Truncate(time.Millisecond) }

func show(t time.Time) string { return RoundUp(t).Local().Format(time.RFC3339Nano) }
