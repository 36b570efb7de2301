package spool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// uploadBatches uploads the sealed batches until Close. It packs the next one while the objects of others are sent.
func (s *Spool) uploadBatches() {
	var before *batch
	for {
		b, runs := s.batchAfter(before)
		if b == nil {
			return
		}
		p := s.newPacker(s.alive, b.number)
		p.remember = true
		sources := make([]source, len(runs))
		for i, r := range runs {
			sources[i] = source{size: r.size, read: r.read}
		}
		pieces, err := p.addFiles(sources)
		p.flush()
		earlier := before
		s.background.Go(func() {
			if err := errors.Join(err, p.wait()); err != nil {
				s.end(fmt.Errorf("upload the spool: %w", err))
			} else if earlier == nil || s.awaitUpload(s.alive, earlier) == nil {
				s.replaceBatch(b, runs, pieces)
			}
		})
		before = b
	}
}

// batchAfter waits for the batch after another one, which may be nil. It returns its runs in the order of their files' names,
// in which readers ask for them. It returns nil when the spool has ended.
func (s *Spool) batchAfter(before *batch) (*batch, []*run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.alive.Err() == nil {
		if i := slices.Index(s.sealed, before) + 1; i < len(s.sealed) {
			return s.sealed[i], sortedByPath(s.sealed[i].runs, func(r *run) *node { return r.node })
		}
		news := s.news
		s.mu.Unlock()
		select {
		case <-news:
		case <-s.alive.Done():
		}
		s.mu.Lock()
	}
	return nil, nil
}

// sortedByPath returns a sorted copy. The caller must hold mu.
func sortedByPath[T comparable](items []T, nodeOf func(T) *node) []T {
	paths := make(map[T]string, len(items))
	for _, item := range items {
		paths[item] = nodeOf(item).path()
	}
	return slices.SortedFunc(slices.Values(items), func(a, b T) int { return strings.Compare(paths[a], paths[b]) })
}

func (s *Spool) awaitUpload(ctx context.Context, b *batch) error {
	select {
	case <-b.uploaded:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// replaceBatch lets the files read the oldest batch from the bucket, and frees its room.
func (s *Spool) replaceBatch(b *batch, runs []*run, pieces [][]format.Piece) {
	s.mu.Lock()
	for i, r := range runs {
		r.pieces = pieces[i]
		r.spans = nil
		if n := r.node; len(n.parts) > 0 && n.parts[0].run == r {
			n.pieces = slices.Concat(n.pieces, format.FirstBytes(r.pieces, n.parts[0].size))
			n.parts = slices.Delete(n.parts, 0, 1)
			s.grown[n] = true
		}
	}
	b.runs = nil
	s.mu.Unlock()
	_ = b.file.Close() // nothing in it is needed any more
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sealed = slices.Delete(s.sealed, 0, 1)
	s.used -= b.size
	close(b.uploaded)
	s.announce()
}

// create stores an object, and tries until ctx ends: somebody may yet repair the network or the credentials. It returns
// objects.ErrExists if the key is taken, perhaps by an earlier attempt.
func (s *Spool) create(ctx context.Context, key string, content []byte) error {
	isTemporary := func(err error) bool { return !errors.Is(err, objects.ErrExists) }
	err := s.repeat(ctx, isTemporary, func() error { return s.opts.Store.Create(ctx, key, content, s.lockedUntil(time.Now())) })
	if err == nil || errors.Is(err, objects.ErrExists) {
		s.uploaded.Add(int64(len(content)))
	}
	return err
}

// repeat makes a request until it has no temporary error, or ctx ends. Status shows the error meanwhile.
func (s *Spool) repeat(ctx context.Context, isTemporary func(error) bool, request func() error) error {
	const firstPause, longestPause = 50 * time.Millisecond, 3 * time.Second
	pause := firstPause
	defer s.setFailure(&pause, nil)
	var last error
	for {
		err := request()
		if err == nil || ctx.Err() == nil && !isTemporary(err) {
			return err
		}
		if ctx.Err() == nil {
			last = err
			s.setFailure(&pause, err)
		}
		if timelimit.Sleep(ctx, pause) != nil || s.alive.Err() != nil {
			return s.whyEnded(ctx, last)
		}
		pause = min(2*pause, longestPause)
	}
}

// whyEnded returns the reason why ctx or the spool has ended, with the last error of a request if there is one.
func (s *Spool) whyEnded(ctx context.Context, last error) error {
	cause := context.Cause(s.alive)
	if cause == nil {
		cause = context.Cause(ctx)
	}
	if last == nil {
		return cause
	}
	return fmt.Errorf("%w: %w", cause, last)
}

// setFailure records the error of a request, which its pause identifies.
func (s *Spool) setFailure(request *time.Duration, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.failures, request)
		return
	}
	s.failures[request] = err
	s.announce() // now the spool may fill
}

// failure returns the reason why the spool has ended, or else an error of a request. The caller must hold mu.
func (s *Spool) failure() (first error) {
	if cause := context.Cause(s.alive); cause != nil && !errors.Is(cause, errClosed) {
		return cause
	}
	for _, err := range s.failures {
		if first == nil || err.Error() < first.Error() { // the same one each time
			first = err
		}
	}
	return first
}

// whileAlive returns a context that also ends with the spool.
func (s *Spool) whileAlive(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(s.alive, func() { cancel(context.Cause(s.alive)) })
	if s.alive.Err() != nil { // AfterFunc doesn't wait for its function
		cancel(context.Cause(s.alive))
	}
	return ctx, func() {
		stop()
		cancel(nil)
	}
}
