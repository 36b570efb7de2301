package interop

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/kafkatest"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// retentionCases have a topic, the ages of its records in milliseconds, and the configuration
// that the topic gets after the records were written. Records with a negative age are from the
// future.
var retentionCases = []struct {
	topic  string
	ages   []int64
	config map[string]string
}{
	{"rolled", []int64{100_000, 99_500, 99_000, 98_999, 200_000, 50_000, 49_000, 0}, nil},
	{"old", []int64{3 * hour, 2 * hour, hour / 6, 0}, map[string]string{"retention.ms": "3600000"}},
	{"pinned", []int64{-hour / 2, 3 * hour, -hour/2 - 5000, 3 * hour}, map[string]string{"retention.ms": "3600000"}},
	{"over", []int64{3 * hour, 2 * hour}, map[string]string{"retention.ms": "3600000"}},
	{"large", []int64{50_000, 40_000, 30_000, 20_000}, map[string]string{"retention.bytes": "350"}},
	{"larger", []int64{50_000, 40_000, 30_000, 20_000}, map[string]string{"retention.bytes": "0"}},
	{"cut", []int64{50_000, 40_000, 30_000, 20_000}, nil},
}

const hour = 3_600_000

// TestRetentionIsKafkas writes the same records to a broker and to a klogfs store, with the same
// configuration. Both must roll at the same offsets and keep the same segments. klogfs
// delete-records must print the same as Kafka's DeleteRecordsCommand.
func TestRetentionIsKafkas(t *testing.T) {
	k := kafkatest.Require(t)
	b := k.NewBroker(t, filepath.Join(t.TempDir(), "logs"), map[string]string{
		"log.retention.check.interval.ms": "200", "log.initial.task.delay.ms": "200", "log.segment.delete.delay.ms": "0",
	})
	b.Start()
	client := newClient(t, b.Addr(), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	admin := kadm.NewClient(client)
	dir := t.TempDir()
	s, err := logstore.Open([]string{dir}, logstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	config := map[string]string{"segment.ms": "1000", "retention.ms": "-1"}
	now := time.Now().UnixMilli()
	for _, r := range retentionCases {
		b.CreateTopic(r.topic, 1, config)
		if err := s.CreateTopic(r.topic, 1, config); err != nil {
			t.Fatal(err)
		}
		p, err := s.Partition(naming.TopicPartition{Topic: r.topic})
		if err != nil {
			t.Fatal(err)
		}
		for _, age := range r.ages {
			value := bytes.Repeat([]byte("x"), 100)
			record := &kgo.Record{Topic: r.topic, Timestamp: time.UnixMilli(now - age), Value: value}
			if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
			if _, err := p.Append(format.ProducerRecord{Timestamp: now - age, Value: value}); err != nil {
				t.Fatal(err)
			}
		}
		checkEqual(t, "segments of "+r.topic, []byte(segmentNames(t, dir, r.topic)), []byte(segmentNames(t, b.LogDir(), r.topic)))
	}

	for _, r := range retentionCases {
		if r.config == nil {
			continue
		}
		b.Admin().SetConfig(r.topic, r.config)
		if err := s.AlterTopicConfig(r.topic, r.config); err != nil {
			t.Fatal(err)
		}
	}
	file := filepath.Join(t.TempDir(), "offsets.json")
	if err := os.WriteFile(file, []byte(`{"partitions":[{"topic":"cut","partition":0,"offset":2}],"version":1}`), 0o644); err != nil {
		t.Fatal(err)
	}
	want := k.Run(t, "org.apache.kafka.tools.DeleteRecordsCommand", "--bootstrap-server", b.Addr(), "--offset-json-file", file)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	checkEqual(t, "output of klogfs delete-records", klogfsOutput(t, "delete-records", "--log-dirs", dir, "--offset-json-file", file), want)
	klogfsOutput(t, "clean", "--log-dirs", dir)

	// Each retention pass of the broker deletes all records of topic larger. After the second
	// time, at least one complete pass has covered the other topics.
	for range 2 {
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "larger", Value: []byte("x")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		waitEmpty(t, b.LogDir(), "larger")
	}
	for _, r := range retentionCases {
		if r.topic == "larger" {
			continue
		}
		checkEqual(t, "segments after retention of "+r.topic, []byte(segmentNames(t, dir, r.topic)), []byte(segmentNames(t, b.LogDir(), r.topic)))
	}
	if got := segmentNames(t, dir, "larger"); got != "00000000000000000004.log" {
		t.Errorf("larger has the segments %s after retention", got)
	}
	startAfterDeletion(t, b, admin)
}

// startAfterDeletion uses klogfs to delete records from two of the broker's logs: up to the
// middle of a segment in rolled, and all records in cut. The broker must start with the new log
// start offsets.
func startAfterDeletion(t *testing.T, b *kafkatest.Broker, admin *kadm.Client) {
	t.Helper()
	b.Stop()
	s, err := logstore.Open([]string{b.LogDir()}, logstore.Options{Adopt: true})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]int64{"rolled": 1, "cut": 4}
	for topic, before := range want {
		p, err := s.Partition(naming.TopicPartition{Topic: topic})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.DeleteRecords(before); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	checkNoDamage(t, b.LogDir(), "after klogfs deleted records")
	b.Start()
	starts, err := admin.ListStartOffsets(t.Context(), "rolled", "cut")
	if err != nil {
		t.Fatal(err)
	}
	for topic, offset := range want {
		if got, _ := starts.Lookup(topic, 0); got.Err != nil || got.Offset != offset {
			t.Errorf("the log start offset of %s in the broker is %d, want %d: %v", topic, got.Offset, offset, got.Err)
		}
	}
	if all := consumeAll(t, b.Addr(), "rolled", readUncommitted); len(all) != 7 {
		t.Errorf("a consumer received %d records of rolled, want 7", len(all))
	}
}

// segmentNames returns the names of the segments in partition 0 of a topic, separated by spaces.
func segmentNames(t *testing.T, dir, topic string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, topic+"-0", "*.log"))
	if err != nil || len(names) == 0 {
		t.Fatalf("%s has no segments in %s: %v", topic, dir, err)
	}
	for i := range names {
		names[i] = filepath.Base(names[i])
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// waitEmpty waits until partition 0 of a topic has a single segment, which is empty.
func waitEmpty(t *testing.T, dir, topic string) {
	t.Helper()
	fixture.Until(t, func() error {
		names, err := filepath.Glob(filepath.Join(dir, topic+"-0", "*.log"))
		if err == nil && len(names) == 1 {
			if info, err := os.Stat(names[0]); err == nil && info.Size() == 0 {
				return nil
			}
		}
		return fmt.Errorf("%s still has records in %v: %w", topic, names, err)
	})
}
