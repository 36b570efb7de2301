package catalog

import (
	"slices"

	"klogfs/internal/schema"
)

// liveVersions has the numbers of the versions that aren't deleted, in ascending order. The keys come from latestOf.
type liveVersions map[schema.Version][]int

// latestOf returns the key that stands for the subject of v.
func latestOf(v schema.Version) schema.Version {
	v.Number = schema.Latest
	return v
}

func (l liveVersions) add(v schema.Version) {
	subject := latestOf(v)
	if i, found := slices.BinarySearch(l[subject], v.Number); !found {
		l[subject] = slices.Insert(l[subject], i, v.Number)
	}
}

func (l liveVersions) remove(v schema.Version) {
	subject := latestOf(v)
	if i, found := slices.BinarySearch(l[subject], v.Number); found {
		l[subject] = slices.Delete(l[subject], i, i+1)
	}
}

// latest returns the highest number in the subject of v, or schema.Latest if the subject has no versions.
func (l liveVersions) latest(v schema.Version) int {
	if numbers := l[latestOf(v)]; len(numbers) > 0 {
		return numbers[len(numbers)-1]
	}
	return schema.Latest
}
