package search

import (
	"context"
	"fmt"
	"slices"

	"klogfs/internal/source"
)

// Partitions selects the partitions of each topic by their numbers. Without ranges, it selects all.
type Partitions []PartitionRange

// A PartitionRange has the numbers from First to Last.
type PartitionRange struct{ First, Last int32 }

func (p Partitions) has(n int32) bool {
	return len(p) == 0 || slices.ContainsFunc(p, func(r PartitionRange) bool { return r.First <= n && n <= r.Last })
}

// check returns an error if a number is selected that none of some logs has.
func (p Partitions) check(logs []source.State) error {
	var numbers []int32
	for _, l := range logs {
		numbers = append(numbers, l.Partition)
	}
	slices.Sort(numbers)
	numbers = slices.Compact(numbers)
	for _, r := range p {
		for n := int64(r.First); n <= int64(r.Last); n++ {
			if _, exists := slices.BinarySearch(numbers, int32(n)); exists {
				continue
			}
			if topic := logs[0].Topic; topic == logs[len(logs)-1].Topic {
				return fmt.Errorf("topic %q has no partition %d, only %s", topic, n, source.ListNumbers(numbers))
			}
			return fmt.Errorf("none of the topics has a partition %d, only %s", n, source.ListNumbers(numbers))
		}
	}
	return nil
}

// A partitionWatcher hides the partitions that aren't selected, so that nothing reads them or waits for them.
type partitionWatcher struct {
	source.Watcher
	selected Partitions
	// all has the logs of the last call, also the hidden ones.
	all []source.State
}

func newPartitionWatcher(all source.Watcher, selected Partitions) *partitionWatcher {
	if lazy, ok := all.(interface{ Select(func(int32) bool) }); ok {
		lazy.Select(selected.has)
	}
	return &partitionWatcher{Watcher: all, selected: selected}
}

// Logs implements source.Watcher.
func (w *partitionWatcher) Logs(ctx context.Context) (_ []source.State, err error) {
	w.all, err = w.Watcher.Logs(ctx)
	logs := w.all
	if len(w.selected) > 0 {
		logs = slices.DeleteFunc(slices.Clone(w.all), func(l source.State) bool { return !w.selected.has(l.Partition) })
	}
	if slices.ContainsFunc(logs, source.State.IsMissing) {
		logs = joinMissing(logs)
	}
	return logs, err
}

// joinMissing leaves only one of the missing partitions of each topic, whose error names them all.
func joinMissing(logs []source.State) (joined []source.State) {
	for len(logs) > 0 {
		missing := &source.MissingError{Topic: logs[0].Topic}
		var present []int32
		var last source.State
		for len(logs) > 0 && logs[0].Topic == missing.Topic {
			if l := logs[0]; l.IsMissing() {
				missing.Partitions = append(missing.Partitions, l.Partition)
				last = l
			} else {
				present = append(present, l.Partition)
				joined = append(joined, l)
			}
			logs = logs[1:]
		}
		if missing.Partitions == nil {
			continue
		}
		advice := source.MissingAdvice
		if present != nil {
			advice += ", or read only the others with -p " + source.ListNumbers(present)
		}
		last.Err = fmt.Errorf("%w: %s", missing, advice)
		joined = append(joined, last)
	}
	return joined
}

// counts returns how many partitions each topic has.
func (w *partitionWatcher) counts() map[string]int {
	counts := map[string]int{}
	for _, l := range w.all {
		counts[l.Topic] = int(l.Partition) + 1 // they are sorted
	}
	return counts
}
