package admission

import (
	"context"
	"errors"
	"fmt"
)

const (
	missesKey = "a tombstone may miss its key"
	findRest  = "; klogfs cat --latest names the keys that stay"
)

// checkTombstone refuses a tombstone for a compacted topic whose keys another partitioner has probably placed, unless the user has
// named one. It warns of other misplaced keys, which needn't include this one. The caller must hold mu.
func (r *Router) checkTombstone(partitions int) error {
	if r.takesTombstones.Load() {
		return nil
	}
	switch found := r.found; {
	case found.favorsOther() && found.chance <= likelyChance && !r.isNamed() && r.w.Config().Compact:
		return refuse("%s: %s", missesKey, r.explain(found, "newest"))
	case found.misplaced > 0:
		r.w.Warn(missesKey, r.explain(found, "newest")+findRest)
	case len(found.keys) > 0:
		if err := r.checkOldest(partitions); err != nil {
			return err
		}
	}
	r.takesTombstones.Store(true)
	return nil
}

// checkOldest warns if the oldest keys were written before the topic grew, or by another family of clients.
func (r *Router) checkOldest(partitions int) error {
	const message = "a tombstone may miss an old key"
	records, err := r.readOldest()
	old := judge(records, r.partitioner(), partitions)
	switch {
	case errors.Is(err, context.Canceled):
		return unchecked(err)
	case old.misplaced > 0:
		r.w.Warn(message, r.explain(old, "oldest")+findRest)
	case err != nil:
		r.w.Warn(message, fmt.Sprintf("can't read the oldest records of %s: %v", r.w.Topic, err)+findRest)
	}
	return nil
}
