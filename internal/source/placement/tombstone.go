package placement

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// checkTombstone judges the first tombstone, and gives the later ones the same answer.
func (r *Router) checkTombstone(partitions int) error {
	if r.tombstoneChecked.Load() {
		return r.refusal
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.tombstoneChecked.Load() {
		return r.refusal
	}
	found, err := r.judgeAgain(partitions)
	switch {
	case errors.Is(err, context.Canceled): // an interrupted write may be repeated
		return err
	case found.isForeign && !r.hasChosenPartitioner() && r.opts.IsCompacted():
		r.refusal = fmt.Errorf("%w: %s", ErrMissesKey, found.explain(&r.opts, "newest"))
	case found.misplaced > 0:
		r.opts.Warn(ErrMissesKey.Error(), found.explain(&r.opts, "newest")+findRest)
	case found.keys > 0:
		r.checkOldest(partitions)
	case err != nil:
		r.opts.Warn(ErrMissesKey.Error(), r.explainUnread(err))
	}
	r.tombstoneChecked.Store(true)
	return r.refusal
}

const findRest = "; klogfs cat --latest names the keys that stay"

// judgeAgain doesn't go by what a mount remembers, which may be from before another client wrote the keys. But the
// writer's own values must not hide what it has found at its first key.
func (r *Router) judgeAgain(partitions int) (verdict, error) {
	if r.found.isForeign {
		return r.found, nil
	}
	since := r.begun
	if r.hasChosenPartitioner() { // nothing is refused then, so no writer has to wait long
		since = time.Time{}
	}
	records, err := r.opts.Recent(since)
	found := judge(records, r.opts.Partitioner, partitions)
	if found.misplaced == 0 && r.found.misplaced > 0 {
		return r.found, err
	}
	return found, err
}

// checkOldest warns if the oldest keys were written before the topic grew, or by another family of clients.
func (r *Router) checkOldest(partitions int) {
	const message = "a tombstone may miss an old key"
	records, err := r.opts.Oldest()
	old := judge(records, r.opts.Partitioner, partitions)
	switch {
	case old.misplaced > 0:
		r.opts.Warn(message, old.explain(&r.opts, "oldest")+findRest)
	case err != nil:
		r.opts.Warn(message, fmt.Sprintf("can't read the oldest records of %s: %v", r.opts.Topic, err)+findRest)
	}
}
