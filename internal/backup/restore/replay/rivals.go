package replay

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"sync"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
)

// Two restores of one topic may run on different machines, so only the cluster can tell one about the other. A topic's
// settings show a restore before anything is sent (see also claim.go). But some clusters refuse these settings. Then
// the log shows it: another producer has sent a record of the backup.

// refuseHeld returns an error if one of some topics has the settings of an unfinished restore. They would also pass for
// the topic's own ones, and stay.
func refuseHeld(topics []*topic, current map[string]cluster.TopicConfig) error {
	for _, t := range topics {
		held := topicConfig(current[t.Name].Own).with(nil)
		maps.DeleteFunc(held, func(key, value string) bool { return !t.isSetByRestore(key, value) })
		if len(held) == 0 {
			continue
		}
		flags := "--delete-config " + strings.Join(slices.Sorted(maps.Keys(held)), " --delete-config ")
		return Refuse("another restore is writing to topic %s, or was interrupted: let it finish; "+
			"if it was given up, delete the topic, or run klogfs topic alter with --topic %s %s", t.Name, usertext.ShellWord(t.Name), flags)
	}
	return nil
}

// isSetByRestore reports whether a setting is one that only an unfinished restore gives to a topic.
func (t *topic) isSetByRestore(key, value string) bool {
	return (value == anyTime || isClaim(value)) && value != t.source.Config[key]
}

// suspects has a record of each other producer that could be a restore. It is safe for concurrent use.
type suspects struct {
	mu        sync.Mutex
	producers map[int64]bool
	// unchecked has the offsets in the cluster of the records that weren't looked up in the backup yet.
	unchecked map[fingerprint]int64
	// checked is set after the first lookup.
	checked bool
}

type fingerprint struct {
	timestamp int64
	sum       [sha256.Size]byte
}

func fingerprintOf(r *batch.Record) fingerprint {
	sum := sha256.New()
	sum.Write(binary.AppendUvarint(nil, uint64(len(r.Key))))
	sum.Write(r.Key)
	sum.Write(r.Value)
	return fingerprint{r.Timestamp, [sha256.Size]byte(sum.Sum(nil))}
}

// add looks at a batch of another producer. newest is the largest timestamp of the restored records.
func (s *suspects) add(h *batch.Header, bytes []byte, newest int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	isLikeRestore := h.ProducerID >= 0 && !h.Attributes.Transactional() && h.BaseTimestamp <= newest
	if !isLikeRestore || s.producers[h.ProducerID] {
		return nil
	}
	d := batch.NewDecoding()
	defer d.Release()
	if err := decode(d, bytes); err != nil {
		return err
	}
	var first batch.Record
	if !d.Records.Next(&first) {
		return nil
	}
	if s.producers == nil {
		s.producers = map[int64]bool{}
	}
	if s.unchecked == nil {
		s.unchecked = map[fingerprint]int64{}
	}
	s.producers[h.ProducerID] = true
	s.unchecked[fingerprintOf(&first)] = first.Offset
	return nil
}

// take returns the unchecked records, and counts them as checked. With onlyFirst, it returns none after the first time.
func (s *suspects) take(onlyFirst bool) map[fingerprint]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unchecked == nil || onlyFirst && s.checked {
		return nil
	}
	records := s.unchecked
	s.unchecked = nil
	s.checked = true
	return records
}

// refuseRival returns an error if the backup has one of some records of other producers. It may read the whole partition.
func (r *replay) refuseRival(ctx context.Context, p *partition, foreign map[fingerprint]int64) error {
	if len(foreign) == 0 {
		return nil
	}
	times := map[int64]bool{}
	for f := range foreign {
		times[f.timestamp] = true
	}
	for record, err := range p.records(ctx, p.source.Start) {
		if err != nil {
			return err
		}
		r.progress()
		if !times[record.Timestamp] {
			continue
		}
		if offset, ok := foreign[fingerprintOf(record)]; ok {
			return Refuse("another restore has sent the backup's records, too, such as the one at offset %d of the cluster: stop it; then %s",
				offset, p.beginAnew())
		}
	}
	return nil
}
