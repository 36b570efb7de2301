package interop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
)

// original is what Kafka has said about a topic that was backed up.
type original struct {
	name string
	// logs has the committed records of each partition.
	logs   [][]consumedRecord
	config map[string]string
	// commits has the offsets by group and partition.
	commits map[string]map[int32]kadm.OffsetResponse
}

// foreignKey is the key of records that a test writes to the target of a restore.
const foreignKey = "foreign"

func isForeign(r consumedRecord) bool { return r.Key.s == foreignKey }

// foreignRecords returns one such record for each partition.
func foreignRecords(topic string, partitions int) (records []*kgo.Record) {
	for n := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: topic, Partition: n, Key: []byte(foreignKey), Value: []byte("new")})
	}
	return records
}

// longAgo is before every default retention.
var longAgo = time.Date(2019, time.March, 1, 0, 0, 0, 0, time.UTC)

// variedRecords returns n records of a partition that are a second apart. Keys, values and headers are sometimes null or empty.
// The other values have about size bytes, and hardly compress.
func variedRecords(topic string, partition int32, n, size int, first time.Time) (records []*kgo.Record) {
	for i := range n {
		r := &kgo.Record{Topic: topic, Partition: partition, Timestamp: first.Add(time.Duration(i) * time.Second), Key: fmt.Append(nil, i)}
		for len(r.Value) < size {
			r.Value = append(r.Value, fixture.RandomText()...)
		}
		switch i % 16 {
		case 1:
			r.Key = nil
		case 3:
			r.Value = nil
		case 5:
			r.Key, r.Value = []byte{}, []byte{}
		case 7:
			r.Headers = []kgo.RecordHeader{{Key: "h", Value: []byte{0, 0xff}}, {Key: "h"}, {Key: "", Value: []byte{}}}
		}
		records = append(records, r)
	}
	return records
}

// readLogs returns what a read_committed consumer gets of each partition. No transaction may be open.
func (c *kafkaClient) readLogs(topic string) [][]consumedRecord {
	c.t.Helper()
	starts, ends := c.offsets(c.admin.ListStartOffsets, topic), c.offsets(c.admin.ListEndOffsets, topic)
	logs := make([][]consumedRecord, len(ends))
	maps.DeleteFunc(ends, func(n int32, end kadm.ListedOffset) bool { return end.Offset == starts[n].Offset })
	client := c.connect(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(attemptInterval))
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), hangTimeout)
	defer cancel()
	for len(ends) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			c.t.Fatalf("consume %s: %v", topic, err)
		}
		for r := range fetches.RecordsAll() {
			if !r.Attrs.IsControl() {
				logs[r.Partition] = append(logs[r.Partition], recordOf(r))
			}
			if r.Offset+1 >= ends[r.Partition].Offset {
				delete(ends, r.Partition)
			}
		}
	}
	return logs
}

// commitAt commits an offset in each of the first partitions of a topic, with metadata.
func (c *kafkaClient) commitAt(group, topic string, at ...int64) {
	c.t.Helper()
	var offsets kadm.Offsets
	for n, offset := range at {
		offsets.Add(kadm.Offset{Topic: topic, Partition: int32(n), At: offset, LeaderEpoch: -1, Metadata: fmt.Sprintf("%q, née %d", group, offset)})
	}
	retry(c.t, func(ctx context.Context) error { return c.admin.CommitAllOffsets(ctx, group, offsets) })
}

// commitsIn is like commits, with the metadata, and for one topic.
func (c *kafkaClient) commitsIn(group, topic string) map[int32]kadm.OffsetResponse {
	c.t.Helper()
	var offsets kadm.OffsetResponses
	retry(c.t, func(ctx context.Context) (err error) {
		offsets, err = c.admin.FetchOffsets(ctx, group)
		return cmp.Or(err, offsets.Error())
	})
	return offsets[topic]
}

func (c *kafkaClient) readOriginal(topic string, groups ...string) *original {
	c.t.Helper()
	o := &original{topic, c.readLogs(topic), c.config(topic), map[string]map[int32]kadm.OffsetResponse{}}
	for _, group := range groups {
		if commits := c.commitsIn(group, topic); len(commits) > 0 {
			o.commits[group] = commits
		}
	}
	return o
}

// recordsBefore returns the number of records before an offset.
func recordsBefore(log []consumedRecord, offset int64) int {
	n, _ := slices.BinarySearchFunc(log, offset, func(r consumedRecord, offset int64) int { return cmp.Compare(r.Offset, offset) })
	return n
}

// compareButOffsets returns an error unless two lists of records differ only in their offsets.
func compareButOffsets(got, want []consumedRecord) error {
	for i := range min(len(got), len(want)) {
		r := got[i]
		if r.Offset = want[i].Offset; !r.equal(&want[i]) {
			return fmt.Errorf("record %d is %.300s, want %.300s", i, fmt.Sprint(got[i]), fmt.Sprint(want[i]))
		}
	}
	if len(got) != len(want) {
		return fmt.Errorf("got %d records, want %d", len(got), len(want))
	}
	return nil
}

// checkRestored compares the records of a topic and the offsets of its groups with the original, and the table in stateDir with both.
func (c *kafkaClient) checkRestored(o *original, topic, stateDir string) {
	c.t.Helper()
	logs := c.readLogs(topic)
	if len(logs) != len(o.logs) {
		c.t.Fatalf("%s has %d partitions, want %d", topic, len(logs), len(o.logs))
	}
	var want []string
	for n := range logs {
		logs[n] = slices.DeleteFunc(logs[n], isForeign)
		if err := compareButOffsets(logs[n], o.logs[n]); err != nil {
			c.t.Fatalf("%s-%d: %v", topic, n, err)
		}
		for i, r := range logs[n] {
			want = append(want, fmt.Sprintln(o.name, n, o.logs[n][i].Offset, r.Offset))
		}
	}
	slices.Sort(want)
	checkEqual(c.t, "the table of offsets for "+topic, []byte(strings.Join(readOffsetTable(c.t, stateDir, topic), "")), []byte(strings.Join(want, "")))
	for group, commits := range o.commits {
		restored := c.commitsIn(group, topic)
		if len(restored) != len(commits) {
			c.t.Errorf("%s has %d offsets in %s, want %d", group, len(restored), topic, len(commits))
		}
		for n, got := range restored {
			old := commits[n]
			if read, want := recordsBefore(logs[n], got.At), recordsBefore(o.logs[n], old.At); read != want || got.Metadata != old.Metadata {
				c.t.Errorf("%s has read %d records of %s-%d, with metadata %q, want %d and %q", group, read, topic, n, got.Metadata, want, old.Metadata)
			}
		}
	}
}

// readOffsetTable returns a sorted line for each record of a restored topic: the old name, the partition, and both offsets.
func readOffsetTable(t *testing.T, stateDir, topic string) (lines []string) {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(stateDir, "*", "offsets.csv")) // the pattern is valid
	if len(names) != 1 {
		t.Fatalf("got the tables %q, want one", names)
	}
	rows, ok := strings.CutPrefix(string(readFile(t, names[0])), "old_topic,new_topic,partition,old_offset,new_offset,records\n")
	if !ok {
		t.Fatalf("%s begins with %.80q", names[0], rows)
	}
	for row := range strings.Lines(rows) {
		var oldName, newName string
		var partition, from, to, count int64
		if _, err := fmt.Sscan(strings.ReplaceAll(row, ",", " "), &oldName, &newName, &partition, &from, &to, &count); err != nil {
			t.Fatalf("row %q: %v", row, err)
		}
		for i := int64(0); i < count && newName == topic; i++ {
			lines = append(lines, fmt.Sprintln(oldName, partition, from+i, to+i))
		}
	}
	slices.Sort(lines)
	return lines
}

// awaitConfig waits until exactly these keys are set for a topic, besides some that are ignored.
func (c *kafkaClient) awaitConfig(topic string, want map[string]string, ignored ...string) {
	c.t.Helper()
	retry(c.t, func(context.Context) error {
		got := c.config(topic)
		maps.DeleteFunc(got, func(key, _ string) bool { return slices.Contains(ignored, key) })
		if diff := gocmp.Diff(want, got); diff != "" {
			return fmt.Errorf("configuration of %s (-want +got):\n%s", topic, diff)
		}
		return nil
	})
}

// withoutRetention returns the configuration that a topic has after a restore.
func withoutRetention(config map[string]string) map[string]string {
	config = maps.Clone(config)
	if config["cleanup.policy"] != "compact" {
		config["retention.ms"], config["retention.bytes"] = "-1", "-1"
	}
	return config
}

// runPrinted runs the command that ends a line of a restore's messages.
func runPrinted(t *testing.T, messages, start string, env ...string) {
	t.Helper()
	_, rest, _ := strings.Cut(messages, start)
	line, _, _ := strings.Cut(rest, "\n")
	_, command, ok := strings.Cut(line, "run: ")
	if !ok {
		t.Fatalf("no command follows %q:\n%s", start, messages)
	}
	runProgram(t, 0, "env", append(env, "sh", "-c", `PATH="$0:$PATH"; `+command, filepath.Dir(klogfsBinary(t)))...)
}

// checkUnread lets a member of a group read up to the foreign record that ends each partition. It must get what the group
// hadn't read of the originals.
func (c *kafkaClient) checkUnread(ctx context.Context, group string, originals map[string]*original) error {
	got, open := map[string][][]consumedRecord{}, 0
	for topic, o := range originals {
		if o.commits[group] != nil {
			got[topic], open = make([][]consumedRecord, len(o.logs)), open+len(o.logs)
		}
	}
	client, err := kgo.NewClient(c.options(kgo.ConsumerGroup(group), kgo.ConsumeTopics(slices.Collect(maps.Keys(got))...), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset().AtCommitted()), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(attemptInterval))...)
	if err != nil {
		return err
	}
	defer client.Close()
	for open > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("group %s: %w", group, err)
		}
		for r := range fetches.RecordsAll() {
			if isForeign(recordOf(r)) {
				open--
			} else {
				got[r.Topic][r.Partition] = append(got[r.Topic][r.Partition], recordOf(r))
			}
		}
	}
	for topic, logs := range got {
		for n, log := range originals[topic].logs {
			unread := log[recordsBefore(log, originals[topic].commits[group][int32(n)].At):]
			if differs := compareButOffsets(logs[n], unread); differs != nil {
				err = errors.Join(err, fmt.Errorf("group %s in %s-%d: %w", group, topic, n, differs))
			}
		}
	}
	return err
}

// sumOfEnds returns the sum of the high watermarks of some topics, or an error if one has no leader.
func (c *kafkaClient) sumOfEnds(topics ...string) (sum int64, _ error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), attemptTimeout)
	defer cancel()
	ends, err := c.admin.ListEndOffsets(ctx, topics...)
	ends.Each(func(o kadm.ListedOffset) { sum += o.Offset })
	return sum, cmp.Or(err, ends.Error())
}

// awaitGrowth waits until a running restore has added records to some topics.
func (c *kafkaClient) awaitGrowth(p *process, topics ...string) {
	c.t.Helper()
	first := int64(-1)
	p.await(c.t, func() bool {
		time.Sleep(attemptInterval)
		sum, err := c.sumOfEnds(topics...)
		if err == nil && first < 0 {
			first = sum
		}
		return err == nil && sum > first
	})
}
