package logstore_test

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
)

// Each of these compiles only if the deprecated types are those that the methods return.
var (
	_ func(*logstore.Store) *logstore.AppendCounters                         = (*logstore.Store).Appends
	_ func(*logstore.Store) *logstore.CleanerCounters                        = (*logstore.Store).Cleaner
	_ func(*logstore.Store) *logstore.CompactionPass                         = (*logstore.Store).LastCompaction
	_ func(*logstore.Store) []logstore.GroupLag                              = (*logstore.Store).GroupLags
	_ func(*logstore.Store) *logstore.Progress                               = (*logstore.Store).Warming
	_ func(*logstore.TopicLog) *logstore.KeyList                             = (*logstore.TopicLog).Keys
	_ func(*logstore.TopicLog) *logstore.KeysStatus                          = (*logstore.TopicLog).KeysStatus
	_ func(*logstore.TopicLog) *logstore.RefusedLine                         = (*logstore.TopicLog).Refused
	_ func(*logstore.Partition) logstore.Config                              = (*logstore.Partition).Config
	_ func(*logstore.Partition) logstore.PartitionStatus                     = (*logstore.Partition).Status
	_ func(*logstore.Partition) []logstore.Cut                               = (*logstore.Partition).Cuts
	_ func(*logstore.Partition) *logstore.OffsetRange                        = (*logstore.Partition).Lost
	_ func(*logstore.Partition) *logstore.BatchWriter                        = (*logstore.Partition).NewBatchWriter
	_ func(*logstore.Partition) (logstore.Discarded, error)                  = (*logstore.Partition).DiscardCorrupt
	_ func(*logstore.Partition) ([]logstore.RawFile, error)                  = (*logstore.Partition).RawFiles
	_ func(*logstore.Partition, string) (*logstore.RawReader, error)         = (*logstore.Partition).OpenRaw
	_ func(*logstore.Partition, []byte) (logstore.AppendInfo, error)         = (*logstore.Partition).AppendBatch
	_ func(*logstore.Partition, int64) *logstore.Offsets                     = (*logstore.Partition).Offsets
	_ func(*logstore.Partition, int64) (logstore.Location, error)            = (*logstore.Partition).Locate
	_ func(*logstore.Partition, logstore.Format) (*logstore.Follower, error) = (*logstore.Partition).Follow
	_ func(*logstore.View) *logstore.Reader                                  = (*logstore.View).Open
	_ func(*logstore.Reader, int64, int) (*logstore.Bytes, error)            = (*logstore.Reader).Read
	_ func(logstore.Location) (*logstore.Span, bool, error)                  = logstore.Location.Span
	_ func(logstore.Location, logstore.RecordPart) *logstore.RecordReader    = logstore.Location.Open
)

// topicInMemory returns a new store and the only partition of its topic t.
func topicInMemory(t *testing.T) (*logstore.Store, *logstore.Partition) {
	t.Helper()
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New(), Config: logstore.ServerConfig{"offsets.topic.num.partitions": "1"}})
	return s, teststore.NewTopic(t, s, "t", nil)
}

func TestDeprecatedWriters(t *testing.T) {
	s, p := topicInMemory(t)
	for _, to := range []logstore.Target{p, teststore.TopicLog(t, s, "t")} {
		lines, value := logstore.NewLineWriter(to, logstore.FormatTSV), logstore.NewValueWriter(to, []byte("b"))
		io.WriteString(lines, "a\t1\n")
		io.WriteString(value, "2")
		err := errors.Join(lines.Flush(), value.Flush(), logstore.Produce(to, logstore.ProducerRecord{Key: []byte("c"), Value: []byte("3")}), to.Sync())
		if err != nil || !to.Writable() || to.Deleted() || to.ModTime().IsZero() {
			t.Fatalf("%s: %v, writable %t, deleted %t, changed at %v", to.Name(), err, to.Writable(), to.Deleted(), to.ModTime())
		}
	}
	const each = "a\t1\nb\t2\nc\t3\n"
	if got := teststore.Text(t, p, logstore.FormatTSV); got != each+each {
		t.Errorf("the partition has %q", got)
	}
	if got := logstore.PartitionForKey([]byte("foobar"), 1000); got != 166 {
		t.Errorf("the partition for foobar is %d", got)
	}
}

func TestDeprecatedProduceTimestamp(t *testing.T) {
	_, p := topicInMemory(t)
	for _, ms := range []int64{0, 5000, -1} {
		if err := logstore.Produce(p, logstore.ProducerRecord{Timestamp: ms}); err != nil {
			t.Fatal(err)
		}
		got, err := p.Latest()
		if err != nil || ms >= 0 && got.Timestamp != ms || ms < 0 && got.Timestamp < 1e12 {
			t.Errorf("Timestamp %d is stored as %d, %v", ms, got.Timestamp, err)
		}
	}
}

func TestDeprecatedJSON(t *testing.T) {
	r := batch.Record{Offset: 7, Timestamp: 1000, Key: []byte("k"), Value: []byte("v\n")}
	got := logstore.AppendJSON([]byte("["), logstore.TopicPartition{Topic: "t", Partition: 1}, &batch.Header{Magic: 2}, &r)
	const want = `[{"topic":"t","partition":1,"offset":7,"timestamp":1000,"timestampType":"CreateTime","leaderEpoch":0,"key":"k","value":"v\n","headers":[]}`
	if string(got) != want {
		t.Errorf("AppendJSON:\n%s, want\n%s", got, want)
	}
	if got := logstore.AppendJSONBytes([]byte("["), []byte{0xff}); string(got) != `[{"base64":"/w=="}` {
		t.Errorf("AppendJSONBytes: %s", got)
	}
}

func TestDeprecatedValidation(t *testing.T) {
	_, isolationErr := logstore.ParseIsolation("dirty")
	for name, c := range map[string]struct{ got, want error }{
		"group":             {logstore.ValidateGroup("g"), nil},
		"empty group":       {logstore.ValidateGroup(""), logstore.ErrInvalidGroup},
		"server":            {logstore.ValidateServerConfig(logstore.ServerConfig{"log.retention.hours": "1"}), nil},
		"server, topic key": {logstore.ValidateServerConfig(logstore.ServerConfig{"retention.ms": "1"}), logstore.ErrInvalidConfig},
		"topic":             {logstore.ValidateTopicConfig(map[string]string{"retention.ms": "1"}), nil},
		"topic, no value":   {logstore.ValidateTopicConfig(map[string]string{"retention.ms": ""}), logstore.ErrInvalidConfig},
		"change, no value":  {logstore.ValidateTopicConfigChanges(map[string]string{"retention.ms": ""}), nil},
		"change, bad key":   {logstore.ValidateTopicConfigChanges(map[string]string{"nope": ""}), logstore.ErrInvalidConfig},
		"isolation":         {isolationErr, logstore.ErrInvalidConfig},
	} {
		if !errors.Is(c.got, c.want) {
			t.Errorf("%s: %v, want %v", name, c.got, c.want)
		}
	}
	if got, err := logstore.ParseIsolation("read_committed"); got != logstore.ReadCommitted || err != nil {
		t.Errorf("read_committed: %v, %v", got, err)
	}
	if !logstore.IsServerKey("num.partitions") || logstore.IsServerKey("retention.ms") {
		t.Error("num.partitions must be a server key, and retention.ms must not")
	}
}

func TestDeprecatedTransactions(t *testing.T) {
	_, p := topicInMemory(t)
	teststore.Produce(t, p, "a")
	if _, err := p.AppendBatch(testbatch.Sent(t, 1000, true, 1, 1, 0, 2)); err != nil {
		t.Fatal(err)
	}
	if stable, err := p.LastStableOffset(); stable != 1 || err != nil {
		t.Errorf("the last stable offset is %d, %v", stable, err)
	}
	for want, raw := range map[error][]byte{
		logstore.ErrOutOfOrderSequence: testbatch.Sent(t, 1000, true, 1, 1, 9, 1),
		logstore.ErrProducerFenced:     testbatch.Sent(t, 1000, true, 1, 0, 2, 1),
		logstore.ErrInvalidTxnState:    testbatch.Sent(t, 1000, false, 1, 1, 2, 1),
	} {
		if _, err := p.AppendBatch(raw); !errors.Is(err, want) || !errors.Is(err, logstore.ErrInvalidBatch) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestDeprecatedRemoved(t *testing.T) {
	_, p := topicInMemory(t)
	teststore.Produce(t, p, "a")
	bytes, removed := p.Bytes(), p.Removed()
	teststore.Roll(t, p)
	teststore.Produce(t, p, "b")
	before := p.Segments()
	if _, err := p.DeleteRecords(1); err != nil {
		t.Fatal(err)
	}
	if before != 2 || p.Segments() != 1 || removed.Segments.Load() != 1 || removed.Bytes.Load() != bytes {
		t.Errorf("%d of %d segments are left, %d with %d bytes were removed", p.Segments(), before, removed.Segments.Load(), removed.Bytes.Load())
	}
}

func TestDeprecatedTruncation(t *testing.T) {
	for name, c := range map[string]struct {
		leader logstore.EpochEnd
		end    int64
		done   bool
	}{
		"the leader knows nothing": {logstore.UnknownEpochEnd, 4, true},
		"no epoch":                 {logstore.EpochEnd{LeaderEpoch: -1, EndOffset: 1}, 1, true},
		"the leader has less":      {logstore.EpochEnd{LeaderEpoch: 2, EndOffset: 3}, 3, true},
		"the leader has more":      {logstore.EpochEnd{LeaderEpoch: 0, EndOffset: 9}, 2, true},
		"an epoch between ours":    {logstore.EpochEnd{LeaderEpoch: 1, EndOffset: 1}, 2, false},
	} {
		t.Run(name, func(t *testing.T) {
			p := withTwoEpochs(t)
			if got := p.OffsetForLeaderEpoch(1); got != (logstore.EpochEnd{LeaderEpoch: 0, EndOffset: 2}) {
				t.Fatalf("epoch 1 ends at %+v", got)
			}
			if end, done, err := p.TruncateToEpoch(c.leader); end != c.end || done != c.done || err != nil {
				t.Errorf("end %d, done %t, %v; want %d, %t", end, done, err, c.end, c.done)
			}
			if end, err := p.TruncateTo(1); end != 1 || err != nil || teststore.Text(t, p, logstore.FormatValues) != "a\n" {
				t.Errorf("TruncateTo(1): %d, %v", end, err)
			}
		})
	}
}

// withTwoEpochs returns a partition that has the offsets 0 and 1 in leader epoch 0, and 2 and 3 in epoch 2.
func withTwoEpochs(t *testing.T) *logstore.Partition {
	t.Helper()
	var log []byte
	for offset, value := range []string{"a", "b", "c", "d"} {
		raw := testbatch.Values(t, int64(offset), 1000, value)
		binary.BigEndian.PutUint32(raw[12:], uint32(offset/2*2)) // the leader epoch, which the checksum doesn't cover
		log = append(log, raw...)
	}
	dir := testbatch.Broker(t, map[int64][]byte{0: log})
	if err := os.WriteFile(filepath.Join(dir, "p-0", "leader-epoch-checkpoint"), []byte("0\n2\n0 0\n2 2\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	return teststore.Partition(t, teststore.Open(t, dir, logstore.Options{Adopt: true}), "p-0")
}

func TestDeprecatedUnread(t *testing.T) {
	s, p := topicInMemory(t)
	teststore.Produce(t, p, "a", "bb", "ccc")
	teststore.Commit(t, s, "g", "t-0", 1)
	for group, want := range map[string]int64{"g": 7, "new": 9} {
		if got, err := s.Unread(group, p.TopicPartition(), logstore.FormatValues); got != want || err != nil {
			t.Errorf("%s has %d unread bytes, %v; want %d", group, got, err, want)
		}
	}
	if _, err := s.Unread("g", logstore.TopicPartition{Topic: "nope"}, logstore.FormatValues); !errors.Is(err, logstore.ErrUnknownTopic) {
		t.Errorf("an unknown topic: %v", err)
	}
}

func TestDeprecatedCheck(t *testing.T) {
	log := testbatch.Values(t, 0, 1000, "a")
	log[len(log)-2] ^= 1
	dir := testbatch.Broker(t, map[int64][]byte{0: log, 1: testbatch.Values(t, 1, 1000, "b")})
	damaged := map[string]bool{}
	sum, err := logstore.Check(t.Context(), []string{dir}, logstore.CheckOptions{Found: func(f logstore.Finding) {
		damaged[f.File] = damaged[f.File] || f.Damage
	}})
	if err != nil || sum.Segments != 2 || sum.Damage == 0 || !damaged["00000000000000000000.log"] {
		t.Errorf("%+v, %v; damaged files: %v", sum, err, damaged)
	}
}
