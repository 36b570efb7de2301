package spool

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/history"
)

const day = 24 * time.Hour

// lockedUntil returns the end of the lock of an object that is stored at a time, or zero if the bucket has no locks. An object
// must stay locked for the history after the last state that needs it. The rest makes renewals rare.
func (s *Spool) lockedUntil(stored time.Time) time.Time {
	if !s.locks {
		return time.Time{}
	}
	stored = slices.MinFunc([]time.Time{stored, s.opts.Store.Now().Add(history.MaxSkew)}, time.Time.Compare) // no lock can be shortened
	return stored.Add(s.next.History).Add(s.next.History).Add(2 * day)
}

// failedTry is a call of Maintain that has failed.
type failedTry struct {
	at  time.Time
	err error
}

// Maintain does what is due about once a day. It deletes the states that have expired, and the objects that only those
// need. It moves files out of objects with deleted bytes, so that these can go, too. It renews the locks. Only one
// goroutine may call it at a time. The next commit records what it has done.
//
// That takes many requests, so after a failure it returns the same error for a while.
func (s *Spool) Maintain(ctx context.Context) error {
	ctx, stop := s.whileAlive(ctx)
	defer stop()
	now := time.Now()
	s.mu.Lock()
	last, next := s.last, s.next
	s.mu.Unlock()
	interval := min(next.History/7, day)
	if last == nil || now.Sub(s.failed.at) < interval/24 {
		return s.failed.err
	}
	var err error
	if s.locks && next.Locked.Before(now.Add(next.History).Add(day)) {
		err = s.renewLocks(ctx, last)
	}
	if now.Sub(next.Swept).Abs() >= interval {
		err = errors.Join(err, s.sweep(ctx, last, now))
	}
	s.failed = failedTry{}
	if err != nil && ctx.Err() == nil {
		s.failed = failedTry{time.Now(), err}
	}
	return err
}

func (s *Spool) renewLocks(ctx context.Context, last *Snapshot) error {
	if err := history.RenewLocks(ctx, s.opts.Store, s.reader, &last.state, s.lockedUntil(time.Now())); err != nil {
		return fmt.Errorf("renew the locks of the objects: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next.Locked = s.lockedUntil(last.since)
	return nil
}

// sweep deletes nothing from a damaged backup, whose earlier states may be the only good ones.
func (s *Spool) sweep(ctx context.Context, last *Snapshot, now time.Time) error {
	wasteful, err := s.findWasteful(ctx, &last.state)
	if err != nil {
		return err
	}
	if err := s.checkOnlyWriter(ctx); err != nil {
		return err
	}
	swept, err := history.Sweep(ctx, s.opts.Store, s.opts.Codec, s.reader, s.next.History)
	if err != nil {
		return fmt.Errorf("delete expired states: %w", err)
	}
	s.opts.Log.Debug("deleted what has expired", slog.Int("states", swept.States), slog.Int("objects", swept.Objects), slog.Int64("bytes", swept.Bytes))
	if err := s.moveOutOf(ctx, wasteful); err != nil {
		return fmt.Errorf("move records out of objects with deleted ones: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next.Swept = now
	return nil
}

// checkOnlyWriter returns ErrOtherWriter if there is a state of another writer, who may have chosen a longer history.
func (s *Spool) checkOnlyWriter(ctx context.Context) error {
	newest, err := history.NewestNumber(ctx, s.opts.Store)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && newest >= s.next.Number {
		err = s.otherWriter()
	}
	return err
}

// findWasteful returns the objects that files should leave: those that are half unused, and those with any unused
// bytes that are older than the history. So the records that a mirror deletes leave the bucket in a bounded time.
func (s *Spool) findWasteful(ctx context.Context, state *format.State) (map[string]bool, error) {
	const page = 1000
	usage, err := history.UsageOf(ctx, s.reader, state)
	if err != nil {
		return nil, err
	}
	wasteful := map[string]bool{}
	found := 0
	for info, err := range s.opts.Store.List(ctx, format.DataPrefix, page) {
		if err != nil {
			return nil, err
		}
		use := usage[info.Key]
		if use == nil || info.Size < use.End {
			continue
		}
		found++
		isOld := s.opts.Store.Now().Sub(info.Stored) > s.next.History
		hasUnused := use.Partly || use.Bytes < info.Size
		if use.Files && (use.Bytes <= info.Size/2 || isOld && hasUnused) {
			wasteful[info.Key] = true
		}
	}
	if found < len(usage) {
		return nil, fmt.Errorf("%s: %w: %d of its objects are missing or too short: klogfs check --quick names them", s.opts.Store.Name(), format.ErrDamaged, len(usage)-found)
	}
	return wasteful, nil
}

// moveOutOf moves the pieces that files have in some objects. It also gives files with many pieces a single table.
func (s *Spool) moveOutOf(ctx context.Context, objects map[string]bool) error {
	var nodes []*node
	s.mu.Lock()
	s.root.walk("", func(_ string, n *node) {
		if len(n.pieces) > 0 {
			nodes = append(nodes, n)
		}
	})
	s.mu.Unlock()
	isIn := func(p format.Piece) bool { return objects[p.Block.Object] }
	return s.rewriteAll(ctx, nodes, func(n *node, pieces []format.Piece) (*rewrite, error) {
		isLong := len(pieces) > mergeCount && s.isQuiet(n)
		if len(objects) == 0 && !isLong {
			return nil, nil
		}
		flat, err := s.reader.Flatten(ctx, pieces)
		if err != nil || !isLong && !slices.ContainsFunc(pieces, isIn) && !slices.ContainsFunc(flat, isIn) {
			return nil, err
		}
		r := &rewrite{node: n, old: pieces, fold: true}
		for i, p := range flat {
			if i == 0 || isIn(p) != isIn(flat[i-1]) {
				r.stretches = append(r.stretches, stretch{move: isIn(p)})
			}
			last := &r.stretches[len(r.stretches)-1]
			last.pieces = append(last.pieces, p)
		}
		return r, nil
	})
}

// isQuiet reports whether a file has probably stopped growing.
func (s *Spool) isQuiet(n *node) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(n.modified) > time.Hour
}
