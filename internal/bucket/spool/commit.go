package spool

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
	"klogfs/internal/bucket/objects"
)

// Commit makes a snapshot the newest state, after those that were taken before it. It tries until ctx ends, and may then be
// called again. ErrOtherWriter and format.ErrDamaged end the spool.
func (s *Spool) Commit(ctx context.Context, snap *Snapshot) error {
	ctx, stop := s.whileAlive(ctx)
	defer stop()
	s.committing.Lock()
	defer s.committing.Unlock()
	err := s.commit(ctx, snap)
	if errors.Is(err, ErrOtherWriter) || errors.Is(err, format.ErrDamaged) {
		s.end(err)
	}
	return err
}

func (s *Spool) commit(ctx context.Context, snap *Snapshot) error {
	if snap == nil || !snap.committed.IsZero() {
		return nil
	}
	if err := s.commit(ctx, snap.before); err != nil {
		return err
	}
	snap.before = nil
	if snap.object == nil {
		if err := s.prepare(ctx, snap); err != nil {
			return err
		}
	}
	if err := s.createState(ctx, snap); err != nil {
		return err
	}
	var requests errgroup.Group
	requests.Go(func() error { return s.markBegun(ctx, &snap.state) })
	if err := errors.Join(s.checkNewest(ctx, &snap.state), requests.Wait()); err != nil {
		return err
	}
	if !s.opts.Service.SingleWriter {
		snap.object = nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	snap.committed = time.Now()
	s.last = snap
	if s.taken == snap {
		s.taken = nil
	}
	return nil
}

// prepare uploads all that a state names, and seals the state.
func (s *Spool) prepare(ctx context.Context, snap *Snapshot) error {
	if snap.needs != nil {
		if err := s.awaitUpload(ctx, snap.needs); err != nil {
			return s.whyEnded(ctx, s.Status().Err)
		}
	}
	p := s.newPacker(ctx, snap.state.Number)
	next := make([]shard, len(snap.shards))
	var err error
	for i := 0; i < len(next) && err == nil; i++ {
		next[i], err = snap.shards[i].write(p, snap.state.Time)
	}
	p.flush()
	if err := errors.Join(err, p.wait()); err != nil {
		return err
	}
	state := snap.state
	state.Files = snap.root.listing()
	for i, v := range snap.shards {
		state.Shards = append(state.Shards, format.Shard{Dirs: v.members, Layers: next[i].layers, Changed: next[i].changed})
	}
	object, err := s.opts.Codec.SealState(&state)
	if err != nil {
		return err
	}
	for i, v := range snap.shards {
		v.layers = next[i].layers
		v.changed = next[i].changed
		v.base = next[i].base
		v.commits = next[i].commits
	}
	snap.state = state
	snap.object = object
	snap.shards = nil
	snap.root = nil
	return nil
}

// write adds a layer to the packer if the shard has changed. It returns the shard with that layer, and without dirs.
func (v *shardVersion) write(p *packer, now time.Time) (shard, error) {
	next := shard{layers: v.layers, changed: v.changed, base: v.base, commits: v.commits}
	if v.files == nil {
		return next, nil
	}
	files := v.files.listing()
	next.changed = now
	next.commits++
	if len(v.layers) > 0 {
		text := format.AppendLayer(nil, v.base, files)
		// Each commit repeats the changes since the base. That is right until it has cost as much as a new base.
		if int64(len(text))*max(next.commits, 4)/2 < v.layers[0].Plain {
			block, err := p.addText(text)
			next.layers = []format.Block{v.layers[0], block}
			return next, err
		}
	}
	block, err := p.addText(format.AppendLayer(nil, nil, files))
	return shard{layers: []format.Block{block}, changed: now, base: files}, err
}

func always(error) bool { return true }

// createState takes the number of a state. With conditional writes, only one writer can. Without them, the last request wins,
// so a single writer reads each state back: at once, and again before the next one.
func (s *Spool) createState(ctx context.Context, snap *Snapshot) error {
	if s.last != nil && s.last.object != nil {
		if err := s.readBack(ctx, s.last, unlessMissing); err != nil && unlessMissing(err) { // checkNewest explains a missing state
			return err
		}
	}
	err := s.create(ctx, format.StateKey(snap.state.Number), snap.object)
	switch {
	case errors.Is(err, objects.ErrExists): // the answer to an earlier attempt may have been lost
		err = s.readBack(ctx, snap, unlessMissing)
		if errors.Is(err, objects.ErrNotFound) {
			return s.otherWriter()
		}
	case err == nil && s.opts.Service.SingleWriter:
		return s.readBack(ctx, snap, always)
	}
	return err
}

func unlessMissing(err error) bool { return !errors.Is(err, objects.ErrNotFound) }

// readBack returns ErrOtherWriter if the bucket has another state with the number of a snapshot.
func (s *Spool) readBack(ctx context.Context, snap *Snapshot, isTemporary func(error) bool) error {
	var found []byte
	err := s.repeat(ctx, isTemporary, func() (err error) {
		found, err = s.opts.Store.Read(ctx, format.StateKey(snap.state.Number), "", 0, objects.Whole)
		return err
	})
	if err == nil && !bytes.Equal(found, snap.object) {
		return s.otherWriter()
	}
	return err
}

// markBegun creates format.BegunKey after the first state. The second one does that too, in case its writer was killed in between.
func (s *Spool) markBegun(ctx context.Context, state *format.State) error {
	if state.Number > 2 {
		return nil
	}
	if err := s.create(ctx, format.BegunKey, nil); !errors.Is(err, objects.ErrExists) {
		return err
	}
	return nil
}

func (s *Spool) otherWriter() error { return fmt.Errorf("%s: %w", s.opts.Store.Name(), ErrOtherWriter) }

// checkNewest returns an error unless a state that was just created continues the backup. Its number may have been free
// only because it has expired, or because somebody has deleted the backup.
func (s *Spool) checkNewest(ctx context.Context, state *format.State) error {
	var newest []int64
	err := s.repeat(ctx, always, func() (err error) {
		newest, err = s.newestNumbers(ctx)
		if err == nil && (len(newest) == 0 || newest[0] < state.Number) {
			err = fmt.Errorf("%s doesn't list the object %s that it has just stored", s.opts.Store.Name(), format.StateKey(state.Number))
		}
		return err
	})
	const leastSafeHistory = time.Minute // with less, a sweep may just have deleted the state before
	switch {
	case err != nil:
		return err
	case newest[0] > state.Number:
		return s.otherWriter()
	case state.Number == 1, slices.Contains(newest, state.Number-1), state.History < leastSafeHistory:
		return nil
	}
	err = fmt.Errorf("%s: %w: states were deleted while the mirror ran: klogfs check tells whether the newest one is intact", s.opts.Store.Name(), format.ErrDamaged)
	if len(newest) > 1 {
		err = errors.Join(err, s.withdrawIfForeign(ctx, state, newest[1]))
	}
	return err
}

// withdrawIfForeign deletes a state that hides another backup. Any other state stays: it may be the only one that names the records.
func (s *Spool) withdrawIfForeign(ctx context.Context, state *format.State, below int64) error {
	other, err := history.Read(ctx, s.opts.Store, s.opts.Codec, below)
	if err != nil || other.Backup == state.Backup {
		return err
	}
	return s.opts.Store.Delete(ctx, []string{format.StateKey(state.Number)})
}

// newestNumbers returns the numbers of the newest two states.
func (s *Spool) newestNumbers(ctx context.Context) (numbers []int64, _ error) {
	const page = 8 // there may be other objects
	for info, err := range s.opts.Store.List(ctx, format.StatePrefix, page) {
		if err != nil {
			return nil, err
		}
		if number, ok := format.ParseStateKey(info.Key); ok {
			numbers = append(numbers, number)
		}
		if len(numbers) == 2 {
			break
		}
	}
	return numbers, nil
}
