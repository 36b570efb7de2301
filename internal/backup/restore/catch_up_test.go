package restore_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/teststore"
	"klogfs/logstore/layout"
)

// These are attempts with --catch-up, and with --accept-loss, too.
var catchingUp, acceptingLoss = catchUpAttempt(false), catchUpAttempt(true)

func catchUpAttempt(acceptLoss bool) attempt {
	a := attempt{running: restore.RunningOptions{CatchUp: true}}
	a.running.AcceptLoss = acceptLoss
	return a
}

var compacted = map[string]string{"cleanup.policy": "compact"}

// moved returns a backup with the values 1 to 3, which is in use, and a server into which it was restored.
func moved(t *testing.T, config map[string]string) (*source, *server) {
	b := counted(t, 3, config)
	s := newServer(t)
	s.restore(b.dir, attempt{})
	return b, s
}

// add appends some values to a-0. Each is its own key.
func (s *source) add(values ...string) {
	for _, value := range values {
		s.value("a-0", 10, noProducer, value)
	}
}

// compact lets the cleaner pass over all of a-0.
func (s *source) compact() {
	s.t.Helper()
	teststore.Roll(s.t, s.part("a-0"))
	_, err := s.CompactTopics(s.t.Context(), teststore.AllTopics)
	s.must(err)
}

func (s *source) deleteBefore(offset int64) {
	s.t.Helper()
	_, err := s.part("a-0").DeleteRecords(offset)
	s.must(err)
}

func (s *server) deleteTopic(name string) {
	s.t.Helper()
	s.must(s.DeleteTopic(s.t.Context(), s.Seeds()[0], name, [16]byte{}))
}

func (s *server) alter(key, value string) {
	s.t.Helper()
	failed, err := s.AlterTopicConfigs(s.t.Context(), s.Seeds()[0], map[string]map[string]*string{"a": {key: &value}}, false)
	s.must(err)
	s.must(failed["a"])
}

func (s *server) hasOffset(group string, want int64) {
	s.t.Helper()
	if got := s.offset(group); got != want {
		s.t.Errorf("group %s has offset %d, want %d", group, got, want)
	}
}

// interruptCatchUp begins a catch-up, and ends it after the first batch was stored.
func (s *server) interruptCatchUp(backup string) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	a := via(&flaky{Cluster: s, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
		defer cancel()
		return allFail(appends[:len(send(appends))], cluster.ErrNoLeader)
	}})
	a.ctx = ctx
	a.running.CatchUp = true
	s.refuses(backup, a, "canceled")
}

func (o outcome) isQuiet() {
	o.t.Helper()
	if o.messages != "" || len(o.Left) > 0 || len(o.Checklist.Blocking()) > 0 {
		o.t.Errorf("left %v, blocking %v, messages:\n%s", o.Left, o.Checklist.Blocking(), o.messages)
	}
}

// A catch-up sends new records, partitions and topics, and moves old and new groups in both directions.
func TestCatchUpSendsWhatIsNew(t *testing.T) {
	t.Parallel()
	b := counted(t, 3, nil)
	s := newServer(t)
	s.refuses(b.dir, catchingUp, "restore without --catch-up first")
	s.restore(b.dir, attempt{})
	s.refuses(b.dir, attempt{}, "send only what the backup has gained with --catch-up")
	s.restore(b.dir, catchingUp).isQuiet()

	b.value("a-0", 4, 7, "aborted")
	b.marker("a-0", 4, 7, batch.ControlAbort)
	b.add("4", "5")
	b.must(b.AddPartition(naming.TopicPartition{Topic: "a", Partition: 1}))
	b.count("a-1", 2)
	teststore.NewTopic(t, b.Store, "A", nil) // it sorts first
	b.count("A-0", 1)
	b.commit(1, noProducer, "g", "a-0", 6)
	b.commit(1, noProducer, "new", "a-0", 1)
	dry := catchingUp
	dry.running.DryRun = true
	if topics := s.restore(b.dir, dry).RunningReport.Topics; !topics[0].Create || topics[1].Records != 4 {
		t.Errorf("the plan is %+v", topics)
	}
	o := s.restore(b.dir, catchingUp)
	s.has("a-0", "1 2 3 4 5")
	s.has("a-1", "1 2")
	s.has("A-0", "1")
	s.hasOffset("g", 4)
	s.hasOffset("new", 1)
	s.hasConfig("a", "[cleanup.policy:delete retention.bytes:-1 retention.ms:-1]")
	fileHas(t, o.OffsetsFile, "records\na,a,0,0,0,3\nA,A,0,0,0,1\na,a,0,5,3,2\na,a,1,0,0,2\n")
	fileHas(t, o.RunningReport.RetentionFile, "--topic=a --delete-config retention.bytes --delete-config retention.ms")

	b.commit(1, noProducer, "g", "a-0", 2)
	b.commit(1, noProducer, "new", "a-0", -1)
	s.must(os.Remove(o.OffsetsFile))
	s.restore(b.dir, catchingUp).names("outdatedOffsets", "new")
	if outdated := s.restore(b.dir, dry).Outdated; len(outdated) != 1 {
		t.Errorf("a dry run finds the outdated groups %q", outdated)
	}
	s.must(s.DeleteGroup(t.Context(), "new"))
	s.restore(b.dir, catchingUp).isQuiet()
	s.hasOffset("g", 2)
	fileHas(t, o.OffsetsFile, "a,a,0,0,0,3\n")
}

func TestCatchUpHoldsBack(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	b.value("a-0", 4, 8, "4")
	b.value("a-0", 4, 7, "5")
	b.value("a-0", 4, 8, "6")
	b.marker("a-0", 4, 8, batch.ControlCommit)
	b.add("7")
	b.commit(1, noProducer, "fast", "a-0", 8)
	b.commit(1, 7, "g", "a-0", 5)
	o := s.restore(b.dir, catchingUp)
	s.has("a-0", "1 2 3 4")
	s.hasOffset("g", 2)
	if o.Move.Held != (logcopy.Held{Transactions: 1, Records: 3}) || o.Move.PendingCommits != 1 || o.named("groupRepeats") != "fast" {
		t.Errorf("got %+v, and %v", o.Move, o.Checklist)
	}
	b.marker("a-0", 4, 7, batch.ControlCommit)
	b.marker("__consumer_offsets-0", 4, 7, batch.ControlCommit)
	s.restore(b.dir, catchingUp).isQuiet()
	s.has("a-0", "1 2 3 4 5 6 7")
	s.hasOffset("g", 5)
	s.hasOffset("fast", 7)
}

// A first restore without HoldBack passes an open transaction. If that commits, its records follow.
func TestCatchUpSendsPassedTransaction(t *testing.T) {
	t.Parallel()
	begin := func(config map[string]string, laterKey string) (*source, *server) {
		b := counted(t, 3, config)
		b.value("a-0", 4, 7, "late")
		b.record("a-0", 5, noProducer, []byte(laterKey), []byte("5"))
		s := newServer(t)
		s.restore(b.dir, acceptingOpen)
		b.add("6")
		s.restore(b.dir, catchingUp)
		s.has("a-0", "1 2 3 5")
		b.marker("a-0", 7, 7, batch.ControlCommit)
		return b, s
	}
	b, s := begin(compacted, "other")
	b.commit(1, noProducer, "g", "a-0", 5)
	b.commit(1, noProducer, "amid", "a-0", 4)
	o := s.restore(b.dir, catchingUp)
	o.names("order", "a-0")
	s.restore(b.dir, catchingUp).names("order", "a-0")
	s.has("a-0", "1 2 3 5 late 6")
	s.hasOffset("g", 5)
	s.hasOffset("amid", -1)
	fileHas(t, o.RunningReport.GroupsFile, "a,0,3\n")

	b, s = begin(compacted, "late")
	s.refuses(b.dir, catchingUp, "offset 3 was in an open transaction during the first restore, and would now replace a later value")
	s.deleteTopic("a")
	s.restore(b.dir, catchingUp)
	s.has("a-0", "1 2 3 late 5 6")
}

func TestCatchUpRefusesChangedTarget(t *testing.T) {
	t.Parallel()
	const written = "somebody else has written to a-"
	for name, test := range map[string]struct {
		change func(*source, *server)
		want   string
	}{
		"a record": {func(_ *source, s *server) { teststore.Produce(s.t, teststore.Partition(s.t, s.store, "a-0"), "x") }, written + "0"},
		"a marker": {func(_ *source, s *server) {
			(&source{Store: s.store, t: s.t}).marker("a-0", 1, 99, batch.ControlAbort)
		}, written + "0"},
		"another partition": {func(_ *source, s *server) {
			s.must(s.GrowTopic(s.t.Context(), s.Seeds()[0], "a", 2))
			teststore.Produce(s.t, teststore.Partition(s.t, s.store, "a-1"), "x")
		}, written + "1"},
		"after an interruption": {func(b *source, s *server) {
			s.interruptCatchUp(b.dir)
			teststore.Produce(s.t, teststore.Partition(s.t, s.store, "a-0"), "x")
		}, written + "0"},
		"created again": {func(_ *source, s *server) {
			s.deleteTopic("a")
			teststore.NewTopic(s.t, s.store, "a", nil)
		}, "deleted and created again in the target"},
		"purged": {func(_ *source, s *server) { (&source{Store: s.store, t: s.t}).deleteBefore(1) }, "deleted restored records of a-0"},
		"truncated": {func(_ *source, s *server) {
			_, err := teststore.Partition(s.t, s.store, "a-0").TruncateTo(2)
			s.must(err)
		}, "the target has lost restored records before offset 3"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, s := moved(t, nil)
			b.add("4", "5")
			test.change(b, s)
			before := len(s.batches("a-0"))
			for range 2 {
				if err := s.refuses(b.dir, catchingUp, test.want).err; !strings.Contains(err.Error(), "delete the topic in the target") {
					t.Errorf("no way out in %v", err)
				}
			}
			if len(s.batches("a-0")) != before {
				t.Error("records were sent")
			}
			s.deleteTopic("a")
			fileHas(t, s.restore(b.dir, catchingUp).OffsetsFile, "records\na,a,0,0,0,5\n")
			s.has("a-0", "1 2 3 4 5")
			s.hasOffset("g", 2)
		})
	}
}

func TestCatchUpNoticesWriterMeanwhile(t *testing.T) {
	t.Parallel()
	b, s := moved(t, compacted)
	b.add("4")
	a := via(&flaky{Cluster: s, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
		defer teststore.Put(t, teststore.Partition(t, s.store, "a-0"), "x", "x")
		return send(appends)
	}})
	a.running.CatchUp = true
	s.refuses(b.dir, a, "somebody else has written to a-0")
	s.hasConfig("a", "[cleanup.policy:compact]")
}

// An interrupted catch-up that can't go on doesn't keep the cleaner from the topics.
func TestRefusedCatchUpReleasesTopics(t *testing.T) {
	t.Parallel()
	b, s := moved(t, compacted)
	b.add("4")
	s.interruptCatchUp(b.dir)
	teststore.Put(t, teststore.Partition(t, s.store, "a-0"), "x", "x")
	s.refuses(b.dir, catchingUp, "somebody else has written to a-0")
	s.hasConfig("a", "[cleanup.policy:compact]")
	s.alter("min.compaction.lag.ms", "5000")
	s.refuses(b.dir, catchingUp, "somebody else has written to a-0")
	s.hasConfig("a", "[cleanup.policy:compact min.compaction.lag.ms:5000]")
}

// A catch-up that has lost a new topic releases the others. When it goes on, they keep what the user has set meanwhile.
func TestCatchUpGivesWay(t *testing.T) {
	t.Parallel()
	b, s := moved(t, compacted)
	b.add("4")
	teststore.NewTopic(t, b.Store, "new", nil)
	a := via(racing{s, func() { teststore.NewTopic(t, s.store, "new", nil) }, func() {}})
	a.running.CatchUp = true
	s.refuses(b.dir, a, "somebody else has just created topic new")
	s.hasConfig("a", "[cleanup.policy:compact]")
	s.alter("min.compaction.lag.ms", "5000")
	s.restore(b.dir, catchingUp)
	s.has("a-0", "1 2 3 4")
	s.hasConfig("a", "[cleanup.policy:compact min.compaction.lag.ms:5000]")
}

func TestCatchUpRefusesChangedBackup(t *testing.T) {
	t.Parallel()
	truncate := func(b *source) {
		_, err := b.part("a-0").TruncateTo(2)
		b.must(err)
	}
	for want, change := range map[string]func(*source){
		"has become shorter: it ends at offset 2 instead of 3": truncate,
		"has other records than before at offset 2": func(b *source) {
			truncate(b)
			b.add("other", "4")
		},
		"or has a new one with that name": func(b *source) {
			b.must(b.DeleteTopic("a"))
			teststore.NewTopic(b.t, b.Store, "a", nil)
			b.count("a-0", 4)
		},
		"the backup no longer has the topic a, so": func(b *source) {
			b.must(b.DeleteTopic("a"))
			teststore.NewTopic(b.t, b.Store, "b", nil)
		},
	} {
		b, s := moved(t, nil)
		change(b)
		s.refuses(b.dir, catchingUp, want)
		s.has("a-0", "1 2 3")
		s.deleteTopic("a")
		s.restore(b.dir, catchingUp)
	}
}

// Only the loss of records that weren't sent counts.
func TestCatchUpCountsLostRecords(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	b.add("4")
	b.deleteBefore(3)
	s.restore(b.dir, catchingUp).isQuiet()
	b.add("5", "6", "7")
	b.deleteBefore(6)
	for range 2 {
		s.refuses(b.dir, catchingUp, "the backup has lost or missed up to 2 records")
	}
	s.restore(b.dir, acceptingLoss).says("a-0 (2)")
	s.restore(b.dir, catchingUp).isQuiet()

	b.add("8", "9", "10")
	s.interruptCatchUp(b.dir)
	s.refuses(b.dir, attempt{}, "add --catch-up")
	b.deleteBefore(8)
	b.add("11")
	b.commit(1, noProducer, "g", "a-0", 8)
	s.restore(b.dir, catchingUp).isQuiet()
	s.has("a-0", "1 2 3 4 7 8 9 10 11")
	s.hasOffset("g", 6)
}

func TestCatchUpNoticesMissingSegment(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	for _, value := range []string{"4", "5", "6"} {
		teststore.Roll(t, b.part("a-0"))
		b.add(value)
	}
	s.must(os.Remove(filepath.Join(b.closed(), "a-0", layout.SegmentFile(4, layout.SuffixLog))))
	s.refuses(b.dir, catchingUp, "lost or missed up to 1 record")
}

// Records that compaction has replaced are missing in a resumed restore, unless the newer ones are sent.
func TestResumeAfterCompaction(t *testing.T) {
	t.Parallel()
	b := counted(t, 3, compacted)
	s := newServer(t)
	s.interrupt(b.dir)
	b.add("2")
	b.compact()
	s.refuses(b.dir, attempt{}, "1 record from the backup that it had yet to send: a-0 (1): add --catch-up")
	s.restore(b.dir, catchingUp).isQuiet()
	s.has("a-0", "1 3 2")
}

// A tombstone may be gone only if the last run is older than delete.retention.ms, and the cleaner has removed new records.
func TestCatchUpFearsForTombstones(t *testing.T) {
	t.Parallel()
	b, s := moved(t, compacted)
	b.add("4", "4")
	b.compact()
	s.restore(b.dir, catchingUp).isQuiet()

	b, s = moved(t, map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "0"})
	b.add("1")
	b.compact()
	s.restore(b.dir, catchingUp).isQuiet()
	b.record("a-0", 11, noProducer, []byte("2"), nil)
	for range 2 {
		b.add("5")
		b.compact()
		time.Sleep(2 * time.Millisecond)
	}
	s.refuses(b.dir, catchingUp, "compaction may have removed tombstones from a-0")
	s.deleteTopic("a")
	s.restore(b.dir, catchingUp)
	s.has("a-0", "3 1 5")
}

func TestCatchUpLeavesGroupsAlone(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	b.add("4", "5")
	b.commit(1, noProducer, "g", "a-0", 5)
	b.commit(1, noProducer, "active", "a-0", 4)
	s.setOffset("g", 3)
	a := via(&flaky{Cluster: s, commit: func(group string) error { return map[string]error{"active": cluster.ErrActiveGroup}[group] }})
	a.running.CatchUp = true
	if left := s.restore(b.dir, a).Left; fmt.Sprint(left) != "map[active:it has members g:it has committed other offsets in the target]" {
		t.Errorf("left %v", left)
	}
	s.hasOffset("g", 3)
	s.setOffset("g", 5) // as the script does
	b.commit(1, noProducer, "g", "a-0", 4)
	s.restore(b.dir, catchingUp).isQuiet()
	s.hasOffset("g", 4)
	s.hasOffset("active", 4)
}

// The target keeps the settings that it has, and changes in the backup are named until it follows them.
func TestCatchUpKeepsSettings(t *testing.T) {
	t.Parallel()
	b, s := moved(t, map[string]string{"message.timestamp.type": "LogAppendTime", "retention.ms": "-1"})
	s.alter("retention.bytes", "1000000000")
	before := s.config("a")
	b.add("4")
	b.must(b.AlterTopic("a", map[string]string{"message.timestamp.type": "LogAppendTime", "retention.ms": "-1", "segment.ms": "7000"}))
	s.interruptCatchUp(b.dir)
	o := s.restore(b.dir, catchingUp)
	o.hasItems("settings", "retention.bytes=1000000000", "--topic a --config segment.ms=7000")
	s.hasConfig("a", before)
	if o.RunningReport.RetentionFile != "" {
		t.Error("retention is said to be off")
	}
	s.alter("segment.ms", "7000")
	s.restore(b.dir, catchingUp).isQuiet()
	b.must(b.AlterTopic("a", compacted))
	s.refuses(b.dir, catchingUp, "--config cleanup.policy=compact")
}
