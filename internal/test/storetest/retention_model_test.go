package storetest

import (
	"errors"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/partition"
)

// TestRetentionAgainstModel applies random configurations to random records. Retention must delete
// whole segments from the start of the log: each one for a reason, and all that have one.
func TestRetentionAgainstModel(t *testing.T) {
	t.Parallel()
	fixture.Check(t, func(rt *rapid.T) {
		c := &clock{1_800_000_000_000}
		s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: memdisk.New(), Clock: c.now, ByHand: true})
		if err != nil {
			rt.Fatal(err)
		}
		defer s.Close()
		ms, limit := rapid.Int64Range(-1, 5000).Draw(rt, "retention.ms"), rapid.Int64Range(-1, 3000).Draw(rt, "retention.bytes")
		if err := s.CreateTopic("t", 1, map[string]string{
			"retention.ms": fmt.Sprint(ms), "retention.bytes": fmt.Sprint(limit), "segment.bytes": "300",
			"segment.ms": fmt.Sprint(rapid.Int64Range(1, 5000).Draw(rt, "segment.ms")), "file.delete.delay.ms": "0",
		}); err != nil {
			rt.Fatal(err)
		}
		p, _ := s.Partition(naming.TopicPartition{Topic: "t", Partition: 0})
		next, start := int64(0), int64(0)
		for range rapid.IntRange(1, 40).Draw(rt, "steps") {
			c.ms += rapid.Int64Range(-500, 2000).Draw(rt, "passes")
			switch rapid.IntRange(0, 5).Draw(rt, "step") {
			case 0:
				start = max(start, checkRetention(rt, s, p, c.ms, ms, limit))
			case 1:
				before := rapid.Int64Range(-2, next+2).Draw(rt, "before")
				got, err := p.DeleteRecords(before)
				if bad := before < -1 || before > next; bad != errors.Is(err, partition.ErrOffsetOutOfRange) || !bad && err != nil {
					rt.Fatalf("delete records below %d of %d: %v", before, next, err)
				} else if !bad {
					if before == partition.HighWatermark {
						before = next
					}
					if start = max(start, before); got != start {
						rt.Fatalf("the log starts at %d, not %d", got, start)
					}
				}
			default:
				if _, err := p.Append(format.ProducerRecord{Timestamp: -1, Value: make([]byte, rapid.IntRange(0, 200).Draw(rt, "size"))}); err != nil {
					rt.Fatal(err)
				}
				next++
			}
			if p.LogStartOffset() != start || p.EndOffset() != next || len(p.Views.Log.Segments()) == 0 {
				rt.Fatalf("log of %d to %d, segments %v, not from %d to %d", p.LogStartOffset(), p.EndOffset(), bases(p), start, next)
			}
			for offset := range next {
				if _, err := p.Locate(offset); (err == nil) != (offset >= start) {
					rt.Fatalf("offset %d of a log from %d: %v", offset, start, err)
				}
			}
		}
	})
}

// checkRetention applies retention. It returns the log start offset.
func checkRetention(rt *rapid.T, s *logstore.Store, p *logstore.Partition, now, ms, limit int64) int64 {
	start := p.LogStartOffset()
	before := p.Views.Log.Segments()
	newest, size := make([]int64, len(before)), p.Bytes()
	for i, seg := range before {
		newest[i], _ = seg.MaxTimestamp()
	}
	if _, err := s.ApplyRetentionToTopics(teststore.AllTopics); err != nil {
		rt.Fatal(err)
	}
	after := p.Views.Log.Segments()
	for i, seg := range before {
		old := ms >= 0 && now-newest[i] > ms && seg.Size() > 0
		large := limit >= 0 && size-seg.Size() >= limit && seg.Size() > 0
		below := i+1 < len(before) && before[i+1].Base <= start
		if seg.Gone() != (below || old || large) {
			rt.Fatalf("segment %d of %d (newest %d, now %d, %d bytes of %d): deleted %v", i, len(before), newest[i], now, seg.Size(), size, seg.Gone())
		}
		if !seg.Gone() {
			if after[0] != seg {
				rt.Fatalf("segment %d is not the first one", seg.Base)
			}
			break
		}
		size -= seg.Size()
	}
	return max(p.LogStartOffset(), after[0].Base)
}
