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

// A verdict tells whether the keys of some records are where a partitioner puts them.
type verdict struct {
	keys, misplaced int
	// fitting has the indexes of the families that explain the keys.
	fitting []int
	// formerPartitions is a smaller number of partitions with which the partitioner explains them, or 0.
	formerPartitions int
}

func judge(records []recent.Record, p partitioner.Partitioner, partitions int) verdict {
	keys := witnesses(records)
	misplaced := slices.DeleteFunc(slices.Clone(keys), func(r recent.Record) bool { return fits(r, p, partitions) })
	v := verdict{keys: len(keys), misplaced: len(misplaced)}
	if v.misplaced == 0 {
		return v
	}
	v.fitting = fittingFamilies(keys, partitions)
	if v.fitting == nil {
		v.formerPartitions = formerPartitions(misplaced, p, partitions)
	}
	// With two partitioners at work, the other one explains the misplaced keys. A few of these could be chance.
	const enough = 4
	if v.fitting == nil && v.formerPartitions == 0 && v.misplaced >= enough {
		v.fitting = fittingFamilies(misplaced, partitions)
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

func fittingFamilies(keys []recent.Record, partitions int) (fitting []int) {
	for i, family := range families {
		p, err := partitioner.Parse(family.name)
		if err == nil && allFit(keys, p, partitions) {
			fitting = append(fitting, i)
		}
	}
	return fitting
}

// formerPartitions returns the number of partitions that a topic probably had before it grew, or 0. With one partition,
// all partitioners agree, so that is no evidence.
func formerPartitions(keys []recent.Record, p partitioner.Partitioner, partitions int) int {
	const enough = 8
	for n := partitions - 1; n > 1 && len(keys) >= enough; n-- {
		if allFit(keys, p, n) {
			return n
		}
	}
	return 0
}

// explain says what is wrong, and what to do.
func (v verdict) explain(opts *Options) string {
	fact := fmt.Sprintf("%d of the %d newest keys of %s are not where %s puts them", v.misplaced, v.keys, opts.Topic, opts.Partitioner)
	if v.keys == 1 {
		fact = fmt.Sprintf("the newest key of %s is not where %s puts it", opts.Topic, opts.Partitioner)
	}
	if v.fitting != nil {
		var names []string
		for _, i := range v.fitting {
			names = append(names, fmt.Sprintf("%s, the default of %s,", families[i].name, families[i].clients))
		}
		return fmt.Sprintf("%s; %s fits: %s %s", fact, strings.Join(names, " or "), opts.Advice.Partitioner, families[v.fitting[0]].name)
	}
	cause := "no known partitioner fits, so the topic has grown, or its producers choose the partitions"
	if v.formerPartitions > 0 {
		cause = fmt.Sprintf("it probably had %d partitions when they were written", v.formerPartitions)
	}
	return fmt.Sprintf("%s; %s: %s, or to insist, %s %s", fact, cause, opts.Advice.Partition, opts.Advice.Partitioner, opts.Partitioner)
}
