package search

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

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
				return fmt.Errorf("topic %q has no partition %d, only %s", topic, n, listNumbers(numbers))
			}
			return fmt.Errorf("none of the topics has a partition %d, only %s", n, listNumbers(numbers))
		}
	}
	return nil
}

// listNumbers writes sorted numbers as in 0-3,7.
func listNumbers(numbers []int32) string {
	var ranges []string
	for len(numbers) > 0 {
		n := 1
		for n < len(numbers) && numbers[n] == numbers[n-1]+1 {
			n++
		}
		text := strconv.Itoa(int(numbers[0]))
		if n > 1 {
			text += "-" + strconv.Itoa(int(numbers[n-1]))
		}
		ranges, numbers = append(ranges, text), numbers[n:]
	}
	return strings.Join(ranges, ",")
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
	if w.all, err = w.Watcher.Logs(ctx); len(w.selected) == 0 {
		return w.all, err
	}
	return slices.DeleteFunc(slices.Clone(w.all), func(l source.State) bool { return !w.selected.has(l.Partition) }), err
}

// counts returns how many partitions each topic has.
func (w *partitionWatcher) counts() map[string]int {
	counts := map[string]int{}
	for _, l := range w.all {
		counts[l.Topic] = int(l.Partition) + 1 // they are sorted
	}
	return counts
}
