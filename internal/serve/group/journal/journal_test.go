package journal

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/grouplog"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

func TestMain(m *testing.M) { fixture.Main(m) }

const offsetsLog = naming.GroupsTopic + "-0"

var t0 = naming.TopicPartition{Topic: "t"}

// fillableDisk refuses writes while it is full, and doesn't list the partition of the groups while it is broken.
type fillableDisk struct {
	disk.OS
	full, broken atomic.Bool
}

type fillableFile struct {
	disk.File
	of *fillableDisk
}

func (d *fillableDisk) Create(name string) (disk.File, error) { return d.wrap(d.OS.Create(name)) }
func (d *fillableDisk) Edit(name string) (disk.File, error)   { return d.wrap(d.OS.Edit(name)) }

func (d *fillableDisk) List(dir string) ([]disk.Info, error) {
	if d.broken.Load() && filepath.Base(dir) == offsetsLog {
		return nil, syscall.EIO
	}
	return d.OS.List(dir)
}

func (d *fillableDisk) wrap(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return fillableFile{f, d}, nil
}

func (f fillableFile) WriteAt(b []byte, pos int64) (int, error) {
	if f.of.full.Load() {
		return 0, syscall.ENOSPC
	}
	return f.File.WriteAt(b, pos)
}

// testJournal is the journal of a store with the topic t.
type testJournal struct {
	*Journal
	t      *testing.T
	dir    string
	disk   fillableDisk
	logged fixture.Buffer
	// loaded has the names of the groups that the last start has loaded. It refuses the group "invalid".
	loaded []string
}

func open(t *testing.T) *testJournal {
	j := &testJournal{t: t, dir: t.TempDir()}
	j.start()
	teststore.NewTopic(t, j.store, "t", nil)
	return j
}

func (j *testJournal) openStore() *logstore.Store {
	return teststore.Open(j.t, j.dir, logstore.Options{Disk: &j.disk, Config: config.Server{config.OffsetsPartitions: "1"}})
}

func (j *testJournal) start() {
	j.loaded = nil
	j.Journal = New(j.openStore(), j.logged.Logger())
	j.t.Cleanup(j.Close)
	j.Start(func(group string, _ []coordinator.Record) error {
		if group == "invalid" {
			return errors.New("refused")
		}
		j.loaded = append(j.loaded, group)
		return nil
	})
	j.AwaitAll()
}

func (j *testJournal) halt() {
	j.Close()
	teststore.Close(j.t, j.store)
}

// restart starts again, and checks which groups are loaded.
func (j *testJournal) restart(want ...string) {
	j.t.Helper()
	j.halt()
	j.start()
	j.checkLoaded(want...)
}

func (j *testJournal) checkLoaded(want ...string) {
	j.t.Helper()
	slices.Sort(j.loaded)
	if !slices.Equal(j.loaded, want) {
		j.t.Fatalf("loaded: %q, want %q", j.loaded, want)
	}
}

func (j *testJournal) must(err error) {
	j.t.Helper()
	if err != nil {
		j.t.Fatal(err)
	}
}

// live describes the live records of the log: each as its group and type, and a + if it has members.
func (j *testJournal) live() string {
	all, err := grouplog.Read(j.t.Context(), teststore.Partition(j.t, j.store, offsetsLog).Log, func(error) {})
	j.must(err)
	var described []string
	for _, g := range all {
		for _, r := range g.Records {
			_, typ, _ := coordinator.GroupOf(r.Key)
			text := fmt.Sprint(g.Name, ":", typ)
			if m, _ := coordinator.ParseMembership(r.Key, r.Value); m.Active {
				text += "+"
			}
			described = append(described, text)
		}
	}
	slices.Sort(described)
	return strings.Join(described, " ")
}

func (j *testJournal) checkLive(want string) {
	j.t.Helper()
	if got := j.live(); got != want {
		j.t.Fatalf("the log has %q, want %q", got, want)
	}
}

func (j *testJournal) commit(group string) { teststore.Commit(j.t, j.store, group, "t-0", 0) }

func classic(group string, members ...string) coordinator.Record {
	g := coordinator.ClassicGroup{Name: group, ProtocolType: "consumer", Generation: 7}
	for _, id := range members {
		g.Members = append(g.Members, coordinator.ClassicMember{ID: id})
	}
	return g.Record()
}

// ofConsumers returns a record of a group with the consumer protocol: 3 is its epoch, and 5 a member.
func ofConsumers(group string, typ byte, member string) coordinator.Record {
	key := append([]byte{0, typ, 0, byte(len(group))}, group...)
	if member != "" {
		key = append(append(key, 0, byte(len(member))), member...)
	}
	return coordinator.Record{Key: key, Value: []byte{0, 0, 0, 0, 0, 1, 0}}
}

// TestOnlyGroupsWithCommitsRemain also checks that the commits of an open transaction count.
func TestOnlyGroupsWithCommitsRemain(t *testing.T) {
	j := open(t)
	j.commit("committed")
	j.must(j.store.GroupCoordinator().RecordInTransaction(1, 0, "pending", map[naming.TopicPartition]groups.Committed{t0: {}}))
	for _, group := range []string{"committed", "pending", "idle"} {
		j.Write(group, classic(group, "m"))
		j.Retire(group, classic(group))
	}
	j.checkLive("committed:2 pending:2")
	j.restart()
	j.must(j.store.DeleteOffsets("committed"))
	j.Prune("committed")
	j.checkLive("pending:2")
}

func TestRemainsOfDeletedTopicsDontAccumulate(t *testing.T) {
	j := open(t)
	const rounds, each = 8, 200
	for round := range rounds {
		for i := range each {
			group := fmt.Sprint(round, "-", i)
			j.commit(group)
			j.Retire(group, classic(group))
		}
		j.must(j.store.DeleteTopic("t"))
		teststore.NewTopic(t, j.store, "t", nil)
	}
	if left := len(strings.Fields(j.live())); left > rounds*each/2 {
		t.Errorf("%d groups are left", left)
	}
	j.restart()
	j.checkLive("")
}

func TestProtocolChanges(t *testing.T) {
	j := open(t)
	j.commit("g")
	j.Retire("g", classic("g"))
	j.Write("g", ofConsumers("g", 3, ""), ofConsumers("g", 5, "m"))
	j.restart("g")
	j.checkLive("g:3 g:5+")
	j.Retire("g", ofConsumers("g", 3, ""))
	j.restart()
	j.checkLive("g:3")
	j.Write("g", classic("g", "m"))
	j.checkLive("g:2+")
}

// TestOthersMembersAreDismissed has the members of a broker, and then those of another store, as in a backup.
func TestOthersMembersAreDismissed(t *testing.T) {
	j := open(t)
	j.commit("a")
	j.commit("b")
	for _, r := range []coordinator.Record{classic("a", "m"), ofConsumers("b", 3, ""), ofConsumers("b", 5, "m"), classic("c", "m")} {
		_, err := teststore.Partition(t, j.store, offsetsLog).Append(format.ProducerRecord{Timestamp: -1, Key: r.Key, Value: r.Value})
		j.must(err)
	}
	j.Write("own", classic("own", "m"))
	j.Write("invalid", classic("invalid", "m"))
	j.restart("own")
	j.checkLive("a:2 b:2 own:2+")
	if g, _ := coordinator.ParseClassicGroup(j.Remains("a")[0]); g.Generation != 8 {
		t.Errorf("the generation is %d", g.Generation)
	}
	j.halt()
	backup := t.TempDir()
	teststore.Close(t, teststore.Open(t, backup, logstore.Options{}))
	j.must(os.CopyFS(filepath.Join(backup, offsetsLog), os.DirFS(filepath.Join(j.dir, offsetsLog))))
	j.dir = backup
	j.start()
	j.checkLoaded()
	j.checkLive("a:2 b:2")
}

func TestGroupOverMaxMessageBytes(t *testing.T) {
	j := open(t)
	large := coordinator.ClassicGroup{Name: "g", Members: []coordinator.ClassicMember{{Subscription: make([]byte, 3<<20)}}}
	j.Write("g", large.Record())
	j.commit("g")
	j.restart("g")
	_, err := j.store.Group("g")
	j.must(err)
}

// TestDamage damages the record that has removed a member. That member must not come back.
func TestDamage(t *testing.T) {
	j := open(t)
	j.Write("g", classic("g", "stays", "removed"))
	j.Write("g", classic("g", "stays", "marked"))
	j.Write("later", classic("later", "m"))
	j.halt()
	fixture.EditFile(t, filepath.Join(j.dir, offsetsLog, layout.SegmentFile(0, layout.SuffixLog)), func(b []byte) []byte {
		return fixture.Flip(bytes.Index(b, []byte("marked")))(b)
	})
	j.start()
	j.checkLoaded("later")
	j.logged.CheckCounts(t, map[string]int{"can't read all saved groups": 1})
	j.Write("g", classic("g", "new"))
	j.restart("g", "later")
}

// TestFullDisk also lets a group commit before its tombstone could be written.
func TestFullDisk(t *testing.T) {
	j := open(t)
	j.Write("ended", classic("ended", "m"))
	j.disk.full.Store(true)
	j.Retire("ended", classic("ended"))
	for i := range 100 {
		member := ofConsumers("g", 5, fmt.Sprint(i))
		j.Write("g", ofConsumers("g", 3, ""), member)
		j.Write("g", coordinator.Record{Key: member.Key})
	}
	j.Write("g", ofConsumers("g", 5, "last"))
	s := j.shardOf("ended")
	s.mu.Lock() // no retry comes before the commit
	j.disk.full.Store(false)
	j.commit("ended")
	s.mu.Unlock()
	fixture.Eventually(t, func() bool { return j.logged.Count("all groups are saved again") == 1 })
	j.checkLive("ended:2 g:3 g:5+")
	j.logged.CheckCounts(t, map[string]int{"can't save a group": 1})
	if end := teststore.Partition(t, j.store, offsetsLog).EndOffset(); end > 6 {
		t.Errorf("%d records were written", end)
	}
}

// TestChangeWithoutListener checks that saved members don't prevent a change of their offsets, and can't undo it.
func TestChangeWithoutListener(t *testing.T) {
	j := open(t)
	for _, group := range []string{"reset", "deleted", "failed", "both"} {
		j.commit(group)
		j.Write(group, classic(group, "m"))
	}
	j.Close()
	s := local.New(j.store)
	for _, group := range []string{"reset", "both"} {
		j.must(s.CommitOffsets(t.Context(), group, map[naming.TopicPartition]int64{t0: 0}))
	}
	for _, group := range []string{"deleted", "both"} {
		j.must(s.DeleteOffsets(t.Context(), group))
	}
	if s.CommitOffsets(t.Context(), "failed", map[naming.TopicPartition]int64{t0: 9}) == nil {
		t.Error("an offset beyond the end was committed")
	}
	j.checkLive("failed:2+ reset:2")
	j.restart("failed")
}

// TestOfflinePartitionKeepsNoRetiredGroups: whether these groups have commits is unknown, and so they all may have some.
func TestOfflinePartitionKeepsNoRetiredGroups(t *testing.T) {
	j := open(t)
	j.Write("saved", classic("saved", "m"))
	j.disk.broken.Store(true)
	j.restart()
	j.Write("active", classic("active", "m"))
	for i := range 100 {
		group := fmt.Sprint(i)
		j.Write(group, classic(group, "m"))
		j.Retire(group, classic(group))
	}
	kept := 0
	for i := range j.shards {
		s := &j.shards[i]
		s.mu.Lock()
		kept += len(s.groups) + len(s.behind)
		s.mu.Unlock()
	}
	if kept != 2 {
		t.Errorf("%d entries are kept, want those of the active group", kept)
	}
	j.Close()
	if err := j.store.Close(); !errors.Is(err, syscall.EIO) {
		t.Errorf("the partition was not offline: %v", err)
	}
}

// TestEndOfAnEmptyConsumerGroup: a broker can't load a tombstone of type 3 without one of type 6, and compaction may have
// removed that of the group's retirement.
func TestEndOfAnEmptyConsumerGroup(t *testing.T) {
	j := open(t)
	j.commit("g")
	j.Retire("g", ofConsumers("g", 3, ""))
	log := teststore.Partition(t, j.store, offsetsLog)
	end := log.EndOffset()
	j.Write("g", classic("g", "m"))
	var got []string
	for r, err := range log.Records(end) {
		j.must(err)
		got = append(got, fmt.Sprintf("%d%s %t", r.Key[1], r.Key[4:], r.Value == nil))
	}
	if want := []string{"6g true", "3g true", "2g false"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
