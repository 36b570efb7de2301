package search

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
)

// splitKeys finds the keys that have a value in another partition than that of their newest record. Compaction keeps such a
// value for ever. A tombstone there is no problem, so a key that was erased in all of its partitions doesn't count.
type splitKeys struct {
	spans []span
	kinds map[splitKind]*split
}

type splitKind struct {
	topic string
	// isErased is set if the newest record is a tombstone.
	isErased bool
}

// A split counts the keys of one kind. The other fields describe the key whose hidden value comes first.
type split struct {
	splitKind
	keys   int
	newest keyRecord
	hidden []keyRecord
}

func compareRecords(a, b keyRecord) int {
	return cmp.Or(cmp.Compare(a.span, b.span), cmp.Compare(a.offset, b.offset))
}

// add counts a key whose newest record hides values in other partitions.
func (k *splitKeys) add(newest keyRecord, hidden []keyRecord) {
	kind := splitKind{k.spans[newest.span].Topic, !newest.isLive}
	found := k.kinds[kind]
	if found == nil {
		found = &split{splitKind: kind}
		k.kinds[kind] = found
	}
	found.keys++
	slices.SortFunc(hidden, compareRecords)
	if found.hidden == nil || compareRecords(hidden[0], found.hidden[0]) < 0 {
		found.newest = newest
		found.hidden = hidden
	}
}

// warnings returns a warning for each kind, up to a limit. Those for erased keys come first.
func (k *splitKeys) warnings(ctx context.Context, s *Search) (all []error) {
	const most = 4
	splits := slices.SortedFunc(maps.Values(k.kinds), func(a, b *split) int {
		switch {
		case a.isErased == b.isErased:
			return cmp.Compare(a.topic, b.topic)
		case a.isErased:
			return -1
		}
		return 1
	})
	for _, found := range splits[:min(len(splits), most)] {
		first := found.hidden[0]
		key := s.nameKey(ctx, k.spans[first.span], first.offset)
		all = append(all, k.warning(found, key))
	}
	if len(splits) > most {
		all = append(all, fmt.Errorf("--latest: more topics have keys in several partitions, such as %s: search them one by one", splits[most].topic))
	}
	return all
}

func (k *splitKeys) warning(found *split, key string) error {
	which := fmt.Sprintf("%d keys in several partitions, such as %s", found.keys, key)
	if found.keys == 1 {
		which = "1 key in several partitions, " + key
	}
	if found.isErased {
		return fmt.Errorf("--latest: topic %s has %s, with a tombstone in %s, but still a value in %s. Compaction and tombstones work per partition, "+
			"so such a key is left out here, but not erased: send its tombstone there too, with klogfs produce -p",
			found.topic, which, k.partitionsOf(found.newest), k.partitionsOf(found.hidden...))
	}
	return fmt.Errorf("--latest: topic %s has %s, with its newest value in %s, and another in %s. Compaction and tombstones work per partition, "+
		"so both stay: give all producers the same partitioner, and to erase such a key, send a tombstone to each partition with klogfs produce -p",
		found.topic, which, k.partitionsOf(found.newest), k.partitionsOf(found.hidden...))
}

// partitionsOf names the partitions of some sorted records.
func (k *splitKeys) partitionsOf(records ...keyRecord) string {
	var numbers []int32
	for _, r := range records {
		numbers = append(numbers, k.spans[r.span].Partition)
	}
	if len(numbers) == 1 {
		return "partition " + source.ListNumbers(numbers)
	}
	return "partitions " + source.ListNumbers(numbers)
}

// nameKey returns the key of a record for a message. It reads the record again, because a keyTable has only hashes.
func (s *Search) nameKey(ctx context.Context, in span, offset int64) string {
	const longest = 100
	var key []byte
	visit := func(_ *job, recs *batch.Records) error {
		var r batch.Record
		if recs.Find(offset, &r) && r.Offset == offset {
			key = bytes.Clone(r.Key)
		}
		return nil
	}
	s.progress.total.Add(1)
	s.walk(ctx, walk{span: in, from: offset, to: offset + 1, size: leastPart, visit: visit, ignoresSince: true}, func(*job) bool { return false })
	if key == nil {
		return fmt.Sprintf("that of offset %d in %s", offset, in.TopicPartition)
	}
	return strconv.Quote(usertext.Clip(string(key), longest))
}
