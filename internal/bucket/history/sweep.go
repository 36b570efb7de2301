package history

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"klogfs/internal/bucket/blocks"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// Swept counts what a sweep has deleted. Objects and Bytes are without the states.
type Swept struct {
	States, Objects int
	Bytes           int64
}

// Sweep deletes the states that have expired, and then the objects that no other state needs. If the newest state has a
// longer history, that applies.
//
// The cutoff is the state that was the newest when the history began, less some grace for slow readers. No later state needs an
// object below the cutoff's floor unless the cutoff does, so only the cutoff must be read. Because that one state decides so
// much, it is first compared with its neighbors and the newest state. If they disagree, nothing is deleted.
//
// A sweep keeps no notes. It may be killed at any time, and may run beside writers and other sweeps.
func Sweep(ctx context.Context, store objects.Store, codec format.Codec, reader *blocks.Reader, history time.Duration) (Swept, error) {
	s := &sweep{store: store, codec: codec, seed: maphash.MakeSeed(), needed: map[uint64]struct{}{}}
	err := s.findCutoff(ctx, history)
	if err != nil || s.cutoff.number == 0 {
		return Swept{}, err
	}
	if err := s.mark(ctx, reader); err != nil {
		return Swept{}, err
	}
	err = s.deleteStates(ctx)
	if err == nil {
		err = s.deleteObjects(ctx)
	}
	return s.swept, err
}

type sweep struct {
	store  objects.Store
	codec  format.Codec
	newest *format.State
	cutoff listed
	// expired has the numbers of the states below the cutoff, newest first.
	expired []int64
	// floor and needed say which objects stay. needed has hashes of keys: a collision only keeps an object until the next sweep.
	floor  int64
	seed   maphash.Seed
	needed map[uint64]struct{}
	swept  Swept
}

func (s *sweep) refuse(reason string, args ...any) error {
	return fmt.Errorf("%s: %w: %s, so nothing is deleted: see klogfs check --quick", s.store.Name(), format.ErrDamaged, fmt.Sprintf(reason, args...))
}

// findCutoff lists the states. It leaves the cutoff zero if none is old enough.
func (s *sweep) findCutoff(ctx context.Context, history time.Duration) error {
	var horizon time.Time
	var above listed
	var gap error
	for l, err := range states(s.store.List(ctx, format.StatePrefix, fullPage)) {
		if err == nil && s.newest == nil {
			s.newest, err = l.read(ctx, s.store, s.codec)
		}
		if err != nil {
			return err
		}
		if horizon.IsZero() {
			history = max(history, s.newest.History)
			now := slices.MinFunc([]time.Time{s.store.Now(), time.Now()}, time.Time.Compare) // either clock may have jumped
			horizon = now.Add(-history).Add(-min(history/7, 24*time.Hour))
		}
		// A writer that has lost can leave a state with an expired number. That is younger than the cutoff, and no gap.
		matters := s.cutoff.number == 0 || above.number == s.cutoff.number && !l.stored.After(above.stored)
		if matters && above.number > l.number+1 {
			gap = s.refuse("the states between %s and %s are missing", format.StateKey(above.number), format.StateKey(l.number))
		}
		above = l
		if s.cutoff.number != 0 {
			s.expired = append(s.expired, l.number)
		} else if l.stored.Before(horizon) {
			s.cutoff = l
		}
	}
	if s.cutoff.number == 0 {
		return nil
	}
	return gap
}

// mark finds the objects that must stay.
func (s *sweep) mark(ctx context.Context, reader *blocks.Reader) error {
	key := format.StateKey(s.cutoff.number)
	original, err := first(states(s.store.Versions(ctx, key)))
	if err != nil {
		return err
	}
	if original.hidden {
		return s.refuse("the state %s was deleted or overwritten", key)
	}
	witnesses, err := s.readWitnesses(ctx)
	if err != nil {
		return err
	}
	s.floor = witnesses[0].Floor
	w := newWalker(reader)
	for i, state := range witnesses {
		if state.Backup != s.newest.Backup {
			return s.refuse("the states %s and %s are of different backups", format.StateKey(state.Number), format.StateKey(s.newest.Number))
		}
		unknown := ""
		err := w.walk(ctx, state, func(b *format.Block, _ int64, _ bool) {
			if i == 0 {
				s.needed[maphash.String(s.seed, b.Object)] = struct{}{}
			} else if s.isUnneeded(b.Object) {
				unknown = b.Object
			}
		})
		if err != nil {
			return fmt.Errorf("%s: state %s: %w", s.store.Name(), format.StateKey(state.Number), err)
		}
		if unknown != "" {
			return s.refuse("the state %s gives up the object %s, which %s needs", key, unknown, format.StateKey(state.Number))
		}
		s.floor = min(s.floor, state.Floor)
	}
	return nil
}

// readWitnesses returns the cutoff, the state after it, and the newest one.
func (s *sweep) readWitnesses(ctx context.Context) ([]*format.State, error) {
	var witnesses []*format.State
	for number := s.cutoff.number; number <= s.cutoff.number+1 && number < s.newest.Number; number++ {
		state, err := Read(ctx, s.store, s.codec, number)
		if err != nil {
			return nil, err
		}
		witnesses = append(witnesses, state)
	}
	return append(witnesses, s.newest), nil
}

func (s *sweep) isUnneeded(key string) bool {
	number, isData := format.ParseDataKey(key)
	_, needed := s.needed[maphash.String(s.seed, key)]
	return isData && number < s.floor && !needed
}

// deleteStates begins with the oldest. The state before the cutoff goes alone, so that a request that fails halfway leaves no gap there.
func (s *sweep) deleteStates(ctx context.Context) error {
	if len(s.expired) == 0 {
		return nil
	}
	older := s.expired[1:]
	slices.Reverse(older)
	batches := slices.Collect(slices.Chunk(older, fullPage))
	for _, batch := range append(batches, s.expired[:1]) {
		keys := make([]string, len(batch))
		for i, number := range batch {
			keys[i] = format.StateKey(number)
		}
		if err := s.store.Delete(ctx, keys); err != nil {
			return err
		}
		s.swept.States += len(keys)
	}
	return nil
}

func (s *sweep) deleteObjects(ctx context.Context) error {
	var keys []string
	var bytes int64
	flush := func() error {
		if err := s.store.Delete(ctx, keys); err != nil {
			return err
		}
		s.swept.Objects += len(keys)
		s.swept.Bytes += bytes
		keys = nil
		bytes = 0
		return nil
	}
	for info, err := range s.store.List(ctx, format.DataPrefix, fullPage) {
		if err == nil && len(keys) == fullPage {
			err = flush()
		}
		if err != nil {
			return err
		}
		if number, isData := format.ParseDataKey(info.Key); isData && number >= s.floor {
			break
		}
		if s.isUnneeded(info.Key) {
			keys = append(keys, info.Key)
			bytes += info.Size
		}
	}
	return flush()
}
