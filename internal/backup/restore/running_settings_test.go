package restore_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/backup/restore"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/partition"
)

// hasItems checks the items of the checklist with a subject. Each must have its part.
func (o outcome) hasItems(subject string, parts ...string) {
	o.t.Helper()
	var lines []string
	for _, item := range o.Checklist {
		if item.Subject == subject {
			lines = append(lines, fmt.Sprintf("%s %s; %s", item.Kind, item.Text, item.Command))
		}
	}
	matches := len(lines) == len(parts)
	for i, part := range parts {
		matches = matches && strings.Contains(lines[i], part)
	}
	if !matches {
		o.t.Errorf("want items with %q:\n%s", parts, strings.Join(lines, "\n"))
	}
}

var stingy = config.Server{
	"log.retention.hours": "24", "log.retention.bytes": "1000000", "log.cleaner.delete.retention.ms": "5", "message.max.bytes": "9000",
}

// A topic gets what it has inherited only if the target's default keeps less. That holds for a dry run, and after an interruption.
func TestInheritedSettingsAreKept(t *testing.T) {
	t.Parallel()
	backup := counted(t, 3, nil).closed()
	s := newServerWith(t, stingy)
	var dry attempt
	dry.running.DryRun = true
	if plan := s.restore(backup, dry).RunningReport.Topics[0].Plan; plan.Retention["retention.ms"] == nil || plan.Final["max.message.bytes"] == nil {
		t.Errorf("the plan is %+v", plan)
	}
	s.interrupt(backup)
	for _, a := range []attempt{{}, catchingUp} {
		o := s.restore(backup, a)
		o.hasItems("settings", "same")
		fileHas(t, o.RunningReport.RetentionFile, "--topic=a --config retention.ms=604800000 ||")
		s.hasConfig("a", "[cleanup.policy:delete delete.retention.ms:86400000 max.message.bytes:1048588 retention.bytes:-1 retention.ms:-1]")
	}

	s = newServerWith(t, config.Server{"log.retention.ms": "-1", "message.max.bytes": "9000000"})
	o := s.restore(backup, attempt{})
	o.hasItems("settings", "same")
	fileHas(t, o.RunningReport.RetentionFile, "--topic=a --delete-config retention.bytes --delete-config retention.ms ||")
	s.hasConfig("a", "[cleanup.policy:delete retention.bytes:-1 retention.ms:-1]")
}

// A topic with records gets only values that keep more than its defaults, and keeps its own.
func TestAppendKeepsOldRetention(t *testing.T) {
	t.Parallel()
	s := newServerWith(t, stingy)
	teststore.NewTopic(t, s.store, "a", map[string]string{"max.message.bytes": "8000"})
	(&source{Store: s.store, t: t}).count("a-0", 1)
	var a attempt
	a.running.Append = true
	o := s.restore(counted(t, 3, map[string]string{"retention.ms": "987654321", "retention.bytes": "5000"}).closed(), a)
	fileHas(t, o.RunningReport.RetentionFile, "--topic=a --delete-config retention.bytes --config retention.ms=987654321 ||")
	o.hasItems("settings", "max.message.bytes=8000, because the topic already had records", "the backup has retention.bytes=5000")
}

// secretive is a cluster that describes only topics.
type secretive struct{ *server }

func (secretive) BrokerConfig(context.Context, cluster.Broker) (map[string]string, error) {
	return nil, cluster.ErrDenied
}

func (secretive) ReadSettings(_ context.Context, _ *cluster.Settings, failed map[string]error) {
	failed["acls"] = cluster.Again(cluster.ErrDenied)
}

// A default that can't be seen is named, and isn't relied on. Any other topic shows it.
func TestUnseenDefault(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	backup := newSource(t, "a-0").closed()
	a := via(secretive{s})
	o := s.restore(backup, a)
	o.hasItems("settings", "unseen a: keeping the old retention.bytes=-1, retention.ms=604800000")
	fileHas(t, o.RunningReport.RetentionFile, "--topic=a --config retention.ms=604800000 ||")
	teststore.NewTopic(t, s.store, "other", nil)
	a.running.CatchUp = true
	s.restore(backup, a).hasItems("settings", "same")
}

// Each round lists a refused value, and fewer replicas.
func TestDifferencesStayListed(t *testing.T) {
	t.Parallel()
	s := newServerWith(t, stingy)
	b := counted(t, 3, nil)
	topic, err := b.Topic("a")
	b.must(err)
	backup := asMirror(t, b.closed(), `,"topics":{"a":{"topicId":"`+topic.ID+`","replicationFactor":3,"config":{}}}`)
	a := via(&hosted{server: s, allows: func(key, _, _ string) bool { return key != "max.message.bytes" }})
	for range 2 {
		s.restore(backup, a).hasItems("settings", "max.message.bytes=9000, and refuses the change", "the replication factor is only 1, and was 3")
		a.running.CatchUp = true
	}
}

// Stopped brokers show no defaults, neither as the target nor as the backup.
func TestDefaultsOfDisks(t *testing.T) {
	t.Parallel()
	r := run(t, counted(t, 3, nil).closed(), restore.Options{})
	if len(r.Defaults) > 0 {
		t.Errorf("the restore asks for Kafka's own defaults: %q", r.Defaults)
	}
	fileHas(t, r.dir+"/enable-retention.sh", `"$topic" --add-config retention.ms=604800000`+"\n")

	disk := stoppedBroker(t, "retention.bytes=-1").Brokers[0].Dir
	opts := restore.Options{Topics: status.Selection{Include: []string{"a"}}}
	r = run(t, disk, opts)
	r.messages = fmt.Sprint(r.Defaults)
	r.says("doesn't tell which max.message.bytes, retention.ms the old brokers gave to a")
	o := newServer(t).restore(disk, attempt{Options: opts})
	o.hasItems("settings", "unseen a: the backup doesn't tell the old max.message.bytes, retention.ms")

	r = run(t, stoppedBroker(t, "message.max.bytes=9000000").Brokers[0].Dir, opts)
	r.messages = fmt.Sprint(r.Defaults)
	r.says("for a the brokers need at least message.max.bytes=9000000")
}

func TestMorePartitionsAreListedOnce(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	teststore.NewTopic(t, s.store, "a", nil)
	s.must(s.store.AddPartition(teststore.ParsePartition(t, "a-1")))
	list := fmt.Sprint(s.restore(counted(t, 3, nil).closed(), attempt{}).Checklist)
	if strings.Count(list, "more partitions") != 1 {
		t.Errorf("got %s", list)
	}
}

// The user has set what the mirror couldn't read.
func TestUnknownPolicyGetsNoCommand(t *testing.T) {
	t.Parallel()
	backup := asMirror(t, counted(t, 3, nil).closed(), `,"topics":{"a":{}}`)
	s := newServer(t)
	s.restore(backup, attempt{})
	s.alter("cleanup.policy", "compact")
	list := fmt.Sprint(s.restore(backup, catchingUp).Checklist)
	if !strings.Contains(list, "cleanup.policy=compact") || strings.Contains(list, "topic alter") {
		t.Errorf("got %s", list)
	}
}

// Only its batches show that a store had a higher message.max.bytes.
func TestLargeBatchOfStore(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	store := teststore.Open(t, dir, logstore.Options{Config: config.Server{"message.max.bytes": "3000000"}})
	teststore.NewTopic(t, store, "a", nil)
	(&source{Store: store, t: t}).add(strings.Repeat("x", 1<<20))
	s := newServer(t)
	for _, a := range []attempt{{}, catchingUp} {
		s.restore(dir, a).hasItems("settings", "raise max.message.bytes")
	}
	s.alter("max.message.bytes", "3000000")
	s.restore(dir, catchingUp).hasItems("settings", "same")
}

func TestFlawsOfBackupAreListed(t *testing.T) {
	t.Parallel()
	backup := asMirror(t, counted(t, 3, map[string]string{"segment.bytes": "5000"}).closed(), "")
	s := newServer(t)
	s.must(os.WriteFile(filepath.Join(backup, "a-0", partition.DoubtFile), []byte("2\n"), 0o600))
	for _, a := range []attempt{{}, catchingUp} {
		o := s.restore(backup, a)
		o.hasItems("settings", "differs a: setting segment.bytes to 1048576")
		o.hasItems("records", "unseen the archive fell behind")
	}
}
