package fs

import (
	"bytes"
	"sync"
	"sync/atomic"

	"klogfs/internal/source"
	"klogfs/internal/source/activity"
)

// traffic counts what programs read from each partition. A partition is counted from its first sample on, so reads cost
// nothing more in a mount that nobody watches.
type traffic struct {
	// counts is by the ID of a partition. The map is replaced, never changed; mu is held for that.
	counts atomic.Pointer[map[uint32]*readCount]
	mu     sync.Mutex
}

type readCount struct{ records, bytes atomic.Int64 }

// of returns the counters of a partition, or nil.
func (t *traffic) of(id uint32) *readCount {
	if counts := t.counts.Load(); counts != nil {
		return (*counts)[id]
	}
	return nil
}

// countText counts a part of a view, which has a line for each record. The text of a topic doesn't tell the partitions.
func (t *traffic) countText(p source.Partition, text []byte) {
	if _, isTopic := p.(wholeTopic); isTopic {
		return
	}
	if c := t.of(p.ID()); c != nil {
		c.records.Add(int64(bytes.Count(text, []byte{'\n'})))
		c.bytes.Add(int64(len(text)))
	}
}

// countRecord counts a file with a single record.
func (t *traffic) countRecord(p source.Partition, size int64) {
	if c := t.of(p.ID()); c != nil {
		c.records.Add(1)
		c.bytes.Add(size)
	}
}

// addTo adds the counts to a sample. From then on, only the sample's partitions are counted.
func (t *traffic) addTo(s *activity.Sample) {
	t.mu.Lock()
	defer t.mu.Unlock()
	counts := make(map[uint32]*readCount, len(s.Partitions))
	for i := range s.Partitions {
		p := &s.Partitions[i]
		c := t.of(p.ID)
		if c == nil {
			c = &readCount{}
		}
		counts[p.ID], p.ReadRecords, p.ReadBytes = c, c.records.Load(), c.bytes.Load()
	}
	s.Mounted = true
	t.counts.Store(&counts)
}
