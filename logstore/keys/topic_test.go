package keys

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// TestKeyInSeveralPartitions checks that the latest timestamp wins, also that of a tombstone, as after partitions were added.
func TestKeyInSeveralPartitions(t *testing.T) {
	topic, partitions := newPartitions(t, 3)
	k := []byte("k")
	home := produce.PartitionForKey(k, 3)
	other, third := (home+1)%3, (home+2)%3
	const none = -1
	for _, step := range []struct {
		to        int
		timestamp int64
		value     []byte
		want      int
	}{
		{other, 10, k, other},
		{home, 20, nil, none},
		{third, 15, k, none},
		{home, 30, k, home},
		{other, 40, nil, none},
		{third, 50, k, third},
		{home, 50, k, home},
	} {
		if _, err := partitions[step.to].Append(format.ProducerRecord{Timestamp: step.timestamp, Key: k, Value: step.value}); err != nil {
			t.Fatal(err)
		}
		at, _, err := topic.Find(k)
		if errors.Is(err, layout.ErrNoRecord) {
			at, err = none, nil
		}
		listed, listErr := listAll(t, topic)
		if at != step.want || err != nil || listErr != nil || len(listed) != min(step.want+1, 1) {
			t.Errorf("after %+v: found in %d, %v, and listed %q, %v", step, at, err, listed, listErr)
		}
	}
}

// TestKeyBeforeDamage checks that a key doesn't get an older value if its newest one may be damaged.
func TestKeyBeforeDamage(t *testing.T) {
	p := newTopic(t, nil)
	p.put("a", []byte("old"))
	p.put("a", []byte("damaged"))
	p.put("b", []byte("later"))
	flipByteOf(t, p.Producer, "damaged")

	for _, key := range []string{"a", "unknown"} {
		if _, _, err := p.Find([]byte(key)); !batch.IsCorruption(err) {
			t.Errorf("the key %s: %v", key, err)
		}
	}
	if _, _, err := p.Find([]byte("b")); err != nil {
		t.Error(err)
	}
	if _, err := listAll(t, p.Stored); !batch.IsCorruption(err) {
		t.Errorf("the list ends with %v", err)
	}
	p.Stored[0] = NewFollower(p.Log, NewBudget(1<<20, disk.OS{}, ""), true)
	if diff := cmp.Diff(map[string]string{"a": "old", "b": "later"}, p.list()); diff != "" {
		t.Errorf("if damage is skipped: %s", diff)
	}
}

// TestDamageInOtherPartition checks the same for a key that has moved, for example because partitions were added.
func TestDamageInOtherPartition(t *testing.T) {
	const count = 3
	for old := range count {
		for _, moved := range []int{(old + 1) % count, (old + 2) % count} {
			topic, partitions := newPartitions(t, count)
			testTopic{Producer: partitions[old], t: t}.put("k", []byte("old"))
			testTopic{Producer: partitions[moved], t: t}.put("k", []byte("damaged"))
			flipByteOf(t, partitions[moved], "damaged")
			if _, _, err := topic.Find([]byte("k")); !batch.IsCorruption(err) {
				t.Errorf("moved from %d to %d: %v", old, moved, err)
			}

			topic[moved] = NewFollower(partitions[moved].Log, topic[old].table.budget, true)
			if at, _, err := topic.Find([]byte("k")); at != old || err != nil {
				t.Errorf("moved from %d to %d, and damage is skipped: found in %d, %v", old, moved, at, err)
			}
		}
	}
}

// newPartitions returns an empty topic, and the producers of its partitions.
func newPartitions(t *testing.T, count int32) (topic Stored, partitions []*produce.Producer) {
	t.Helper()
	d := testlog.NewDir(t.TempDir(), true)
	budget := NewBudget(1<<20, disk.OS{}, "")
	for i := range count {
		p := produce.New(d.Open(t, naming.TopicPartition{Topic: "t", Partition: i}))
		partitions = append(partitions, p)
		topic = append(topic, NewFollower(p.Log, budget, false))
	}
	return topic, partitions
}

// flipByteOf damages a text in a partition's first segment.
func flipByteOf(t *testing.T, p *produce.Producer, text string) {
	t.Helper()
	name := p.Segments()[0].Path(layout.SuffixLog)
	log, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	log[bytes.Index(log, []byte(text))] ^= 1
	fixture.WriteFile(t, name, log)
}

// TestTombstonesDontPileUp checks that an index doesn't grow with the keys that were deleted long ago.
func TestTombstonesDontPileUp(t *testing.T) {
	p := newTopic(t, nil)
	for round, count := range []int{10_000, 11_000} {
		records := make([]format.ProducerRecord, count)
		for i := range records {
			records[i] = format.ProducerRecord{Timestamp: -1, Key: fmt.Append(nil, round, "/", i)}
		}
		if _, err := p.Append(records...); err != nil {
			t.Fatal(err)
		}
		if err := p.Stored[0].CatchUp(); err != nil {
			t.Fatal(err)
		}
	}
	before := p.Stored[0].table.used
	if _, err := p.DeleteRecords(partition.HighWatermark); err != nil { // in place of the cleaner
		t.Fatal(err)
	}
	p.put("k", []byte("v"))
	if listed := p.list(); len(listed) != 1 || before != 21_000 || p.Stored[0].table.used != 1 {
		t.Errorf("%v, with %d entries, and %d before", listed, p.Stored[0].table.used, before)
	}
}
