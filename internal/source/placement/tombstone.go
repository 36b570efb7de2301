package placement

import "fmt"

// checkTombstone returns ErrMissesKey unless the topic's newest keys are where the default partitioner puts them.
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
	case found.misplaced > 0:
		r.refusal = fmt.Errorf("%w: %s", ErrMissesKey, found.explain(&r.opts))
	case err != nil && found.keys == 0: // the next write tries again
		return fmt.Errorf("%w: can't read the newest records of %s to check the partitioner: %s; try again, or %s %s",
			ErrMissesKey, r.opts.Topic, err.Error(), r.opts.Advice.Partitioner, r.opts.Partitioner)
	case found.keys > 0:
		r.checkOldest(partitions)
	}
	r.tombstoneChecked.Store(true)
	return r.refusal
}

// judgeAgain doesn't go by what a mount remembers, which may be from before another client wrote the keys.
func (r *Router) judgeAgain(partitions int) (verdict, error) {
	if r.found.misplaced > 0 {
		return r.found, nil
	}
	records, err := r.opts.Recent(r.begun)
	return judge(records, r.opts.Partitioner, partitions), err
}

// checkOldest warns if another family of clients wrote the oldest keys. The newest ones may be klogfs's own, from an earlier run.
func (r *Router) checkOldest(partitions int) {
	const enough = 8
	old := judge(r.opts.Oldest(), r.opts.Partitioner, partitions)
	if old.misplaced < enough || old.fitting == nil {
		return
	}
	other := families[old.fitting[0]]
	r.opts.Warn("a tombstone may miss an old key", fmt.Sprintf("the newest keys of %s are where %s puts them, "+
		"but the oldest fit %s, the default of %s; "+
		"klogfs cat --latest names the keys that stay; to erase those too, %s %[3]s",
		r.opts.Topic, r.opts.Partitioner, other.name, other.clients, r.opts.Advice.Partitioner))
}
