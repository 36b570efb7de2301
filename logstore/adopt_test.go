package logstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

const (
	brokersTopicID = "PQosm9YERRCKZBcUN54Gyg"
	metadataLog    = "__cluster_metadata-0/00000000000000000000.log"
	topicLog       = "p-0/00000000000000000000.log"
)

// brokerFiles has the files of a broker's log directory, by their paths.
type brokerFiles map[string][]byte

// newBrokerFiles returns the disk of broker 7 with the topic p. Its one record has a key, and is 30 days old. Each setting
// is key=value for the topic, or has "ID:" or ":" in front for one broker or all.
func newBrokerFiles(t *testing.T, settings ...string) brokerFiles {
	records := []coordinator.MetadataRecord{
		&coordinator.TopicRecord{Name: "p", TopicID: brokersTopicID},
		&coordinator.PartitionRecord{TopicID: brokersTopicID, Replicas: []int32{7}, ISR: []int32{7}, Leader: 7},
	}
	for _, setting := range settings {
		r := &coordinator.ConfigRecord{ResourceType: coordinator.TopicResource, ResourceName: "p"}
		if broker, rest, ok := strings.Cut(setting, ":"); ok {
			r.ResourceType, r.ResourceName, setting = coordinator.BrokerResource, broker, rest
		}
		key, value, set := strings.Cut(setting, "=")
		r.Name = key
		if set {
			r.Value = &value
		}
		records = append(records, r)
	}
	records = append(records, &coordinator.ProducerIDsRecord{NextProducerID: 1000})
	var metadata []byte
	for i, r := range records {
		value, err := coordinator.EncodeMetadata(r)
		if err != nil {
			t.Fatal(err)
		}
		metadata = append(metadata, testbatch.Values(t, int64(i), 1, string(value))...)
	}
	return brokerFiles{
		metadataLog:               metadata,
		topicLog:                  testbatch.At(t, 0, batch.BuilderOptions{}, testbatch.Keyed(daysAgo(30), "old")),
		"p-0/partition.metadata":  layout.EncodePartitionMetadata(brokersTopicID),
		layout.MetaPropertiesFile: layout.EncodeMetaProperties(layout.NewUUID(), 7, layout.NewUUID()),
	}
}

func daysAgo(days int) int64 { return time.Now().AddDate(0, 0, -days).UnixMilli() }

func (f brokerFiles) writeTo(t *testing.T, d disk.FS, dir string) {
	t.Helper()
	for name, content := range f {
		name = filepath.Join(dir, name)
		if err := errors.Join(d.Mkdir(filepath.Dir(name)), layout.ReplaceFile(d, name, content)); err != nil {
			t.Fatal(err)
		}
	}
}

// retentionOf returns the policy and the limits of the topic p.
func retentionOf(t *testing.T, s *logstore.Store) string {
	t.Helper()
	c, err := s.EffectiveConfig("p")
	if err != nil {
		t.Fatal(err)
	}
	return c["cleanup.policy"].Value + " " + c["retention.ms"].Value + " " + c["retention.bytes"].Value
}

// TestAdoptedSettings: a topic has the settings of the metadata log, else the given ones, else keeps everything. They
// stay when the store is opened with other defaults.
func TestAdoptedSettings(t *testing.T) {
	t.Parallel()
	week, year := config.Server{"log.retention.hours": "168"}, config.Server{"log.retention.hours": "8760"}
	zooKeeper := func(f brokerFiles) { delete(f, metadataLog) }
	cleaned := func(f brokerFiles) {
		zooKeeper(f)
		f[layout.CleanerFile] = []byte("0\n1\np 0 1\n")
	}
	for _, tt := range []struct {
		name     string
		metadata []string
		change   func(brokerFiles)
		given    config.Server
		want     string
		warning  string
	}{
		{name: "never cleaned", metadata: []string{"cleanup.policy=Compact"}, given: week, want: "compact 604800000 -1"},
		{name: "own", metadata: []string{"retention.ms=5", "7:log.retention.ms=6", "retention.bytes=9", "unknown.key=1"}, given: week, want: "delete 5 9"},
		{name: "broker", metadata: []string{"7:log.retention.ms=6", ":log.retention.ms=7", "8:log.retention.bytes=1"}, given: week, want: "delete 6 -1"},
		{name: "cluster", metadata: []string{"7:log.retention.ms=6", "7:log.retention.ms", ":log.retention.ms=7", ":log.cleanup.policy=compact,delete"}, want: "compact,delete 7 -1"},
		{name: "given", metadata: []string{"retention.ms=5", "retention.ms"}, given: week, want: "delete 604800000 -1"},
		{name: "negative", metadata: []string{"retention.bytes=-2", ":log.retention.ms=-5"}, given: config.Server{"log.retention.ms": "1", "log.retention.bytes": "1"}, want: "delete -1 -1"},
		{name: "no policy", metadata: []string{"cleanup.policy="}, given: week, want: "delete -1 -1"},
		{name: "other policy", metadata: []string{"cleanup.policy=archive"}, given: week, want: "delete -1 -1", warning: "cleanup.policy=archive"},
		{name: "unknown", want: "delete -1 -1", warning: "forever, because their retention is unknown"},
		{name: "only bytes", metadata: []string{"retention.bytes=9"}, want: "delete -1 9", warning: "any age"},
		{
			name: "unknown broker", metadata: []string{"7:log.retention.ms=-1"}, change: func(f brokerFiles) { delete(f, layout.MetaPropertiesFile) },
			given: week, want: "delete -1 -1", warning: "which broker",
		},
		{
			name: "namesake", metadata: []string{"retention.ms=5"}, want: "delete -1 -1", warning: "forever",
			change: func(f brokerFiles) { f["p-0/partition.metadata"] = layout.EncodePartitionMetadata(layout.NewUUID()) },
		},
		{
			name: "damaged", metadata: []string{"retention.ms=5", "retention.ms=99999999999"}, given: week, want: "delete -1 -1", warning: "metadata log can't be used",
			change: func(f brokerFiles) { f[metadataLog][strings.Index(string(f[metadataLog]), "999")] ^= 1 },
		},
		{
			name: "truncated", metadata: []string{"retention.ms=5", "retention.ms=99999999999"}, want: "delete -1 -1", warning: "metadata log can't be used",
			change: func(f brokerFiles) { f[metadataLog] = f[metadataLog][:strings.Index(string(f[metadataLog]), "999")] },
		},
		{
			name: "segment missing", metadata: []string{"retention.ms=5"}, want: "delete -1 -1", warning: "metadata log can't be used",
			change: func(f brokerFiles) {
				f["__cluster_metadata-0/00000000000000000009.log"] = testbatch.Values(t, 9, 1, "")
			},
		},
		{
			name: "once compacted", metadata: []string{"cleanup.policy=compact", "cleanup.policy"}, given: week, want: "compact 604800000 -1", warning: "has no policy",
			change: func(f brokerFiles) { f[layout.CleanerFile] = []byte("0\n1\np 0 1\n") },
		},
		{name: "ZooKeeper", change: zooKeeper, want: "delete -1 -1", warning: "forever"},
		{name: "ZooKeeper given", change: zooKeeper, given: year, want: "delete 31536000000 -1", warning: "the given ones"},
		{name: "ZooKeeper kept more", change: zooKeeper, given: week, want: "delete -1 -1", warning: "the broker kept more"},
		{name: "ZooKeeper cleaned", change: cleaned, given: config.Server{"log.cleanup.policy": "delete", "log.retention.ms": "5"}, want: "compact 5 -1", warning: "check their config"},
		{
			name: "ZooKeeper keyless", given: config.Server{"log.cleanup.policy": "compact"}, want: "delete -1 -1", warning: "no key",
			change: func(f brokerFiles) {
				zooKeeper(f)
				f[topicLog] = testbatch.Values(t, 0, daysAgo(30), "old")
			},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			files, d := newBrokerFiles(t, tt.metadata...), memdisk.New()
			if tt.change != nil {
				tt.change(files)
			}
			files.writeTo(t, d, "/logs")
			var log fixture.Buffer
			s := teststore.Open(t, "/logs", logstore.Options{Disk: d, Adopt: true, Config: tt.given, Log: log.Logger()})
			warnings := strings.Join(s.AdoptionWarnings(), "\n")
			if !strings.Contains(warnings, tt.warning) || (warnings == "") != (tt.warning == "") || log.Count(tt.warning) == 0 {
				t.Errorf("the warnings are %q, want %q, also in the log", warnings, tt.warning)
			}
			first := retentionOf(t, s)
			teststore.Close(t, s)
			others := config.Server{"log.cleanup.policy": "compact,delete", "log.retention.ms": "3", "log.retention.bytes": "3"}
			if later := retentionOf(t, teststore.Open(t, "/logs", logstore.Options{Disk: d, Config: others})); first != tt.want || later != tt.want {
				t.Errorf("got %q and later %q, want %q", first, later, tt.want)
			}
		})
	}
}

// TestAdoptLongAfterStop: records that have expired since the broker stopped don't contradict the given retention.
func TestAdoptLongAfterStop(t *testing.T) {
	t.Parallel()
	dir, files := t.TempDir(), newBrokerFiles(t)
	delete(files, metadataLog)
	files[layout.HighWatermarkFile] = []byte("0\n0\n")
	files.writeTo(t, disk.OS{}, dir)
	if err := os.Chtimes(filepath.Join(dir, layout.HighWatermarkFile), time.Time{}, time.UnixMilli(daysAgo(28))); err != nil {
		t.Fatal(err)
	}
	s := teststore.Open(t, dir, logstore.Options{Adopt: true, Config: config.Server{"log.retention.hours": "168"}})
	if got := retentionOf(t, s); got != "delete 604800000 -1" {
		t.Errorf("got %s", got)
	}
}

// TestInterruptedAdoption: whenever an adoption is killed or the disk becomes full, the directories are either still the
// broker's, or have its settings and its log start offset.
func TestInterruptedAdoption(t *testing.T) {
	t.Parallel()
	dirs := []string{"/a", "/b"}
	given := config.Server{"log.retention.hours": "8760"}
	for _, cause := range []error{memdisk.ErrStopped, syscall.ENOSPC} {
		for allowed, finished := 0, false; !finished; allowed++ {
			files, d := newBrokerFiles(t, "cleanup.policy=compact,delete"), memdisk.New()
			files[topicLog] = testbatch.At(t, 0, batch.BuilderOptions{}, testbatch.Keyed(daysAgo(30), "deleted", "kept"))
			files[layout.LogStartFile] = []byte("0\n1\np 0 1\n")
			files.writeTo(t, d, "/a")
			brokerFiles{"p-1/00000000000000000000.log": files[topicLog], layout.MetaPropertiesFile: layout.EncodeMetaProperties("c", 7, layout.NewUUID())}.writeTo(t, d, "/b")
			left := allowed
			d.Fail(func(memdisk.Op) error {
				left--
				if left < 0 {
					return cause
				}
				return nil
			})
			if s, err := logstore.Open(dirs, logstore.Options{Disk: d, Adopt: true, ByHand: true, Config: given}); err == nil {
				_ = s.Close() // it fails like all other writes
			}
			finished = left >= 0
			checkAdoptionResumes(t, d.Kill(), dirs, given, fmt.Sprintf("%v after %d calls", cause, allowed))
		}
	}
}

func checkAdoptionResumes(t *testing.T, d disk.FS, dirs []string, given config.Server, when string) {
	t.Helper()
	isStore := func(dir string) bool {
		_, err := d.Stat(filepath.Join(dir, layout.MarkerFile))
		return err == nil
	}
	opts := logstore.Options{Disk: d, ByHand: true, Adopt: !isStore(dirs[1])}
	if !slices.ContainsFunc(dirs, isStore) {
		opts.Config = given
	} else if _, err := logstore.Open(dirs[:1], logstore.Options{Disk: d}); !errors.Is(err, logstore.ErrMissingDir) {
		t.Fatalf("%s: opening only one directory returns %v", when, err)
	}
	s, err := logstore.Open(dirs, opts)
	if err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	defer teststore.Close(t, s)
	got, start := retentionOf(t, s), teststore.Partition(t, s, "p-0").LogStartOffset()
	if got != "compact,delete 31536000000 -1" || start != 1 || teststore.Partition(t, s, "p-1").EndOffset() != 2 {
		t.Fatalf("%s: the topic has %q, and starts at %d", when, got, start)
	}
}

// TestAdoptRealSettings: the topics of a real broker have the keys that were set for them.
func TestAdoptRealSettings(t *testing.T) {
	t.Parallel()
	dir := fixture.Unpack(t, "logs")
	if err := os.Remove(filepath.Join(dir, layout.CleanerFile)); err != nil {
		t.Fatal(err)
	}
	s := teststore.Open(t, dir, logstore.Options{Adopt: true, Config: config.Server{"log.cleanup.policy": "delete"}})
	for _, want := range [][3]string{
		{"compacted", "cleanup.policy", "compact"},
		{naming.GroupsTopic, "cleanup.policy", "compact"},
		{"append-time", "message.timestamp.type", "LogAppendTime"},
		{layout.MetadataTopic, "retention.ms", "-1"},
	} {
		if c, err := s.TopicConfig(want[0]); err != nil || c[want[1]] != want[2] {
			t.Errorf("%s has %v, %v", want[0], c, err)
		}
	}
}

// TestFoundTopicKeepsSettings: a topic whose logs are copied into a store keeps the retention of that start.
func TestFoundTopicKeepsSettings(t *testing.T) {
	t.Parallel()
	d := memdisk.New()
	teststore.Close(t, teststore.Open(t, "/logs", logstore.Options{Disk: d}))
	brokerFiles{topicLog: newBrokerFiles(t)[topicLog]}.writeTo(t, d, "/logs")
	teststore.Close(t, teststore.Open(t, "/logs", logstore.Options{Disk: d, Config: config.Server{"log.retention.hours": "8760"}}))
	if got := retentionOf(t, teststore.Open(t, "/logs", logstore.Options{Disk: d})); got != "delete 31536000000 -1" {
		t.Errorf("got %s", got)
	}
}

// TestFoundTopicKeepsOldRecords: a copied log may be of a compacted topic, so the given retention must not empty it.
func TestFoundTopicKeepsOldRecords(t *testing.T) {
	t.Parallel()
	d := memdisk.New()
	teststore.Close(t, teststore.Open(t, "/logs", logstore.Options{Disk: d}))
	brokerFiles{topicLog: newBrokerFiles(t)[topicLog]}.writeTo(t, d, "/logs")
	s := teststore.Open(t, "/logs", logstore.Options{Disk: d, Config: config.Server{"log.retention.hours": "168"}})
	got, warnings := retentionOf(t, s), strings.Join(s.AdoptionWarnings(), "\n")
	if got != "delete -1 -1" || !strings.Contains(warnings, "forever") {
		t.Errorf("got %s, with the warnings %q", got, warnings)
	}
}
