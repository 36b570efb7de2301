package metalog

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// TestSnapshot: records that were deleted from the log are read from its newest snapshot.
func TestSnapshot(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	tp := naming.TopicPartition{Topic: layout.MetadataTopic, Partition: 0}
	meta := filepath.Join(dir, tp.String())
	all, err := os.ReadFile(filepath.Join(meta, layout.SegmentFile(0, layout.SuffixLog)))
	if err != nil {
		t.Fatal(err)
	}
	// The first batches become a snapshot, the others the log.
	sc, cut, next := batch.NewScanner(bytes.NewReader(all), 0, int64(len(all))), int64(0), int64(0)
	for sc.Next() && next < 300 {
		cut, next = sc.End(), sc.Header().NextOffset()
	}
	for name, content := range map[string][]byte{
		fmt.Sprintf("%020d-0000000001.checkpoint", next): all[:cut],
		layout.SegmentFile(next, layout.SuffixLog):       all[cut:],
	} {
		if err := os.WriteFile(filepath.Join(meta, name), content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Remove(filepath.Join(meta, layout.SegmentFile(0, layout.SuffixLog))); err != nil {
		t.Fatal(err)
	}
	log := testlog.NewDir(dir, false).Open(t, tp)
	var configs TopicConfigs
	for topic, want := range map[string]string{"compacted": "compact", "compacted-zstd": "compact", "edge": ""} {
		if config, err := configs.Get(log, topic); err != nil || config["cleanup.policy"] != want {
			t.Errorf("%s has %v, %v, want cleanup.policy %q", topic, config, err, want)
		}
	}
}

// configRecord returns the value of a record that sets a key of a topic's configuration.
func configRecord(topic, key, value string) []byte {
	record := []byte{1, 4, 0, 2} // the frame, ConfigRecord, its version, and that it is for a topic
	for _, s := range []string{topic, key, value} {
		record = append(append(record, byte(len(s)+1)), s...)
	}
	return append(record, 0)
}

// TestNewerSnapshot checks that a snapshot replaces what was read before, if the log has lost the
// records between them.
func TestNewerSnapshot(t *testing.T) {
	log := testlog.NewDir(t.TempDir(), true).Open(t, naming.TopicPartition{Topic: layout.MetadataTopic, Partition: 0})
	p := produce.New(log)
	if _, err := p.Append(format.ProducerRecord{Value: configRecord("t", "cleanup.policy", "compact")}); err != nil {
		t.Fatal(err)
	}
	var configs TopicConfigs
	if config, err := configs.Get(log, "t"); err != nil || config["cleanup.policy"] != "compact" {
		t.Errorf("before the snapshot: %v, %v", config, err)
	}
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	b.AppendValue(1000, configRecord("t", "retention.ms", "1"))
	snapshot, err := b.Finish()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(log.Path("00000000000000000002-0000000001.checkpoint"), snapshot, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Append(format.ProducerRecord{Value: []byte("a record that removes cleanup.policy")}); err != nil {
		t.Fatal(err)
	}
	if _, err := log.DeleteRecords(partition.HighWatermark); err != nil {
		t.Fatal(err)
	}
	config, err := configs.Get(log, "t")
	if diff := cmp.Diff(map[string]string{"retention.ms": "1"}, config); diff != "" || err != nil {
		t.Error(err, diff)
	}
}

// TestTruncatedLog checks that truncated records don't apply anymore, even if as many are appended
// afterwards.
func TestTruncatedLog(t *testing.T) {
	log := testlog.NewDir(t.TempDir(), true).Open(t, naming.TopicPartition{Topic: layout.MetadataTopic, Partition: 0})
	set := func(key, value string) {
		t.Helper()
		if _, err := produce.New(log).Append(format.ProducerRecord{Value: configRecord("t", key, value)}); err != nil {
			t.Fatal(err)
		}
	}
	var configs TopicConfigs
	check := func(want map[string]string) {
		t.Helper()
		got, err := configs.Get(log, "t")
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Error(err, diff)
		}
	}
	set("cleanup.policy", "delete")
	set("cleanup.policy", "compact")
	check(map[string]string{"cleanup.policy": "compact"})
	if _, err := log.TruncateTo(1); err != nil {
		t.Fatal(err)
	}
	set("retention.ms", "1")
	set("retention.bytes", "2")
	check(map[string]string{"cleanup.policy": "delete", "retention.ms": "1", "retention.bytes": "2"})
}
