package spool

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	// largestBatch is the size from which on a batch is uploaded without waiting for a commit.
	largestBatch = 32 << 20
	// longestBacklog is how long a batch may wait before Reserve waits, too. A commit needs all batches before it.
	longestBacklog = 3 * time.Second
)

// room has the temporary files.
type room struct {
	// open gets the writes, and may be nil. sealed has the batches that aren't uploaded yet, oldest first.
	open   *batch
	sealed []*batch
	// used is their size, and reserved what Reserve has promised.
	limit, used, reserved int64
	// waiters counts those that wait for room.
	waiters int
	// news is closed and replaced whenever a wait may have ended.
	news chan struct{}
}

// prepareRoom checks the directory, and chooses a limit that it has room for.
func (s *Spool) prepareRoom() error {
	b, err := newBatch(s.opts.Dir)
	if err != nil {
		return fmt.Errorf("create the spool: %w: give another --spool-dir", err)
	}
	s.news = make(chan struct{})
	s.limit = s.opts.Limit
	if free := machine.Free(s.opts.Dir); free < s.limit {
		s.limit = free / 2
		s.opts.Log.Warn("the disk has no room for the whole spool, so it is smaller", slog.String("directory", s.opts.Dir), slog.Int64("bytes", s.limit))
	}
	return b.file.Close()
}

// announce wakes all that wait. The caller must hold mu.
func (r *room) announce() {
	close(r.news)
	r.news = make(chan struct{})
}

// Reserve waits until there is room for some bytes, so that writing them won't wait. Call release when they are written.
// It also waits while the bucket works but is slower than the writers.
func (s *Spool) Reserve(ctx context.Context, bytes int64) (release func(), err error) {
	err = s.await(ctx, func() bool {
		taken := s.used + s.reserved
		isBehind := len(s.sealed) > 0 && time.Since(s.sealed[0].sealed) > longestBacklog && len(s.failures) == 0
		// The rest is for indexes, and for records that are set aside.
		if isBehind || taken > 0 && taken+bytes > s.limit/8*7 {
			return false
		}
		s.reserved += bytes
		return true
	})
	if err != nil {
		return nil, err
	}
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.reserved -= bytes
		s.announce()
	}), nil
}

// await calls take with mu locked, until it has found room.
func (s *Spool) await(ctx context.Context, take func() bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.alive.Err() == nil {
		if take() {
			return nil
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		news := s.news
		isStuck := len(s.sealed) == 0 && s.open != nil
		s.waiters++
		s.mu.Unlock()
		if isStuck {
			s.seal(0)
		}
		select {
		case <-news:
		case <-ctx.Done():
		case <-s.alive.Done():
		}
		s.mu.Lock()
		s.waiters--
	}
	return context.Cause(s.alive)
}

// write waits for room, and stores data in the open batch. It then calls attach, with mu locked.
func (s *Spool) write(data []byte, isUrgent bool, attach func(*batch, span)) error {
	size := int64(len(data))
	limit := s.limit
	if !isUrgent {
		limit /= 2
	}
	err := s.await(s.waiting, func() bool {
		if s.used > 0 && s.used+size > limit {
			return false
		}
		s.used += size
		return true
	})
	if err != nil {
		return err
	}
	full := min(s.limit/4, largestBatch)
	reached, err := s.store(data, attach)
	if err != nil {
		s.seal(0) // the disk may be full
		return fmt.Errorf("spool in %s: %w", s.opts.Dir, err)
	}
	if reached >= full {
		s.seal(full)
	}
	return nil
}

// store writes data that has room, and returns the size of its batch.
func (s *Spool) store(data []byte, attach func(*batch, span)) (reached int64, err error) {
	s.writing.RLock()
	defer s.writing.RUnlock()
	b, at, err := s.allocate(int64(len(data)))
	if err != nil {
		return 0, err
	}
	_, err = b.file.WriteAt(data, at.position)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		attach(b, at)
	}
	if s.waiters > 0 && len(s.sealed) == 0 { // they have found nothing to seal
		s.announce()
	}
	return b.size, err
}

func (s *Spool) allocate(size int64) (b *batch, at span, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err = context.Cause(s.alive)
	if err == nil && s.open == nil {
		s.open, err = newBatch(s.opts.Dir)
	}
	if err != nil {
		s.used -= size
		s.announce()
		return nil, at, err
	}
	at = span{position: s.open.size, size: size}
	s.open.size += size
	return s.open, at, nil
}

// seal passes the open batch to the uploader, if it has at least some size.
func (s *Spool) seal(least int64) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sealLocked(least)
}

func (s *Spool) sealLocked(least int64) {
	b := s.open
	if b == nil || b.size < least {
		return
	}
	b.runs = slices.DeleteFunc(b.runs, func(r *run) bool { return r.size == 0 || len(r.node.links) == 0 && r.node.handles == 0 })
	b.number = s.next.Number
	b.sealed = time.Now()
	s.sealed = append(s.sealed, b)
	s.open = nil
	s.announce()
}
