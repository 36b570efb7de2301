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
	disagree   = "the service's times and the states' own disagree, as in a copy, or after an outage or a wrong clock"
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
		return nil, t.tooEarly(at, len(t.seen), "")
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

// choose returns the index of the state at a time, or the number of states if there is none.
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
	if t.isAhead(i) || t.isAhead(i-1) {
		doubt = doubtClock
	}
	state := t.state(i)
	next := t.state(i - 1)
	isNextLater := next != nil && next.Time.After(at) && doubt == "" && !t.isLate(i, 0) && !t.isLate(i-1, 0)
	if i == 0 || isNextLater && state != nil || t.isNamed(i, at) {
		return i, doubt, nil
	}
	j, disorder := t.byOwnTime(at, i)
	own := t.state(j)
	if j == i || own == nil {
		return i, cmp.Or(doubt, disorder), nil
	}
	isNamed := t.isNamed(j, at)
	isCopy := t.isLate(j, 0) || t.isLate(j-1, 0) || t.precedesLayers(j, own)
	// A state's own time is before its upload, but opens it. A forger would have to guess the millisecond, and be that quick.
	isPrompt := own.Time.Before(at) && t.seen[j].stored.Sub(at) < time.Minute
	switch {
	case state != nil && own.Time.Before(t.timeOf(i, true)): // it is forged, or its clock was behind
		return i, doubtLate, nil
	case !t.hasVersions() && isCopy:
		return j, cmp.Or(disorder, doubtOwn), nil
	case !t.hasVersions() && (isNamed || state == nil), isNamed && !isCopy && isPrompt:
		return j, disorder, nil
	case isCopy, isNamed:
		return i, doubtLate, nil
	}
	return i, cmp.Or(doubt, disorder), nil
}

// isNamed reports whether a time is exactly a state's own, as messages show it.
func (t *Timeline) isNamed(i int, at time.Time) bool {
	state := t.state(i)
	return state != nil && at.Equal(roundUp(state.Time))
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
		case t.isNamed(i, at), at.Equal(roundUp(t.seen[i].stored)):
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
	problems, _, err := verifyObjects(t.ctx, t.store, reader, state)
	if err := errors.Join(err, reader.Close()); err != nil {
		return err
	}
	if !slices.ContainsFunc(problems, func(p Problem) bool { return p.Lost }) {
		return nil
	}
	return t.tooEarly(at, i, "it has expired, and some of its objects are gone; ")
}

// tooEarly returns the error for a time without a state, with the range of those before the index end.
func (t *Timeline) tooEarly(at time.Time, end int, cause string) error {
	for !t.seen[0].hidden && !t.current[format.StateKey(t.seen[end-1].number)] && end > 1 {
		end--
	}
	newest, state := t.readable(0, end)
	if state == nil {
		return cmp.Or(t.err, t.unreadable[0])
	}
	own, doubt := t.compareTimes(newest, state)
	oldest := t.timeOf(end-1, own)
	if !oldest.After(at) && cause == "" {
		cause = "its upload wasn't finished then, or the mirror's clock was ahead; "
	}
	err := fmt.Errorf("%s %w as of %s: %sits states are from %s to %s",
		t.store.Name(), ErrTooEarly, show(at), cause, show(oldest), show(t.timeOf(newest, own)))
	if doubt != "" {
		err = fmt.Errorf("%w; %s", err, doubt)
	}
	return errors.Join(err, t.unreadable[end-1], t.err)
}

// roundUp returns a time that finds a state, although --as-of takes only milliseconds.
func roundUp(t time.Time) time.Time { return t.Add(time.Millisecond - 1).Truncate(time.Millisecond) }

func show(t time.Time) string { return roundUp(t).Local().Format(time.RFC3339Nano) }
