package history

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"math"
	"slices"
	"time"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// AsOf returns the newest finished state at a time.
//
// A state counts if the service has stored its original by then. So nothing that was written, overwritten or deleted later has
// an effect, if the bucket keeps versions. In a copy of a backup, the service's times are those of the copying. So in a bucket
// without versions, which can withstand nobody anyway, the states' own times count if the service's don't fit them.
func AsOf(ctx context.Context, store objects.Store, codec format.Codec, at time.Time, log *slog.Logger) (*format.State, error) {
	next, stop := iter.Pull2(states(withoutBackdated(store.Versions(ctx, format.StatePrefix))))
	defer stop()
	s := &search{store: store, codec: codec, at: at, next: next}
	i, state, err := s.byStoredTime(ctx)
	if err != nil {
		return nil, err
	}
	if len(s.seen) == 0 {
		return nil, whyNoBackup(ctx, store)
	}
	isCopy, err := s.isCopy(i, state)
	if err == nil && isCopy {
		state, err = s.byOwnTime(ctx)
	}
	if err == nil && state == nil {
		err = s.tooEarly("")
	}
	if err == nil && !isCopy {
		err = s.checkNotExpired(ctx, i, state)
	}
	if err != nil {
		return nil, err
	}
	if s.isBeforeGap(state) { // no error, or a forged state with a high number would block a restore
		log.Warn("the next states were deleted, or later ones are forged: the backup may have had more at that time", slog.String("opened", show(state.Time)))
	}
	return state, nil
}

// withoutBackdated leaves out the versions whose time proves nothing. A mirror stores each state with one request.
func withoutBackdated(listing iter.Seq2[objects.Info, error]) iter.Seq2[objects.Info, error] {
	return func(yield func(objects.Info, error) bool) {
		for info, err := range listing {
			mayBeBackdated := info.InParts && listed{version: info.Version}.hasVersions()
			if !mayBeBackdated && !yield(info, err) {
				return
			}
		}
	}
}

// isBeforeGap reports whether later states exist, but not the next one.
func (s *search) isBeforeGap(state *format.State) bool {
	i := slices.IndexFunc(s.seen, func(l listed) bool { return l.number == state.Number })
	return i > 0 && s.seen[i-1].number != state.Number+1
}

// search looks for the state at a time. It lists only as far as it must.
type search struct {
	store objects.Store
	codec format.Codec
	at    time.Time
	next  func() (listed, error, bool)
	// seen has the states that were listed, newest first.
	seen []listed
}

// has reports whether there is a state with an index in seen, and lists more if needed.
func (s *search) has(i int) (bool, error) {
	for i >= len(s.seen) {
		l, err, ok := s.next()
		if err != nil || !ok {
			return false, err
		}
		s.seen = append(s.seen, l)
	}
	return true, nil
}

// fits reports whether a state is a backup that was taken by the time.
func (s *search) fits(state *format.State) bool { return !state.Unfinished && !state.Time.After(s.at) }

// byStoredTime returns the first state that was stored by the time and fits, with its index. It returns nil if no state fits.
func (s *search) byStoredTime(ctx context.Context) (int, *format.State, error) {
	for i := 0; ; i++ {
		if found, err := s.has(i); !found {
			return 0, nil, err
		}
		l := s.seen[i]
		if l.stored.After(s.at) {
			continue
		}
		state, err := l.read(ctx, s.store, s.codec)
		if errors.Is(err, format.ErrDamaged) {
			return 0, nil, fmt.Errorf("%w: it was stored at %s, so choose a time before that", err, show(l.stored))
		}
		if err != nil || s.fits(state) {
			return i, state, err
		}
	}
}

// isCopy reports whether the service's times are of no use. A writer takes a state after it has stored the one before.
func (s *search) isCopy(i int, state *format.State) (bool, error) {
	if slices.ContainsFunc(s.seen, listed.hasVersions) {
		return false, nil
	}
	if state == nil {
		return true, nil
	}
	found, err := s.has(i + 1)
	return !found || s.seen[i+1].stored.After(state.Time), err
}

// byOwnTime bisects the states, whose times grow with their numbers.
func (s *search) byOwnTime(ctx context.Context) (*format.State, error) {
	if _, err := s.has(math.MaxInt); err != nil {
		return nil, err
	}
	low, high := 0, len(s.seen)
	for low < high {
		middle := (low + high) / 2
		state, err := s.seen[middle].read(ctx, s.store, s.codec)
		if err != nil {
			return nil, err
		}
		if state.Time.After(s.at) {
			low = middle + 1
		} else {
			high = middle
		}
	}
	for _, l := range s.seen[low:] {
		state, err := l.read(ctx, s.store, s.codec)
		if err != nil || s.fits(state) {
			return state, err
		}
	}
	for _, i := range []int{0, len(s.seen) - 1} { // the message needs their own times
		state, err := s.seen[i].read(ctx, s.store, s.codec)
		if err != nil {
			return nil, err
		}
		s.seen[i].stored = state.Time
	}
	return nil, s.tooEarly("")
}

// checkNotExpired refuses a state that was swept, if the bucket has removed some of its objects. Their versions don't all
// go at once. The last state of a mirror can always be opened, because it may be all that is left.
func (s *search) checkNotExpired(ctx context.Context, i int, state *format.State) error {
	wasReplaced := i > 0 && s.seen[i-1].number == state.Number+1
	if !s.seen[i].hidden || !wasReplaced || s.store.Now().Sub(s.seen[i-1].stored) < state.History {
		return nil
	}
	reader := blocks.NewReader(s.store, s.codec, blocks.Options{})
	problems, _, err := verifyObjects(ctx, s.store, reader, state)
	if err := errors.Join(err, reader.Close()); err != nil {
		return err
	}
	if !slices.ContainsFunc(problems, func(p Problem) bool { return p.Lost }) {
		return nil
	}
	s.seen = s.seen[:i]
	return s.tooEarly("it has expired, and some of its objects are gone; ")
}

// tooEarly returns the error for a time without a state, with the range of those that were seen.
func (s *search) tooEarly(cause string) error {
	kept := slices.DeleteFunc(slices.Clone(s.seen), func(l listed) bool { return l.hidden })
	if len(kept) == 0 {
		kept = s.seen
	}
	oldest := kept[len(kept)-1].stored
	if !oldest.After(s.at) && cause == "" {
		cause = "its upload wasn't finished then, or the mirror's clock was ahead; "
	}
	return fmt.Errorf("%s %w as of %s: %sits states are from %s to %s",
		s.store.Name(), ErrTooEarly, show(s.at), cause, show(roundUp(oldest)), show(roundUp(kept[0].stored)))
}

// roundUp returns a time that finds a state, although messages show no fractions.
func roundUp(t time.Time) time.Time { return t.Add(time.Second - 1).Truncate(time.Second) }

func show(t time.Time) string { return t.Local().Format(time.RFC3339) }
