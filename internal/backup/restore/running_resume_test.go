package restore_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/replay"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
)

func TestIntoClusterAfterChanges(t *testing.T) {
	t.Parallel()
	t.Run("the backup has grown and shrunk", func(t *testing.T) {
		s, source := newServer(t), counted(t, 7, nil)
		source.value("a-0", 8, 1, "open")
		source.value("a-0", 9, noProducer, "9")
		s.interrupt(source.dir)
		source.marker("a-0", 10, 1, batch.ControlCommit)
		source.value("a-0", 11, noProducer, "11")
		_, err := source.part("a-0").DeleteRecords(3)
		s.must(err)
		backup := source.closed()
		for range 2 {
			s.refuses(backup, attempt{}, "has taken 2 records from the backup that it had yet to send")
		}
		accepting := attempt{}
		accepting.running.AcceptLoss = true
		o := s.restore(backup, accepting)
		o.says("had yet to send: a-0 (2)")
		if o.Backup.Aborts != 1 {
			t.Errorf("%d open transactions are reported", o.Backup.Aborts)
		}
		s.has("a-0", "1 4 5 6 7 9")
	})
	t.Run("the topic was deleted", func(t *testing.T) {
		s, backup := newServer(t), counted(t, 3, nil).closed()
		s.interrupt(backup)
		s.must(s.DeleteTopic(t.Context(), s.Seeds()[0], "a", [16]byte{}))
		fileHas(t, s.restore(backup, attempt{}).OffsetsFile, "records\na,a,0,0,0,3\n")
		s.has("a-0", "1 2 3")
	})
	t.Run("restored records were deleted", func(t *testing.T) {
		s, backup := newServer(t), counted(t, 3, nil).closed()
		s.interrupt(backup)
		_, err := teststore.Partition(t, s.store, "a-0").DeleteRecords(1)
		s.must(err)
		s.refuses(backup, attempt{}, "a-0: the cluster has deleted or lost offset 0: delete the topic")
	})
	t.Run("another backup or command", func(t *testing.T) {
		s, backup := newServer(t), counted(t, 3, nil).closed()
		o := s.interrupt(backup)
		s.refuses(backup, attempt{command: "other", running: restore.RunningOptions{Options: replay.Options{Append: true}}}, "an unfinished restore of")
		s.must(os.RemoveAll(backup))
		s.must(os.Rename(counted(t, 3, nil).closed(), backup))
		s.refuses(backup, attempt{}, "the backup no longer has the topic a that this restore has begun with")
		journal, err := os.ReadFile(filepath.Join(o.journal, "journal.json"))
		s.must(err)
		fixture.WriteFile(t, filepath.Join(o.journal, "journal.json"), bytes.Replace(journal, []byte(`"end":3`), []byte(`"end":1`), 1))
		if _, err := replay.OpenJournal(s.stateDir, s.ID(), "", true); err == nil || !strings.Contains(err.Error(), "its checksum is wrong: to give that restore up") {
			t.Errorf("got %v", err)
		}
		s.has("a-0", "1")
	})
}

// racing is a cluster in which something happens just before and just after the topics are created.
type racing struct {
	replay.Cluster
	before, after func()
}

func (r racing) CreateTopics(ctx context.Context, b cluster.Broker, topics []cluster.NewTopic, onlyCheck bool) (map[string]error, error) {
	if !onlyCheck {
		r.before()
		defer r.after()
	}
	return r.Cluster.CreateTopics(ctx, b, topics, onlyCheck)
}

func TestIntoClusterRaces(t *testing.T) {
	t.Parallel()
	backup := counted(t, 3, map[string]string{"cleanup.policy": "compact"}).closed()
	appending := attempt{running: restore.RunningOptions{Options: replay.Options{Append: true}}}

	s := newServer(t)
	create := func() {
		teststore.Produce(t, teststore.NewTopic(t, s.store, "a", map[string]string{"segment.ms": "9000"}), "x")
	}
	s.refuses(backup, via(racing{s, create, func() {}}), "somebody else has just created topic a")
	s.refuses(backup, attempt{}, "the cluster already has records in a")
	s.hasConfig("a", "[segment.ms:9000]")
	s.restore(backup, appending)
	s.has("a-0", "x 1 2 3")
	s.hasConfig("a", "[retention.bytes:-1 retention.ms:-1 segment.ms:9000]")

	s = newServer(t)
	produce := func() { teststore.Put(t, teststore.Partition(t, s.store, "a-0"), "x", "x") }
	s.refuses(backup, via(racing{s, func() {}, produce}), "topic a has got records since the restore began")
	s.refuses(backup, attempt{}, "topic a has got records since the restore began")
	s.restore(backup, appending)
	s.has("a-0", "x 1 2 3")
	s.hasConfig("a", "[cleanup.policy:compact]")
}

func TestIntoClusterKeepsGroupsOfOtherTopics(t *testing.T) {
	t.Parallel()
	s, source := newServer(t), counted(t, 3, nil)
	teststore.NewTopic(t, source.Store, "b", nil)
	source.count("b-0", 2)
	source.commit(1, noProducer, "g", "b-0", 1)
	source.commit(1, noProducer, "denied", "b-0", 1)
	backup := source.closed()
	first := s.refuses(backup, via(&flaky{Cluster: s, commit: func(group string) error { return map[string]error{"denied": cluster.ErrDenied}[group] }}), "access denied")
	s.setOffset("g", 3)
	s.must(s.DeleteTopic(t.Context(), s.Seeds()[0], "b", [16]byte{}))
	s.restore(backup, attempt{})
	commits, err := s.Commits(t.Context(), "g")
	if s.must(err); s.offset("g") != 3 || commits["g"][naming.TopicPartition{Topic: "b"}].Offset != 1 {
		t.Errorf("got %v", commits)
	}
	if _, err := os.Stat(first.RunningReport.GroupsFile); first.RunningReport.GroupsFile == "" || err == nil {
		t.Error("the first run has left no script for the groups, or it is still there")
	}
}

func TestIntoClusterDamagedRows(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), counted(t, 3, nil).closed()
	fixture.WriteFile(t, filepath.Join(s.interrupt(backup).journal, "offsets.partial"), make([]byte, 32))
	s.refuses(backup, attempt{}, "offsets.partial is damaged")
}

// damaging is a cluster that damages the rows of a journal once the records are verified.
type damaging struct{ *server }

func (d damaging) TopicConfig(ctx context.Context, b cluster.Broker, name string) (cluster.TopicConfig, error) {
	files, err := filepath.Glob(filepath.Join(d.stateDir, "*", "offsets.partial"))
	d.must(err)
	fixture.WriteFile(d.t, files[0], bytes.Repeat([]byte{1}, 32))
	return d.server.TopicConfig(ctx, b, name)
}

func TestIntoClusterRowsDamagedMeanwhile(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	if s.refuses(counted(t, 3, nil).closed(), via(damaging{s}), "offsets.partial is damaged"); s.offset("g") >= 0 {
		t.Error("the group was committed")
	}
}
