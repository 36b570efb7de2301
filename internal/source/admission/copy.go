package admission

import (
	"bytes"
	"iter"
	"math"

	"klogfs/logstore/format"
)

// A new topic has no keys that show a partitioner. But the lines of a copy name the partitions that their keys had in the source.
// They don't say how many partitions that has.

const (
	// mostCopied keys are kept as evidence, and mostPerPartition of them from one partition, because a copy may begin with a long run.
	mostCopied       = 256
	mostPerPartition = 40
	// mostPartitions is the largest source that is recognized.
	mostPartitions = 1024
)

// copied is what the lines of a writer have shown so far.
type copied struct {
	keys []key
	// last is the highest partition of those keys.
	last int
	// doubt is nil if the chosen partitioner may place these keys.
	doubt error
}

// inspectCopy adopts the partitioner of a copy's source. It refuses lines whose keys may get lost to their producers.
func (r *Router) inspectCopy(partitions int, sample iter.Seq2[int, []byte]) (end int, _ error) {
	if r.isCopyKnown.Load() || r.isNamed() || r.w.KeepPartition {
		return 0, nil
	}
	keys, end, isTombstone := parseKeys(sample)
	if len(keys) == 0 {
		return 0, nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.choose(isTombstone, partitions); err != nil {
		return 0, err
	}
	if r.found.clear() != nil { // the topic's own producers count
		r.isCopyKnown.Store(true)
		return 0, nil
	}
	if r.copy.add(keys) {
		r.copy.doubt = r.judgeCopy(partitions)
	}
	if r.copy.doubt != nil && countMisplaced(keys, r.partitioner(), partitions, 0) > 0 {
		return end, r.copy.doubt
	}
	return 0, nil
}

// parseKeys returns the keys of the lines that name a partition. It also describes the first of those lines.
func parseKeys(sample iter.Seq2[int, []byte]) (keys []key, firstEnd int, isTombstone bool) {
	var parser format.Parser
	syntax := format.Syntax{Format: format.JSONL}
	for end, line := range sample {
		if !bytes.Contains(line, []byte(`"partition"`)) || bytes.Contains(line, []byte(`"key":null`)) { // much faster than parsing
			continue
		}
		var record format.ProducerRecord
		_ = parser.ParseAs(&syntax, line, &record) // the writer reports a bad line, and this one may lack only the encoder
		partition, ok := parsePartition(parser.Origin().Partition)
		if !ok || len(record.Key) == 0 {
			continue
		}
		if keys == nil {
			firstEnd = end
			isTombstone = record.Value == nil
		}
		keys = append(keys, key{bytes.Clone(record.Key), partition})
	}
	return keys, firstEnd, isTombstone
}

// add reports whether it has kept any of some keys.
func (c *copied) add(keys []key) bool {
	before := len(c.keys)
	for _, k := range keys {
		if c.needs(k) {
			c.keys = append(c.keys, k)
			c.last = max(c.last, k.partition)
		}
	}
	return len(c.keys) > before
}

// needs reports whether a key is new evidence. The last partition always is, because it shows the size of the source.
func (c *copied) needs(k key) bool {
	neighbors := 0
	for _, known := range c.keys {
		if known.partition != k.partition {
			continue
		}
		if bytes.Equal(known.bytes, k.bytes) {
			return false
		}
		neighbors++
	}
	return k.partition > c.last || neighbors < mostPerPartition && len(c.keys) < mostCopied
}

// judgeCopy returns an error if the source may have as many partitions as the topic, and the keys would leave theirs. The caller
// must hold mu.
func (r *Router) judgeCopy(partitions int) error {
	keys := r.copy.keys
	last := r.copy.last
	same, chance := bestFit(keys, partitions)
	other, otherChance := fitOtherSize(keys, last+1, partitions)
	switch {
	case chance <= clearChance:
		r.followCopy(same)
	case otherChance <= clearChance:
		r.followCopy(other)
	case last >= partitions: // no copy into a smaller topic can keep the partitions
	case last == 0 && chance > likelyChance: // the source may have one partition, as many topics of dead letters do
	case same != nil && same != r.family() && !r.contradicts(same, partitions):
		return r.refuseCopy(same.describe() + ", fits, but they are too few to be sure")
	case same == nil && other == nil && r.copy.mayHave(partitions):
		return r.refuseCopy("no known partitioner has put them there")
	}
	return nil
}

// mayHave reports whether the source may have some partitions, although no key was seen in those after the last.
func (c *copied) mayHave(partitions int) bool {
	return math.Pow(float64(c.last+1)/float64(partitions), float64(len(c.keys))) > likelyChance
}

// fitOtherSize is like bestFit for a source with at least some partitions, but not as many as the topic has.
func fitOtherSize(keys []key, least, except int) (*family, float64) {
	for partitions := max(least, 2); partitions <= mostPartitions; partitions++ {
		if f, chance := bestFit(keys, partitions); f != nil && partitions != except {
			return f, chance
		}
	}
	return nil, 1
}

// contradicts reports whether a family misplaces more of the topic's own keys than the chosen partitioner does.
func (r *Router) contradicts(f *family, partitions int) bool {
	return countMisplaced(r.found.keys, f.Partitioner, partitions, r.found.misplaced) > r.found.misplaced
}

func (r *Router) followCopy(f *family) {
	r.isCopyKnown.Store(true)
	if f != r.family() {
		r.adopt(f, "the copied keys")
		r.found = verdict{}
	}
}

func (r *Router) refuseCopy(reason string) error {
	advice := r.topics.Advice
	return refuse("the keys would leave the partitions that their lines name, where their producers may look for them; %s; "+
		`to keep the partitions, %s; to choose them anew, remove the field "partition", or %s %s`, reason, advice.Keep, advice.Partitioner, r.family())
}
