package placement

import (
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/source/recent"
	"klogfs/logstore/partitioner"
)

// families has a partitioner for each hash, and the clients whose default it is.
var families = []struct{ name, clients string }{
	{"murmur2_random", "Java"},
	{"consistent_random", "librdkafka and kcat"},
	{"fnv1a_random", "Sarama"},
}

// Fewer keys than these can fit a partitioner by chance.
const (
	enoughKeys      = 8
	enoughMisplaced = 4
)

// A verdict tells whether the keys of some records are where a partitioner puts them.
type verdict struct {
	keys, misplaced int
	// fitting has the indexes of the families that explain the keys.
	fitting []int
	// isForeign is set if one of these explains nearly all keys, and they are too many for chance.
	isForeign bool
	// formerPartitions is a smaller number of partitions with which the partitioner explains them, or 0.
	formerPartitions int
}

func judge(records []recent.Record, p partitioner.Partitioner, partitions int) verdict {
	keys := witnesses(records)
	misplaced := misplacedBy(p, keys, partitions)
	v := verdict{keys: len(keys), misplaced: len(misplaced)}
	if v.misplaced == 0 {
		return v
	}
	v.fitting = fittingFamilies(keys, partitions, v.misplaced)
	v.isForeign = v.fitting != nil && v.keys >= enoughKeys && v.misplaced >= enoughMisplaced
	if v.fitting == nil {
		v.formerPartitions = formerPartitions(misplaced, p, partitions)
	}
	// With two partitioners at work, the other one explains the misplaced keys.
	if v.fitting == nil && v.formerPartitions == 0 && v.misplaced >= enoughMisplaced {
		v.fitting = fittingFamilies(misplaced, partitions, v.misplaced)
	}
	return v
}

// witnesses returns one record for each key in each partition. Tombstones count only if there is nothing else, because
// they may be an attempt to mend a misplaced key.
func witnesses(records []recent.Record) []recent.Record {
	type place struct {
		partition int
		key       string
	}
	hasValues := slices.ContainsFunc(records, func(r recent.Record) bool { return r.Key != nil && !r.IsTombstone })
	seen := map[place]bool{}
	var keys []recent.Record
	for _, r := range records {
		at := place{r.Partition, string(r.Key)}
		if r.Key == nil || seen[at] || r.IsTombstone && hasValues {
			continue
		}
		seen[at] = true
		keys = append(keys, r)
	}
	return keys
}

func fits(r recent.Record, p partitioner.Partitioner, partitions int) bool {
	return p.Partition(r.Key, partitions, r.Partition) == r.Partition
}

func allFit(keys []recent.Record, p partitioner.Partitioner, partitions int) bool {
	return !slices.ContainsFunc(keys, func(r recent.Record) bool { return !fits(r, p, partitions) })
}

func misplacedBy(p partitioner.Partitioner, keys []recent.Record, partitions int) []recent.Record {
	return slices.DeleteFunc(slices.Clone(keys), func(r recent.Record) bool { return fits(r, p, partitions) })
}

// fittingFamilies returns the families that explain nine of ten keys, and misplace fewer than the writer's partitioner.
func fittingFamilies(keys []recent.Record, partitions, misplaced int) (fitting []int) {
	most := min(len(keys)/10, misplaced-1)
	for i, family := range families {
		p, err := partitioner.Parse(family.name)
		if err == nil && len(misplacedBy(p, keys, partitions)) <= most {
			fitting = append(fitting, i)
		}
	}
	return fitting
}

// formerPartitions returns the number of partitions that a topic probably had before it grew, or 0. With one partition,
// all partitioners agree, so that is no evidence.
func formerPartitions(keys []recent.Record, p partitioner.Partitioner, partitions int) int {
	for n := partitions - 1; n > 1 && len(keys) >= enoughKeys; n-- {
		if allFit(keys, p, n) {
			return n
		}
	}
	return 0
}

// explain says what is wrong, and what to do. age is "newest" or "oldest".
func (v verdict) explain(opts *Options, age string) string {
	fact := fmt.Sprintf("%d of the %d %s keys of %s are not where %s puts them", v.misplaced, v.keys, age, opts.Topic, opts.Partitioner)
	if v.keys == 1 {
		fact = fmt.Sprintf("the %s key of %s is not where %s puts it", age, opts.Topic, opts.Partitioner)
	}
	if v.fitting != nil {
		var names []string
		for _, i := range v.fitting {
			names = append(names, fmt.Sprintf("%s, the default of %s,", families[i].name, families[i].clients))
		}
		return fmt.Sprintf("%s; %s fits: %s %s", fact, strings.Join(names, " or "), opts.Advice.Partitioner, families[v.fitting[0]].name)
	}
	cause := "no known partitioner fits, so the topic has got more partitions, or its producers choose them"
	if v.formerPartitions > 0 {
		cause = fmt.Sprintf("it probably had %d partitions when they were written", v.formerPartitions)
	}
	return fmt.Sprintf("%s; %s: %s", fact, cause, opts.Advice.Partition)
}
