// Package teststore has what tests of whole stores have in common.
package teststore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// FewOffsets is the configuration of a server with a small __consumer_offsets. It makes tests with
// consumer groups faster.
var FewOffsets = config.Server{config.OffsetsPartitions: "3"}

// Open opens a store, and closes it when the test ends.
func Open(tb testing.TB, dir string, opts logstore.Options) *logstore.Store {
	tb.Helper()
	s, err := logstore.Open([]string{dir}, WithoutTimers(opts))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { Close(tb, s) })
	return s
}

// WithoutTimers disables the periodic tasks of a store, unless the options set the interval of one. Otherwise the
// cleaner and retention would change a test's logs only on machines where it takes long.
func WithoutTimers(opts logstore.Options) logstore.Options {
	for _, key := range []string{config.CleanerBackoff, config.RetentionCheck, config.FlushCheckpoint, config.ProducerIDCheck} {
		if _, set := opts.Config[key]; set {
			return opts
		}
	}
	opts.ByHand = true
	return opts
}

// Close closes a store.
func Close(tb testing.TB, s *logstore.Store) {
	tb.Helper()
	if err := s.Close(); err != nil {
		tb.Fatal(err)
	}
}

// NewTopic creates a topic with one partition.
func NewTopic(tb testing.TB, s *logstore.Store, name string, config map[string]string) *logstore.Partition {
	tb.Helper()
	if err := s.CreateTopic(name, 1, config); err != nil {
		tb.Fatal(err)
	}
	return Partition(tb, s, name+"-0")
}

// AllTopics selects each topic.
func AllTopics(string) bool { return true }

// Compacted returns the configuration of a compacted topic with a few records in each segment. more
// has keys, each followed by its value.
func Compacted(more ...string) map[string]string {
	c := map[string]string{"cleanup.policy": "compact", "segment.bytes": "1000", "file.delete.delay.ms": "0"}
	for i := 0; i < len(more); i += 2 {
		c[more[i]] = more[i+1]
	}
	return c
}

// ParsePartition parses a name such as "orders-0".
func ParsePartition(tb testing.TB, name string) naming.TopicPartition {
	tb.Helper()
	tp, err := layout.ParseTopicPartition(name)
	if err != nil {
		tb.Fatal(err)
	}
	return tp
}

// Partition returns the partition with a name such as "orders-0".
func Partition(tb testing.TB, s *logstore.Store, name string) *logstore.Partition {
	tb.Helper()
	p, err := s.Partition(ParsePartition(tb, name))
	if err != nil {
		tb.Fatal(err)
	}
	return p
}

// Produce appends lines as a program does that writes to the file write.
func Produce(tb testing.TB, p *logstore.Partition, lines ...string) {
	tb.Helper()
	text := strings.Join(lines, "\n") + "\n"
	if n, err := produce.NewLineWriter(p, format.Values).Write([]byte(text)); err != nil || n != len(text) {
		tb.Fatalf("write: %d of %d bytes, %v", n, len(text), err)
	}
}

// Put appends a record, and returns its offset. The value "-" stands for a tombstone.
func Put(tb testing.TB, p *logstore.Partition, key, value string) int64 {
	tb.Helper()
	r := format.ProducerRecord{Timestamp: -1, Key: []byte(key), Value: []byte(value)}
	if value == "-" {
		r.Value = nil
	}
	offset, err := p.Append(r)
	if err != nil {
		tb.Fatal(err)
	}
	return offset
}

// Roll begins a new segment, unless the active one is empty.
func Roll(tb testing.TB, p *logstore.Partition) {
	tb.Helper()
	if err := p.Roll(); err != nil {
		tb.Fatal(err)
	}
}

// Text returns a whole view.
func Text(tb testing.TB, p *logstore.Partition, f format.Format) string {
	tb.Helper()
	r := p.View(f).Open()
	defer r.Close()
	var out strings.Builder
	for {
		b, err := r.Read(int64(out.Len()), 1000)
		if err != nil {
			tb.Fatalf("read view at %d: %v", out.Len(), err)
		}
		if len(b.B) == 0 {
			return out.String()
		}
		out.Write(b.B)
		b.Release()
	}
}

// Value returns the value of the record at an offset.
func Value(tb testing.TB, p *logstore.Partition, offset int64) string {
	tb.Helper()
	loc, err := p.Locate(offset)
	if err != nil {
		tb.Fatalf("locate %d: %v", offset, err)
	}
	b, err := loc.ReadValue(nil)
	if err != nil {
		tb.Fatalf("read %d: %v", offset, err)
	}
	return string(b)
}

// Commit commits an offset of a group for a partition.
func Commit(tb testing.TB, s *logstore.Store, group, partition string, offset int64) {
	tb.Helper()
	if err := s.CommitOffsets(group, map[naming.TopicPartition]int64{ParsePartition(tb, partition): offset}); err != nil {
		tb.Fatal(err)
	}
}

// Committed returns the committed offsets as a list of "group partition offset".
func Committed(tb testing.TB, s *logstore.Store) string {
	tb.Helper()
	groups, err := s.Groups()
	if err != nil {
		tb.Fatal(err)
	}
	var lines []string
	for _, group := range groups {
		all, err := s.Group(group)
		if err != nil {
			tb.Fatal(err)
		}
		for tp, c := range all {
			lines = append(lines, fmt.Sprintf("%s %s %d", group, tp, c.Offset))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, ", ")
}
