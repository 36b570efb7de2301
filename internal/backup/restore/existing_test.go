package restore_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

// stoppedBroker returns options for a broker that has the empty partitions a-0 and a-1 with a configuration, and records in p-0.
func stoppedBroker(t *testing.T, config ...string) restore.Options {
	dir, id := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "v")}), layout.NewUUID()
	fixture.WriteFile(t, filepath.Join(dir, layout.LogStartFile), []byte("0\n1\np 0 2\n"))
	records := []coordinator.MetadataRecord{&coordinator.TopicRecord{Name: "a", TopicID: id}, &coordinator.PartitionRecord{TopicID: id, PartitionID: 1}}
	for _, setting := range config {
		key, value, _ := strings.Cut(setting, "=")
		record := &coordinator.ConfigRecord{ResourceType: coordinator.TopicResource, ResourceName: "a", Name: key, Value: &value}
		if key == "message.max.bytes" { // a default of all brokers
			record.ResourceType = coordinator.BrokerResource
			record.ResourceName = ""
		}
		records = append(records, record)
	}
	var values []string
	for _, r := range records {
		value, err := coordinator.EncodeMetadata(r)
		if values = append(values, string(value)); err != nil {
			t.Fatal(err)
		}
	}
	for name, log := range map[string][]byte{"a-0": nil, "a-1": nil, "__cluster_metadata-0": testbatch.Values(t, 0, 1, values...)} {
		fixture.MkdirAll(t, filepath.Join(dir, name))
		fixture.WriteFile(t, filepath.Join(dir, name, layout.SegmentFile(0, layout.SuffixLog)), log)
		fixture.WriteFile(t, filepath.Join(dir, name, layout.PartitionMetadataFile), layout.EncodePartitionMetadata(id))
	}
	return restore.Options{Existing: true, Brokers: []restore.Node{{Dir: dir}}}
}

var noRetention = []string{"retention.ms=-1", "retention.bytes=-1"}

// TestExisting restores into a cluster, and that into another one.
func TestExisting(t *testing.T) {
	s := newSource(t, "a-0", "a-1")
	s.count("a-1", 5)
	s.reopen() // for another leader epoch
	s.value("a-0", 1, 7, "committed")
	s.value("a-0", 1, 8, "open")
	s.value("a-0", 9, noProducer, "late")
	s.marker("a-0", 2, 7, batch.ControlCommit)
	backup := s.closed()
	for range 2 {
		opts := stoppedBroker(t, noRetention...)
		opts.Until, opts.Topics.Include = new(int64(5)), []string{"a"}
		id, _ := os.ReadFile(opts.Brokers[0].Dir + "/a-0/partition.metadata")
		opts.AcceptLoss = true
		r := run(t, backup, opts)
		restored := r.open()
		for partition, want := range map[string]string{"a-0": "committed", "a-1": "1 2 3 4 5", "p-0": "v2"} {
			if got := values(t, restored, partition); got != want {
				t.Errorf("%s has %q, want %q", partition, got, want)
			}
		}
		w := teststore.Partition(t, restored, "a-0").Segments()[0].Walk(0)
		for w.Next() {
			if w.Header.PartitionLeaderEpoch != 0 || w.Header.ProducerID < logcopy.Unassigned {
				t.Errorf("a batch has the header %+v", w.Header)
			}
		}
		w.Close()
		if now, _ := os.ReadFile(r.dir + "/a-0/partition.metadata"); string(now) != string(id) {
			t.Errorf("the topic has %s, and had %s", now, id)
		}
		backup = r.dir
	}
}

func TestExistingIsRefused(t *testing.T) {
	s := newSource(t, "a-0", "a-1", "b-0")
	s.must(s.AlterTopic("a", map[string]string{"cleanup.policy": "compact"}))
	if r := try(t, newSource(t, "a-0").closed(), stoppedBroker(t, "cleanup.policy=compact")); r.err == nil || !strings.Contains(r.err.Error(), "would delete") {
		t.Errorf("into a compacted topic: %v", r.err)
	}
	for want, config := range map[string][]string{"lacks partitions of b": noRetention, "would delete the old records of a": {"retention.ms=-1"}} {
		opts := stoppedBroker(t, config...)
		if strings.HasSuffix(want, " a") {
			opts.Topics.Include = []string{"a"}
		}
		if r := try(t, s.closed(), opts); r.err == nil || !strings.Contains(r.err.Error(), want) {
			t.Errorf("got %v, want %s", r.err, want)
		}
	}
}

// TestExistingAfterKill: the command was killed when only the first of a broker's directories was marked as ready.
func TestExistingAfterKill(t *testing.T) {
	s := newSource(t, "a-0", "a-1")
	s.count("a-0", 4)
	s.closed()
	opts := restore.Options{Existing: true}
	for i, id := range []string{"this run", "this run", "another run", ""} {
		dir := run(t, s.dir, stoppedBroker(t, noRetention...)).dir
		opts.Brokers = append(opts.Brokers, restore.Node{ID: int32(i), Dir: dir})
		if id != "" {
			fixture.MkdirAll(t, dir+"/unfinished-restore")
			fixture.WriteFile(t, dir+"/unfinished-restore/run", []byte(id))
			s.must(os.Rename(dir+"/a-0", dir+"/unfinished-restore/a-0"))
		}
	}
	fixture.WriteFile(t, opts.Brokers[0].Dir+"/unfinished-restore/ready", nil)
	partial := opts.Brokers[2].Dir + "/unfinished-restore"
	if r := try(t, s.dir, opts); r.err == nil || !strings.HasSuffix(r.err.Error(), "remove "+partial) {
		t.Errorf("with a copy of another run, the error is %v", r.err)
	}
	s.must(os.Remove(partial + "/run"))
	fixture.MkdirAll(t, partial+"/run")
	if r := try(t, s.dir, opts); !errors.Is(r.err, syscall.EISDIR) {
		t.Errorf("if the ID of a run can't be read, the error is %v", r.err)
	}
	s.must(os.RemoveAll(partial))
	r := try(t, s.dir, opts)
	if unfinished := (*restore.UnfinishedError)(nil); !errors.As(r.err, &unfinished) || !strings.Contains(r.err.Error(), "has only finished an earlier one") {
		t.Errorf("the error is %v", r.err)
	}
	for _, node := range opts.Brokers[:2] {
		r.dir = node.Dir
		if left, _ := filepath.Glob(r.dir + "/[ru][un]*"); values(t, r.open(), "a-0") != "1 2 3 4" || len(left) > 0 {
			t.Errorf("a-0 has %q, and %q are left", values(t, r.open(), "a-0"), left)
		}
	}
}

// TestGroupsScript runs the script with a tool that fails as Kafka's does: with exit code 0.
func TestGroupsScript(t *testing.T) {
	s := newSource(t, "a-0", "__consumer_offsets-0")
	s.count("a-0", 4)
	s.commit(1, noProducer, "active", "a-0", 1)
	s.commit(1, noProducer, "it's $(odd)", "a-0", 2)
	dir, tools := run(t, s.closed(), stoppedBroker(t, noRetention...)).dir, t.TempDir()
	s.must(os.WriteFile(tools+"/kafka-consumer-groups.sh", []byte("#!/bin/sh\necho \"$1 $2\" $(cat $5)\n[ \"$2\" != --group=active ] || echo Error\n"), 0o755))
	t.Setenv("PATH", tools+":"+os.Getenv("PATH"))
	out, err := exec.Command("sh", filepath.Join(dir, "commit-offsets.sh"), "-x").CombinedOutput()
	if want := "-x --group=active a,0,1\nError\n-x --group=it's $(odd) a,0,2\n"; string(out) != want || err == nil {
		t.Errorf("got %q, %v, want %q and an error", out, err, want)
	}
}

// TestExistingAsRoot: the broker runs as another user, and can start after each run, also after one that was refused.
func TestExistingAsRoot(t *testing.T) {
	fixture.Require(t, "root")
	s := newSource(t, "a-0", "a-1")
	s.count("a-0", 4)
	opts := stoppedBroker(t, noRetention...)
	dir := opts.Brokers[0].Dir
	fixture.WriteFile(t, dir+"/commit-offsets.sh", []byte("of an earlier restore"))
	s.must(exec.Command("chown", "-R", "12345:23456", dir).Run())
	first, second := run(t, s.closed(), opts), try(t, s.dir, opts)
	if second.err == nil || !strings.Contains(second.err.Error(), "has had records") {
		t.Errorf("the second run: %v", second.err)
	}
	if out, err := exec.Command("find", dir, "!", "-uid", "12345", "-o", "!", "-gid", "23456", "-o", "-name", ".lock").Output(); len(out) > 0 || err != nil {
		t.Errorf("the broker may be unable to write to %s, %v", out, err)
	}
	if earlier, _ := os.ReadFile(dir + "/commit-offsets.sh"); string(earlier) != "of an earlier restore" || first.GroupsFile != "commit-offsets-2.sh" {
		t.Errorf("the script is %s, and the earlier one has %q", first.GroupsFile, earlier)
	}
}
