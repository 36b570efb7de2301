package restore_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

func TestNumbersOfMirror(t *testing.T) {
	acl := func(resource, pattern, operation, permission string) string {
		return fmt.Sprintf(`{"resourceType":%q,"resourceName":"tx","patternType":%q,"principal":"User:u","host":"*","operation":%q,"permissionType":%q}`,
			resource, pattern, operation, permission)
	}
	dir := asMirror(t, newSource(t, "a-0", "__share_group_state-0").closed(), `,"acls":[`+strings.Join([]string{
		acl("TRANSACTIONAL_ID", "LITERAL", "TWO_PHASE_COMMIT", "ALLOW"), acl("20", "21", "22", "23"), acl("TRANSACTIONAL_ID", "LITERAL", "UNKNOWN", "DENY"),
	}, ",")+`],"scramUsers":[{"name":"u","mechanism":"3","iterations":4096}]`)
	r := run(t, dir, restore.Options{Passwords: map[string]string{"u": "secret"}})
	r.says(`UNKNOWN: (DENY "User:u"`, "restored by their numbers", "SCRAM mechanism of these users", "without the configurations of groups")
	var got []string
	for _, a := range bootstrap[*coordinator.ACLRecord](r) {
		got = append(got, fmt.Sprint(a.ResourceType, a.PatternType, a.Operation, a.PermissionType))
	}
	if slices.Sort(got); !slices.Equal(got, []string{"20 21 22 23", "5 3 15 3"}) {
		t.Errorf("the ACLs are %q", got)
	}
	if users := bootstrap[*coordinator.SCRAMRecord](r); len(users) != 1 || users[0].Mechanism != 3 || len(users[0].StoredKey) == 0 {
		t.Errorf("the users are %v", users)
	}
}

// TestForeignSettings: a new cluster and the commands for an existing one get only what Kafka accepts.
func TestForeignSettings(t *testing.T) {
	s := newSource(t, "a-0", "__remote_log_metadata-0")
	a, err := s.Topic("a")
	s.must(err)
	dir := asMirror(t, s.closed(), `,"groupConfigs":{"g":{"share.auto.offset.reset":"earliest","vendor.key":"v"}},
		"topics":{"a":{"topicId":"`+a.ID+`","config":{"redpanda.remote.write":"true","write.caching":"true","delete.retention.ms":"-1",
		"remote.storage.enable":"true","local.retention.ms":"1","max.decompressed.message.bytes":"99","preallocate":"TRUE","cleanup.policy":"compact"}}}`)
	warnings := []string{"__remote_log_metadata", "redpanda.remote.write", "write.caching", "delete.retention.ms", "remote.storage.enable", "local.retention.ms"}
	r := run(t, dir, restore.Options{})
	r.says(append(warnings, "leaving out vendor.key for the new cluster in group g")...)
	var got []string
	for _, c := range bootstrap[*coordinator.ConfigRecord](r) {
		got = append(got, fmt.Sprint(c.ResourceType, " ", c.ResourceName, " ", c.Name))
	}
	want := []string{"2 a cleanup.policy", "2 a index.interval.bytes", "2 a max.decompressed.message.bytes", "2 a preallocate", "32 g share.auto.offset.reset"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if names, err := filepath.Glob(r.dir + "/__remote*"); len(names) > 0 || err != nil {
		t.Errorf("the target has %q, %v", names, err)
	}

	r.messages = ""
	script, err := restore.CreateScript(t.Context(), restore.Options{Backup: []string{dir}, Warn: func(text string) { r.messages += text }})
	s.must(err)
	r.says(warnings...)
	if _, commands, _ := strings.Cut(script, "set -e\n"); commands != `kafka-topics.sh "$@" --create --if-not-exists --topic a --partitions 1`+
		" --config cleanup.policy=compact --config index.interval.bytes=100 --config max.decompressed.message.bytes=99 --config preallocate=TRUE\n" {
		t.Errorf("the script is:\n%s", script)
	}
}

// TestDiskWithTieredStorage: the broker has only the offsets from 7 on.
func TestDiskWithTieredStorage(t *testing.T) {
	dir := stoppedBroker(t, "remote.storage.enable=true").Brokers[0].Dir
	if err := os.Remove(filepath.Join(dir, "a-0", layout.SegmentFile(0, layout.SuffixLog))); err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, filepath.Join(dir, "a-0", layout.SegmentFile(7, layout.SuffixLog)), testbatch.Values(t, 7, 1, "local"))
	fixture.WriteFile(t, filepath.Join(dir, layout.LogStartFile), []byte("0\n1\na 0 2\n"))
	r := run(t, dir, restore.Options{Topics: status.Selection{Include: []string{"a"}}})
	r.says("only in tiered storage: 2 to 6 of a-0;")
	newServer(t).restore(dir, choosing(attempt{}, "--topic a")).hasItems("records", "only in tiered storage")
	if start := teststore.Partition(t, r.open(), "a-0").LogStartOffset(); start != 7 {
		t.Errorf("the log starts at %d, want 7", start)
	}
}

func TestGroupConfigsInScript(t *testing.T) {
	s := newSource(t, "a-0", "b-0", "__consumer_offsets-0")
	s.commit(1, noProducer, "of b", "b-0", 0)
	dir := asMirror(t, s.closed(), `,"groupConfigs":{"of b":{"share.auto.offset.reset":"latest"},
		"it's $(odd)":{"share.auto.offset.reset":"earliest","streams.rack.aware.assignment.tags":"x,y"}}`)
	opts, tools := stoppedBroker(t, noRetention...), t.TempDir()
	opts.Topics.Include = []string{"a"}
	s.must(os.WriteFile(tools+"/kafka-configs.sh", []byte("#!/bin/sh\nprintf '%s|' \"$@\"\nexit 1\n"), 0o755))
	t.Setenv("PATH", tools+":"+os.Getenv("PATH"))
	out, err := exec.Command("sh", filepath.Join(run(t, dir, opts).dir, "commit-offsets.sh"), "-x").CombinedOutput()
	if want := "-x|--alter|--group=it's $(odd)|--add-config|share.auto.offset.reset=earliest,streams.rack.aware.assignment.tags=[x,y]|"; string(out) != want || err == nil {
		t.Errorf("got %q, %v, want %q and an error", out, err, want)
	}
}

// TestDamagedMirrorFile: the records don't depend on mirror.json, so its damage can be skipped.
func TestDamagedMirrorFile(t *testing.T) {
	s := newSource(t, "a-0")
	s.value("a-0", 1, noProducer, "kept")
	dir := asMirror(t, s.closed(), "")
	fixture.WriteFile(t, filepath.Join(dir, layout.MirrorFile), nil)
	if r := try(t, dir, restore.Options{}); !errors.Is(r.err, restore.ErrDamaged) {
		t.Errorf("got %v", r.err)
	}
	if got := values(t, run(t, dir, restore.Options{SkipDamage: true}).open(), "a-0"); got != "kept" {
		t.Errorf("got %q", got)
	}
}

// TestHugeFiles: a small file that damage has made huge is refused for its size, without being read.
func TestHugeFiles(t *testing.T) {
	for _, name := range []string{
		"backup/cluster.json", "backup/status.json", "backup/klogfs.json", "backup/mirror.json",
		"target/unfinished-restore/run", "target/a-0/partition.metadata", "target/" + layout.LogStartFile, "target/" + layout.RecoveryPointFile,
	} {
		t.Run(name, func(t *testing.T) {
			dir, opts := asMirror(t, newSource(t, "a-0").closed(), ""), stoppedBroker(t, noRetention...)
			path := strings.NewReplacer("backup", dir, "target", opts.Brokers[0].Dir).Replace(name)
			fixture.MkdirAll(t, filepath.Dir(path))
			fixture.WriteFile(t, path, nil)
			if err := os.Truncate(path, 3<<30); err != nil {
				t.Fatal(err)
			}
			r := try(t, dir, opts)
			text := fmt.Sprint(r.messages, r.err)
			if len(text) > 2000 || !strings.Contains(text, filepath.Base(name)) || !strings.Contains(text, "over the limit") && !strings.Contains(text, "no small file") {
				t.Errorf("got %.2000s", text)
			}
		})
	}
}
