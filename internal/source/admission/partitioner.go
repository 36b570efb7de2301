package admission

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"klogfs/internal/source/recent"
	"klogfs/logstore/partitioner"
)

func (r *Router) isNamed() bool { return r.topics.Partitioner != partitioner.Partitioner{} }

// partitioner returns the one that places keys now.
func (r *Router) partitioner() partitioner.Partitioner {
	if p := r.chosen.Load(); p != nil {
		return *p
	}
	if r.isNamed() {
		return r.topics.Partitioner
	}
	return r.family().Partitioner
}

// family returns the one that was adopted for the topic, or else that of klogfs.
func (r *Router) family() *family {
	if f, ok := r.topics.adopted.Load(r.w.TopicID); ok {
		return f.(*family)
	}
	return families[0]
}

// prepareKey must be called before a partitioner places a record.
func (r *Router) prepareKey(isTombstone bool, partitions int) error {
	if r.chosen.Load() != nil && (!isTombstone || r.takesTombstones.Load()) {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.choose(isTombstone, partitions); err != nil {
		return err
	}
	if isTombstone {
		return r.checkTombstone(partitions)
	}
	return nil
}

// choose chooses the partitioner at the first key. The caller must hold mu.
func (r *Router) choose(isTombstone bool, partitions int) error {
	if r.chosen.Load() != nil {
		return nil
	}
	records, err := r.readKeys(isTombstone)
	if err != nil {
		return err
	}
	r.found = judge(records, r.partitioner(), partitions)
	if shown := r.found.clear(); !r.isNamed() && shown != nil && shown != r.family() {
		if err := r.follow(shown, partitions); err != nil {
			return err
		}
		r.found = judge(records, r.partitioner(), partitions)
	}
	r.pin(partitions)
	r.chosen.Store(new(r.partitioner()))
	if !isTombstone && r.found.misplaced > len(r.found.keys)/10 {
		r.w.Warn("keys may go to other partitions than before", r.explain(r.found, "newest"))
	}
	return nil
}

// pin keeps the keys that were seen where they are, if another family has probably put them there, but isn't adopted. Some topics
// never have enough keys for that, and others have producers of two families.
func (r *Router) pin(partitions int) {
	if r.isNamed() || r.found.misplaced == 0 || r.family() != families[0] || r.found.clear() == families[0] {
		return
	}
	p := r.partitioner()
	misplaced := slices.DeleteFunc(slices.Clone(r.found.keys), func(k key) bool { return k.isPlacedBy(p, partitions) })
	other, chance := bestFit(misplaced, partitions)
	if r.found.favorsOther() {
		chance = min(chance, r.found.chance)
	}
	if other == nil || chance > likelyChance {
		return
	}
	pinned := map[string]int{}
	for _, k := range misplaced {
		if k.isPlacedBy(other.Partitioner, partitions) {
			pinned[string(k.bytes)] = k.partition
		}
	}
	r.pinned.Store(&pinned)
}

// partitionOf returns the partition for a key.
func (r *Router) partitionOf(key []byte, partitions, keyless int) int {
	if pinned := r.pinned.Load(); pinned != nil {
		if n, ok := (*pinned)[string(key)]; ok && n < partitions {
			return n
		}
	}
	return r.partitioner().Partition(key, partitions, keyless)
}

// readKeys returns the newest records with keys. A partitioner that the user has named needs no answer.
func (r *Router) readKeys(isTombstone bool) ([]recent.Record, error) {
	q := recent.Query{NeedsKeys: true}
	if r.isNamed() {
		records, err := r.readNewest(q)
		if isUnanswered(err) {
			return nil, nil
		}
		return records, err
	}
	if isTombstone { // what the mount remembers may be from before another client wrote the key
		q.Since = r.begun
	}
	records, err := r.awaitNewest(q)
	if isUnanswered(err) {
		return nil, fmt.Errorf("%w; to write without knowing the partitioner of its keys, %s NAME", err, r.topics.Advice.Partitioner)
	}
	return records, err
}

// follow adopts the family of the newest keys, unless the oldest keys clearly show the present one. Then the topic has producers
// of both families, and a change would move the keys that klogfs has written.
func (r *Router) follow(shown *family, partitions int) error {
	oldest, err := r.readOldest()
	if errors.Is(err, context.Canceled) {
		return unchecked(err)
	}
	if judge(oldest, r.partitioner(), partitions).clear() != r.family() {
		r.adopt(shown, "the keys of "+r.w.Topic)
	}
	return nil
}

// adopt makes this writer and the topic's later ones use a family. The first to adopt it says so.
func (r *Router) adopt(f *family, evidence string) {
	r.chosen.Store(&f.Partitioner)
	if previous, _ := r.topics.adopted.Swap(r.w.TopicID, f); previous != f {
		r.w.Note("using the partitioner "+f.describe(), evidence+" are where it puts them")
	}
}

// explain says which keys are misplaced, and what to do. age is "newest" or "oldest".
func (r *Router) explain(v verdict, age string) string {
	fact := fmt.Sprintf("%d of the %d %s keys of %s are not where %s puts them", v.misplaced, len(v.keys), age, r.w.Topic, r.partitioner())
	if len(v.keys) == 1 {
		fact = fmt.Sprintf("the %s key of %s is not where %s puts it", age, r.w.Topic, r.partitioner())
	}
	if v.favorsOther() {
		return fmt.Sprintf("%s; %s, fits: %s %s", fact, v.best.describe(), r.topics.Advice.Partitioner, v.best)
	}
	return fmt.Sprintf("%s; no known partitioner fits them all, so the topic has got more partitions, or its producers disagree or choose them: %s",
		fact, r.topics.Advice.Partition)
}
