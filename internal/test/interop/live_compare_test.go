package interop

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"klogfs/internal/test/fixture"
)

// nullable is a key, a value or a header that may be null.
type nullable struct {
	valid bool
	s     string
}

func nullableOf(b []byte) nullable { return nullable{b != nil, string(b)} }

// UnmarshalJSON decodes a string, or an object with the bytes in base64 if they are not valid
// UTF-8.
func (c *nullable) UnmarshalJSON(b []byte) error {
	*c = nullable{}
	if string(b) == "null" {
		return nil
	}
	c.valid = true
	if b[0] == '"' {
		return json.Unmarshal(b, &c.s)
	}
	var coded struct{ Base64 string }
	if err := json.Unmarshal(b, &coded); err != nil {
		return err
	}
	plain, err := base64.StdEncoding.DecodeString(coded.Base64)
	c.s = string(plain)
	return err
}

// consumedRecord is a record that a consumer has received, or a line of records.jsonl.
type consumedRecord struct {
	Offset, Timestamp int64
	Key, Value        nullable
	Headers           [][2]nullable
}

func (c *consumedRecord) equal(d *consumedRecord) bool {
	return c.Offset == d.Offset && c.Timestamp == d.Timestamp && c.Key == d.Key && c.Value == d.Value &&
		slices.Equal(c.Headers, d.Headers)
}

// header returns the value of the first header with this name.
func (c *consumedRecord) header(name string) string {
	for _, h := range c.Headers {
		if h[0].s == name {
			return h[1].s
		}
	}
	return ""
}

// consumeAll returns all records that a consumer receives from partition 0 of a topic.
func consumeAll(t *testing.T, addr, topic, isolation string) []consumedRecord {
	t.Helper()
	level, end := kgo.ReadUncommitted(), (*kadm.Client).ListEndOffsets
	if isolation == readCommitted {
		level, end = kgo.ReadCommitted(), (*kadm.Client).ListCommittedOffsets
	}
	c := newClient(t, addr, kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ends, err := end(kadm.NewClient(c), ctx, topic)
	last, ok := ends.Lookup(topic, 0)
	if err := errors.Join(err, last.Err); err != nil || !ok {
		t.Fatalf("end of %s: %v", topic, err)
	}
	starts, err := kadm.NewClient(c).ListStartOffsets(ctx, topic)
	first, ok := starts.Lookup(topic, 0)
	if err := errors.Join(err, first.Err); err != nil || !ok {
		t.Fatalf("start of %s: %v", topic, err)
	}
	var all []consumedRecord
	for next := first.Offset; next < last.Offset; {
		fetches := c.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("consume %s: at %d of %d: %v", topic, next, last.Offset, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			next = r.Offset + 1
			if !r.Attrs.IsControl() && r.Offset < last.Offset {
				all = append(all, recordOf(r))
			}
		})
	}
	return all
}

func recordOf(r *kgo.Record) consumedRecord {
	one := consumedRecord{Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(), Key: nullableOf(r.Key), Value: nullableOf(r.Value)}
	for _, h := range r.Headers {
		one.Headers = append(one.Headers, [2]nullable{nullableOf([]byte(h.Key)), nullableOf(h.Value)})
	}
	return one
}

// mountedRecords returns the records in records.jsonl of partition 0 of a topic.
func mountedRecords(t *testing.T, m *mount, topic string) []consumedRecord {
	t.Helper()
	f, err := os.Open(m.path(topic+"-0", "records.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }() // it was only read
	var all []consumedRecord
	for d := json.NewDecoder(f); d.More(); {
		var r consumedRecord
		if err := d.Decode(&r); err != nil {
			t.Fatalf("records.jsonl of %s: %v", topic, err)
		}
		all = append(all, r)
	}
	return all
}

// mountedTopics returns the topics of a mount that consumers can read, except those that
// createAndDeleteTopics creates. Each of them has a single partition.
func mountedTopics(t *testing.T, m *mount) []string {
	t.Helper()
	entries, err := os.ReadDir(m.path("topics"))
	if err != nil {
		t.Fatal(err)
	}
	var topics []string
	for _, e := range entries {
		topics = append(topics, e.Name())
	}
	for topic := range liveTopics {
		if !slices.Contains(topics, topic) {
			t.Errorf("topics/ has no %s: %v", topic, topics)
		}
	}
	return slices.DeleteFunc(topics, func(name string) bool {
		// Consumers can't read __cluster_metadata.
		return strings.HasPrefix(name, shortLived) || name == "__cluster_metadata"
	})
}

// compareMounts checks that the mounts have the same records that a consumer receives.
func (l *live) compareMounts(t *testing.T) {
	t.Helper()
	for isolation, m := range l.mounts {
		for _, topic := range mountedTopics(t, m) {
			compareTopic(t, m, l.b.Addr(), topic, isolation, -1)
		}
	}
}

// compareTopic waits until a mount has the same records of a topic that a consumer receives.
// This may take some time, because the broker may still compact and delete records. Unless end
// is −1, the consumer's records from offset end on are ignored.
func compareTopic(t *testing.T, m *mount, addr, topic, isolation string, end int64) {
	t.Helper()
	begun := time.Now()
	fixture.Until(t, func() error {
		want, got := consumeAll(t, addr, topic, isolation), mountedRecords(t, m, topic)
		for end >= 0 && len(want) > 0 && want[len(want)-1].Offset >= end {
			want = want[:len(want)-1]
		}
		if len(want) == 0 && liveTopics[topic] != nil {
			return fmt.Errorf("%s, %s: the consumer has received no records", topic, isolation)
		}
		for i := range min(len(want), len(got)) {
			if !want[i].equal(&got[i]) {
				return fmt.Errorf("%s, %s: record %d is %.400v for the consumer, but %.400v in the mount", topic, isolation, i, want[i], got[i])
			}
		}
		if len(want) != len(got) {
			return fmt.Errorf("%s, %s: the consumer has received %d records, the mount has %d", topic, isolation, len(want), len(got))
		}
		t.Logf("%s, %s: %d records are the same, after %v", topic, isolation, len(got), time.Since(begun))
		return nil
	})
}
