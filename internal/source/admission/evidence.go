package admission

import (
	"math"
	"slices"

	"klogfs/internal/source/recent"
	"klogfs/logstore/partitioner"
)

// A family is the clients that have the same hash by default.
type family struct {
	partitioner.Partitioner
	clients string
}

// families begins with that of klogfs.
var families = []*family{
	newFamily("murmur2_random", "Java"),
	newFamily("consistent_random", "librdkafka and kcat"),
	newFamily("fnv1a_random", "Sarama"),
}

func newFamily(name, clients string) *family {
	p, err := partitioner.Parse(name)
	if err != nil {
		panic(err)
	}
	return &family{p, clients}
}

func (f *family) describe() string { return f.String() + ", the default of " + f.clients }

// These are the chances that keys fit a partitioner that hasn't placed them.
const (
	// clearChance is enough to use the partitioner. It takes 30 keys in 2 partitions, 12 in 6, or 5 in 64.
	clearChance = 1e-9
	// likelyChance is enough to refuse a tombstone, and to leave the keys that were seen where they are.
	likelyChance = 1e-2
)

// A key is one that was seen in a partition.
type key struct {
	bytes     []byte
	partition int
}

func (k key) isPlacedBy(p partitioner.Partitioner, partitions int) bool {
	return p.Partition(k.bytes, partitions, k.partition) == k.partition
}

// keysOf returns the keys of records, once for each partition. Tombstones count only if there is nothing else, because they may
// be an attempt to mend a misplaced key. Some partitioners put an empty key anywhere.
func keysOf(records []recent.Record) []key {
	type place struct {
		partition int
		key       string
	}
	hasValues := slices.ContainsFunc(records, func(r recent.Record) bool { return r.Key != nil && !r.IsTombstone })
	seen := make(map[place]bool, len(records))
	var keys []key
	for _, r := range records {
		at := place{r.Partition, string(r.Key)}
		if len(r.Key) == 0 || seen[at] || r.IsTombstone && hasValues {
			continue
		}
		seen[at] = true
		keys = append(keys, key{r.Key, r.Partition})
	}
	return keys
}

// countMisplaced returns how many keys aren't where a partitioner puts them. It stops counting above a limit.
func countMisplaced(keys []key, p partitioner.Partitioner, partitions, limit int) (n int) {
	for _, k := range keys {
		if !k.isPlacedBy(p, partitions) {
			n++
		}
		if n > limit {
			break
		}
	}
	return n
}

// fit reports whether a family puts nine of ten keys where they are. The others may be heartbeats, or earlier mistakes. chance
// is at least the probability that as many keys fit if something else has placed them.
func (f *family) fit(keys []key, partitions int) (chance float64, fits bool) {
	allowed := len(keys) / 10
	misplaced := countMisplaced(keys, f.Partitioner, partitions, allowed)
	if misplaced > allowed {
		return 1, false
	}
	chance = math.Pow(float64(partitions), -float64(len(keys)-misplaced))
	for i := range misplaced { // the ways to choose the misplaced keys
		chance *= float64(len(keys)-i) / float64(i+1)
	}
	return chance, true
}

// bestFit returns the family that fits some keys with the least chance, or nil. Among equals, it returns the first.
func bestFit(keys []key, partitions int) (best *family, least float64) {
	least = 1
	for _, f := range families {
		chance, fits := f.fit(keys, partitions)
		if fits && (best == nil || chance < least) {
			best = f
			least = chance
		}
	}
	return best, least
}

// A verdict tells whether some keys of a topic are where a partitioner puts them.
type verdict struct {
	keys      []key
	misplaced int
	// best and chance are the results of bestFit.
	best   *family
	chance float64
}

func judge(records []recent.Record, p partitioner.Partitioner, partitions int) verdict {
	v := verdict{keys: keysOf(records)}
	v.misplaced = countMisplaced(v.keys, p, partitions, len(v.keys))
	v.best, v.chance = bestFit(v.keys, partitions)
	return v
}

// clear returns the family that has placed the keys beyond doubt, or nil.
func (v verdict) clear() *family {
	if v.chance > clearChance {
		return nil
	}
	return v.best
}

// favorsOther reports whether another partitioner fits the keys better than the one that was judged.
func (v verdict) favorsOther() bool { return v.best != nil && v.misplaced > len(v.keys)/10 }
