package replicas

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

var p0 = naming.TopicPartition{Topic: "p"}

// newStore returns a closed store, whose partition p-0 has a record. Group g has committed offset 0.
func newStore(t *testing.T) string {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{Config: teststore.FewOffsets})
	teststore.Produce(t, teststore.NewTopic(t, s, "p", nil), "first")
	teststore.Commit(t, s, "g", "p-0", 0)
	teststore.Close(t, s)
	return dir
}

// newReplica returns a broker's directory whose log has some offsets of one leader epoch.
func newReplica(t *testing.T, epoch int32, from, to int64) (dir string, log []byte) {
	log = testbatch.Log(t, from, to, fmt.Sprint("epoch ", epoch))
	for _, b := range batch.All(log) {
		batch.SetPartitionLeaderEpoch(b, epoch)
	}
	dir = testbatch.Broker(t, map[int64][]byte{from: log})
	fixture.WriteFile(t, filepath.Join(dir, "p-0", "leader-epoch-checkpoint"), fmt.Appendf(nil, "0\n1\n%d %d\n", epoch, from))
	return dir, log
}

func TestBestReplicaWins(t *testing.T) {
	best, want := newReplica(t, 2, 0, 5)
	for name, other := range map[string][3]int64{"shorter": {2, 0, 4}, "longer, of a former leader": {1, 0, 9}, "begins later": {2, 3, 5}} {
		dir, _ := newReplica(t, int32(other[0]), other[1], other[2])
		for _, dirs := range [][]string{{best, dir}, {dir, best}} {
			if got, err := consume(firstLog(openSet(t, "", logstore.Options{}, dirs...)), 0, 1<<20, false); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: got %q, %v", name, got, err)
			}
		}
	}
}

// TestPartitionsOfSeveralDisks spreads the fixture's partitions over two disks. The metadata log tells what each lacks.
func TestPartitionsOfSeveralDisks(t *testing.T) {
	first, second := fixture.Unpack(t, "logs"), t.TempDir()
	for _, name := range []string{"codec-none-1", "txn-0", "__consumer_offsets-0", "__consumer_offsets-1"} {
		if err := os.Rename(filepath.Join(first, name), filepath.Join(second, name)); err != nil {
			t.Fatal(err)
		}
	}
	lacking := func(s *Set) (names []string) {
		for _, topic := range s.Catalog(true).Topics {
			for i, log := range topic.Logs {
				if log == nil {
					names = append(names, fmt.Sprint(topic.Name, "-", i))
				}
			}
		}
		return names
	}
	if got := strings.Join(lacking(openSet(t, "", logstore.Options{}, first)), " "); got != "__consumer_offsets-0 __consumer_offsets-1 codec-none-1 txn-0" {
		t.Errorf("one disk lacks %s", got)
	}
	both := openSet(t, "", logstore.Options{}, second, first)
	want, _ := openSet(t, "", logstore.Options{}, fixture.Unpack(t, "logs")).Groups()
	if got, err := both.Groups(); lacking(both) != nil || err != nil || len(want) < 2 || !slices.Equal(got, want) {
		t.Errorf("both disks lack %v, and have the groups %v, want %v: %v", lacking(both), got, want, err)
	}
}

func TestDirectoriesThatDontBelongTogether(t *testing.T) {
	broker, _ := newReplica(t, 0, 0, 1)
	for want, dirs := range map[string][]string{
		"belongs to the cluster": {broker, fixture.Unpack(t, "killed")},
		"is a klogfs store":      {broker, newStore(t)},
		"is given twice":         {broker, broker + "/."},
		"missing":                {filepath.Join(t.TempDir(), "missing")},
	} {
		if _, err := Open(dirs, "", logstore.Options{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", dirs, err, want)
		}
	}
}

func commit(t *testing.T, s *Set, offset int64) {
	t.Helper()
	if err := s.Commit("g", map[naming.TopicPartition]groups.Committed{p0: {Offset: offset, LeaderEpoch: 3, Metadata: "note"}}); err != nil {
		t.Fatal(err)
	}
}

func checkCommit(t *testing.T, s *Set, offset int64) {
	t.Helper()
	got, err := s.Group("g")
	if c := got[p0]; err != nil || len(got) != 1 || c.Offset != offset || offset > 0 && (c.LeaderEpoch != 3 || c.Metadata != "note") {
		t.Errorf("got %+v, want offset %d: %v", got, offset, err)
	}
}

// TestWhereCommitsGo commits beyond the end of a log: to memory, to a state directory, and to the store itself.
func TestWhereCommitsGo(t *testing.T) {
	dir, state := newStore(t), filepath.Join(t.TempDir(), "state")
	before := fixture.States(t, dir)
	for i, c := range []struct {
		state    string
		readOnly bool
		begins   int64
	}{{"", true, 0}, {state, true, 0}, {state, true, 11}, {"", true, 0}, {"", false, 0}, {"", true, 14}} {
		if i == 4 && !maps.Equal(before, fixture.States(t, dir)) {
			t.Error("the store has changed")
		}
		s := openSet(t, c.state, logstore.Options{ReadOnly: c.readOnly}, dir)
		checkCommit(t, s, c.begins)
		commit(t, s, int64(10+i))
		checkCommit(t, s, int64(10+i))
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestStateDirIsForOneTopic checks that a commit applies neither to another cluster, nor to a new topic with the same name.
func TestStateDirIsForOneTopic(t *testing.T) {
	dir, _ := newReplica(t, 0, 0, 5)
	state := t.TempDir()
	s := openSet(t, state, logstore.Options{}, dir)
	commit(t, s, 3)
	if _, err := Open([]string{dir}, state, logstore.Options{}); !errors.Is(err, source.ErrStateDir) || !errors.Is(err, disk.ErrLocked) {
		t.Errorf("a second user of the state directory: %v", err)
	}
	s.Close()
	for file, content := range map[string]string{
		layout.MetaPropertiesFile: "version=1\ncluster.id=../y\nnode.id=1\n", "p-0/partition.metadata": "version: 0\ntopic_id: gQDZSQtkRCyRGddKBbXKxw",
	} {
		changed := fixture.Copy(t, dir)
		fixture.WriteFile(t, filepath.Join(changed, file), []byte(content))
		s = openSet(t, state, logstore.Options{}, changed)
		if got, err := s.Group("g"); err != nil || len(got) > 0 || filepath.Dir(s.Info().Commits) != state {
			t.Errorf("with another %s: got %v in %s, %v", file, got, s.Info().Commits, err)
		}
		s.Close()
	}
	checkCommit(t, openSet(t, state, logstore.Options{}, dir), 3)
}
