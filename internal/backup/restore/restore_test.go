package restore_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// TestDisksOfBroker restores what a real broker has left after a clean stop, and after it was killed.
func TestDisksOfBroker(t *testing.T) {
	for _, name := range []string{"logs", "killed"} {
		for _, skip := range fixture.Sample([]bool{false, true}, 2) {
			t.Run(fmt.Sprint(name, " ", skip), func(t *testing.T) {
				dir := fixture.Unpack(t, name)
				before := fixture.States(t, dir)
				r := run(t, dir, restore.Options{SkipDamage: skip})
				backup, restored := teststore.Open(t, dir, logstore.Options{Isolation: txn.ReadCommitted}), r.open()
				for _, p := range backup.Partitions() {
					if !strings.HasPrefix(p.Name(), "__") && teststore.Text(t, p, format.JSONL) != teststore.Text(t, teststore.Partition(t, restored, p.Name()), format.JSONL) {
						t.Errorf("%s has other records", p.Name())
					}
				}
				if got, want := teststore.Committed(t, restored), teststore.Committed(t, backup); got != want || want == "" && name == "logs" {
					t.Errorf("the groups are at %s, want %s", got, want)
				}
				if name == "logs" {
					compareFiles(t, dir, r.dir, "txn-0/*.log", "txn-0/*.txnindex", "codec-*/*.log", "codec-*/*index", "codec-*/partition.metadata")
				}
				if diff := cmp.Diff(before, fixture.States(t, dir)); diff != "" {
					t.Errorf("the backup has changed:\n%s", diff)
				}
			})
		}
	}
}

// compareFiles checks that the target has equal files, but not the same ones.
func compareFiles(t *testing.T, backup, target string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		names, _ := filepath.Glob(filepath.Join(backup, pattern))
		if len(names) == 0 {
			t.Fatalf("there is no %s", pattern)
		}
		for _, name := range names {
			copied := target + strings.TrimPrefix(name, backup)
			want, _ := os.ReadFile(name)
			got, err := os.ReadFile(copied)
			var info syscall.Stat_t
			if err := errors.Join(err, syscall.Stat(copied, &info)); err != nil || !bytes.Equal(got, want) || info.Nlink != 1 {
				t.Errorf("%s has %d bytes and %d names, want %d bytes and one name: %v", copied, len(got), info.Nlink, len(want), err)
			}
		}
	}
}

func TestProducerIDs(t *testing.T) {
	for _, highest := range []int64{5, 1 << 60} {
		s := newSource(t, "a-0")
		s.value("a-0", 1, highest, "x")
		s.value("a-0", 1, math.MaxInt64, "no cluster gets that far")
		begun := time.Now().UnixMicro()
		if next := bootstrap[*coordinator.ProducerIDsRecord](run(t, s.closed(), restore.Options{AcceptLoss: true}))[0].NextProducerID; next <= highest || next < begun {
			t.Errorf("the next producer ID after %d is %d", highest, next)
		}
	}
}

func TestReplicas(t *testing.T) {
	s, dir := newSource(t, "a-0", "a-1", "a-2", "a-3"), t.TempDir()
	var brokers []restore.Node
	for id := range int32(4) {
		s.count(fmt.Sprint("a-", id), 5)
		brokers = append(brokers, restore.Node{ID: 10 + id, Dir: fmt.Sprintf("%s/%d", dir, 10+id)})
	}
	var got []string
	for _, p := range bootstrap[*coordinator.PartitionRecord](run(t, s.closed(), restore.Options{Brokers: brokers})) {
		got = append(got, fmt.Sprint(p.Replicas))
		for i, id := range p.Replicas {
			compareFiles(t, s.dir, fmt.Sprintf("%s/%d", dir, id), fmt.Sprintf("a-%d/*.log", p.PartitionID))
			if meta, _ := os.ReadFile(fmt.Sprintf("%s/%d/meta.properties", dir, id)); layout.Property(meta, "directory.id=") != p.Directories[i] {
				t.Errorf("replica %d is in the directory %s, but the broker has\n%s", id, p.Directories[i], meta)
			}
		}
	}
	if diff := cmp.Diff([]string{"[10 11 12]", "[11 12 13]", "[12 13 10]", "[13 10 11]"}, got); diff != "" {
		t.Error(diff)
	}
}

// asMirror turns a store into a mirror with some more content of cluster.json.
func asMirror(t *testing.T, dir, cluster string) string {
	fixture.WriteFile(t, filepath.Join(dir, layout.MirrorFile), []byte(`{"version":1,"clusterId":"c","keep":"cluster"}`))
	fixture.WriteFile(t, filepath.Join(dir, layout.ClusterFile), []byte(`{"clusterId":"c"`+cluster+`}`))
	fixture.WriteFile(t, filepath.Join(dir, layout.MirrorStatusFile), []byte(`{"lagRecords":12,"updated":"2026-01-02T03:04:05Z"}`))
	return dir
}

func TestConfigurationOfMirror(t *testing.T) {
	s := newSource(t, "a-0", "table-0", "other-0")
	s.must(s.AlterTopic("a", map[string]string{"retention.ms": "5", "max.message.bytes": "99"})) // from its brokers
	s.must(s.AlterTopic("table", map[string]string{"cleanup.policy": "compact"}))
	a, err := s.Topic("a")
	s.must(err)
	dir := asMirror(t, s.closed(), `,"features":{"metadata.version":14,"kraft.version":1},"outdated":{"acls":"denied"},
		"scramUsers":[{"name":"u","mechanism":"SCRAM-SHA-256","iterations":4096}],
		"topics":{"a":{"topicId":"`+a.ID+`","config":{"retention.bytes":"7","remote.storage.enable":"true","new.key":"v"}}}`)
	r := run(t, dir, restore.Options{Topics: status.Selection{Exclude: []string{"o*"}}})
	r.says("12 records behind", "acls in cluster.json may be outdated or missing: denied", "leaving out remote.storage.enable for the new cluster in a", "can't log in: u", "leaving out new.key")
	if want := time.Date(2026, 1, 2, 3, 4, 4, 0, time.UTC); !r.Complete.Equal(want) {
		t.Errorf("the mirror was up to date at %v, want %v", r.Complete, want)
	}
	var got []string
	for _, c := range bootstrap[*coordinator.ConfigRecord](r) {
		got = append(got, c.ResourceName+" "+c.Name+"="+*c.Value)
	}
	want := []string{"a max.message.bytes=99", "a retention.bytes=-1", "a retention.ms=-1", "table cleanup.policy=compact"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if !strings.HasSuffix(r.RetentionScript, "for topic in a; do\n\tkafka-configs.sh \"$@\" --alter --topic \"$topic\" --add-config retention.bytes=7,retention.ms=5\ndone\n") {
		t.Errorf("the script is:\n%s", r.RetentionScript)
	}
	features, partition := bootstrap[*coordinator.FeatureLevelRecord](r), bootstrap[*coordinator.PartitionRecord](r)[0]
	if len(features) != 1 || features[0].FeatureLevel != 14 || partition.Directories != nil {
		t.Errorf("the features are %v, and a partition is %+v", features, partition)
	}
	if r := try(t, dir, restore.Options{Passwords: map[string]string{"typo": "secret"}}); r.err == nil || !strings.Contains(r.err.Error(), "password for typo") {
		t.Errorf("with the password of an unknown user: %v", r.err)
	}
}

// TestCutAtGap: compaction leaves gaps between segments, and a consumer would wait for ever at the end of a log with one.
func TestCutAtGap(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "v"), 5: nil, 9: testbatch.Log(t, 9, 12, "v")})
	fixture.WriteFile(t, filepath.Join(dir, layout.CleanerFile), []byte("0\n1\np 0 9\n"))
	r := run(t, dir, restore.Options{Until: new(int64(1005))})
	r.says("keys may be missing in p-0")
	if p := teststore.Partition(t, r.open(), "p-0"); p.EndOffset() != 3 || p.SegmentCount() != 1 || r.CutOffsets != 9 {
		t.Errorf("the log ends at %d with %d segments, and %d offsets were cut", p.EndOffset(), p.SegmentCount(), r.CutOffsets)
	}
}

// TestCleanerCheckpoint: a broker would never remove the old values of a key before the checkpoint, but it would remove
// their tombstone.
func TestCleanerCheckpoint(t *testing.T) {
	for cleaned, want := range map[int64]int64{3: 3, 7: 6, math.MaxInt64: 0} {
		s := newSource(t, "a-0")
		s.count("a-0", 8)
		fixture.WriteFile(t, filepath.Join(s.closed(), layout.CleanerFile), fmt.Appendf(nil, "0\n1\na 0 %d\n", cleaned))
		got, err := os.ReadFile(filepath.Join(run(t, s.dir, restore.Options{}).dir, layout.CleanerFile))
		if string(got) != fmt.Sprintf("0\n1\na 0 %d\n", want) {
			t.Errorf("the checkpoint %d has become %q, %v, want %d", cleaned, got, err, want)
		}
	}
}

func TestCutByFutureTimestamp(t *testing.T) {
	s := newSource(t, "a-0")
	for _, timestamp := range []int64{1, time.Now().Add(30 * time.Minute).UnixMilli(), 2} {
		s.value("a-0", timestamp, noProducer, fmt.Sprint(timestamp))
	}
	r := run(t, s.closed(), restore.Options{Until: new(int64(5))})
	if r.says("a timestamp in the future ends a-0"); values(t, r.open(), "a-0") != "1" {
		t.Error("the log doesn't end before its first later batch")
	}
}

// TestFailureUndoesAll makes the last step fail for the second of two targets.
func TestFailureUndoesAll(t *testing.T) {
	s, dir := newSource(t, "a-0"), t.TempDir()
	s.count("a-0", 5)
	fixture.MkdirAll(t, dir+"/empty")
	r := try(t, s.closed(), restore.Options{
		Brokers: []restore.Node{{ID: 1, Dir: dir + "/new/target"}, {ID: 2, Dir: dir + "/empty"}},
		Progress: func(string) (func(int64, int64), func()) {
			return nil, func() { fixture.MkdirAll(t, dir+"/empty/meta.properties/in the way") }
		},
	})
	left, _ := filepath.Glob(dir + "/*/*")
	if _, err := os.Stat(dir + "/new"); r.err == nil || err == nil || len(left) != 1 {
		t.Errorf("the error is %v, and %q are left", r.err, left)
	}
}

// TestDeletionBeforeKill: a broker shortens its leader epochs at once when it deletes records, but saves the log start
// offset only once a minute.
func TestDeletionBeforeKill(t *testing.T) {
	for _, c := range []struct {
		name                 string
		logStart, epochStart int
		until                *int64
		want                 string
	}{
		{"never saved", 0, 4, nil, "1 2 3 4 5 6"},
		{"saved earlier", 2, 4, nil, "3 4 5 6"},
		{"all records", 0, 6, nil, "1 2 3 4 5 6"},
		{"with a cut", 0, 6, new(int64(4)), "1 2 3 4"},
		{"saved", 4, 4, nil, "5 6"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSource(t, "a-0")
			s.count("a-0", 6)
			dir := s.closed()
			fixture.WriteFile(t, filepath.Join(dir, layout.LogStartFile), fmt.Appendf(nil, "0\n1\na 0 %d\n", c.logStart))
			fixture.WriteFile(t, filepath.Join(dir, "a-0", layout.EpochFile), fmt.Appendf(nil, "0\n1\n0 %d\n", c.epochStart))
			r := run(t, dir, restore.Options{Until: c.until})
			epochs, err := os.ReadFile(filepath.Join(r.dir, "a-0", layout.EpochFile))
			if got := values(t, r.open(), "a-0"); got != c.want || string(epochs) != fmt.Sprintf("0\n1\n0 %d\n", c.logStart) {
				t.Errorf("the log has %s and the epochs %q, %v, want %s", got, epochs, err, c.want)
			}
			if c.logStart < c.epochStart {
				r.says(fmt.Sprint("a-0 before offset ", min(c.epochStart, 6-int(r.CutOffsets))))
			}
			if n := strings.Count(r.messages, "\n"); n != min(c.epochStart-c.logStart, 1) {
				t.Errorf("the messages are:\n%s", r.messages)
			}
		})
	}
}
