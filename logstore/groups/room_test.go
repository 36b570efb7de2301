package groups

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
)

// commitsFor returns commits for the first partitions of topic t.
func commitsFor(partitions int32, offset int64, metadata string) map[naming.TopicPartition]Committed {
	commits := map[naming.TopicPartition]Committed{}
	for i := range partitions {
		commits[naming.TopicPartition{Topic: "t", Partition: i}] = Committed{Offset: offset, Metadata: metadata}
	}
	return commits
}

// fill calls commit with 0, 1 and so on until there is no room, and returns how many calls have succeeded.
func fill(t *testing.T, commit func(int) error) int {
	t.Helper()
	for i := range 10_000 {
		err := commit(i)
		if errors.Is(err, coordinator.ErrNoRoom) {
			return i
		}
		must(t, err)
	}
	t.Fatal("nothing was refused")
	return 0
}

func must(t interface{ Fatal(...any) }, err error) {
	if err != nil {
		t.Fatal(err)
	}
}

func (s *testStore) endTransaction(group string, producer int64, kind batch.ControlType) error {
	return s.logsOf(group)[0].EndTransaction(producer, 0, kind)
}

func TestStoreOverItsLimit(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.room.limit = 1 << 20
	metadata := func(i int) string { return strings.Repeat(fmt.Sprint(i%10), 4000) }
	n := fill(t, func(i int) error { return s.Record(fmt.Sprint("g", i), commitsFor(10, 0, metadata(i))) })
	if n < 20 || n > 26 {
		t.Fatalf("%d groups of 40 kB fit into 1 MiB", n)
	}

	s.restart()
	for p := range s.logs {
		s.forget(p)
	}
	s.room.limit = 100 << 10
	s.resetAll() // the start with a lower limit
	if err := s.Record("new", commitsFor(1, 0, "")); !errors.Is(err, coordinator.ErrNoRoom) {
		t.Errorf("a new group: %v", err)
	}
	if err := s.Record("g0", commitsFor(11, 0, "")); !errors.Is(err, coordinator.ErrNoRoom) {
		t.Errorf("a new partition: %v", err)
	}
	for i := range n {
		group := fmt.Sprint("g", i)
		must(t, s.Record(group, commitsFor(3, 1, metadata(i)+"longer")))
		must(t, s.RecordInTransaction(7, 0, group, commitsFor(1, 2, metadata(i)+"in a transaction")))
		must(t, s.endTransaction(group, 7, batch.ControlCommit))
		all, err := s.Get(group)
		must(t, err)
		for number, want := range map[int32]string{0: "in a transaction", 2: "longer", 9: ""} {
			if got := all[naming.TopicPartition{Topic: "t", Partition: number}].Metadata; got != metadata(i)+want {
				t.Fatalf("partition %d of %s has %d bytes of metadata, want %q at the end", number, group, len(got), want)
			}
		}
	}
	if held := s.room.used.metadata; held > s.room.mostMetadata()+5000 {
		t.Errorf("%d bytes of metadata are in memory", held)
	}

	s.createTopic("other", 1, nil)
	s.commit("of a command", "other", 0)
	for i := range n {
		must(t, s.Delete(fmt.Sprint("g", i)))
	}
	must(t, s.Record("new", commitsFor(1, 0, "")))
}

func TestPendingCommitsHaveALimit(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.room.limit = 100 << 10
	must(t, s.Record("g", commitsFor(10, 0, "")))
	n := fill(t, func(i int) error { return s.RecordInTransaction(int64(i), 0, "g", commitsFor(10, 1, "")) })
	must(t, s.Record("g", commitsFor(10, 2, "")))
	for i := range n {
		must(t, s.endTransaction("g", int64(i), batch.ControlAbort))
	}
	must(t, s.Record("new", commitsFor(1, 0, "")))
}

func TestOneGroupHasALimit(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	must(t, s.Record("g", commitsFor(5000, 0, "")))
	if err := s.Record("g", commitsFor(5000, 0, strings.Repeat("m", 4000))); !errors.Is(err, coordinator.ErrNoRoom) {
		t.Errorf("20 MB of metadata: %v", err)
	}
	if err := s.Record(strings.Repeat("g", 4000), commitsFor(5000, 0, "")); !errors.Is(err, coordinator.ErrNoRoom) {
		t.Errorf("20 MB of names: %v", err)
	}
}

func TestCommitsTakeNoMoreThanTheyCount(t *testing.T) {
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // pools are emptied in two steps
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	for _, partitions := range []int32{1, 9, 113} { // maps have just grown
		s := newStore(t, t.TempDir(), true)
		must(t, s.Record("first", commitsFor(1, 0, "")))
		before := heap()
		for i := range 3000 / int(partitions) {
			must(t, s.Record(fmt.Sprint("g", i), commitsFor(partitions, 0, "")))
			must(t, s.RecordInTransaction(1, 0, fmt.Sprint("h", i), commitsFor(partitions, 0, "")))
		}
		if taken := heap() - before; taken > s.room.used.all {
			t.Errorf("groups with %d commits take %d bytes, but count as %d", partitions, taken, s.room.used.all)
		}
	}
}

// Groups that have followed the log agree with groups that read it at once.
func TestTransactionsInAnyOrder(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.room.limit = 1 << 40
	step := int64(0)
	must(t, s.Record("first", commitsFor(1, 0, "")))
	fixture.Check(t, func(t *rapid.T) {
		for range rapid.IntRange(1, 6).Draw(t, "steps") {
			step++
			producer := rapid.Int64Range(0, 2).Draw(t, "producer")
			commits := commitsFor(rapid.Int32Range(1, 3).Draw(t, "partitions"), step, fmt.Sprint(step))
			switch rapid.IntRange(0, 5).Draw(t, "kind") {
			case 0:
				must(t, s.Record("g", commits))
			case 1:
				if err := s.Delete("g"); !errors.Is(err, ErrUnknownGroup) {
					must(t, err)
				}
			case 2:
				must(t, s.endTransaction("g", producer, batch.ControlCommit))
			case 3:
				must(t, s.endTransaction("g", producer, batch.ControlAbort))
			default:
				must(t, s.RecordInTransaction(producer, 0, "g", commits))
			}
		}
		describe := func(g *Groups) string {
			all, err := g.Get("g")
			pending, failed := g.Pending("g")
			return fmt.Sprint(all, err, pending, failed, g.logs[g.logsOf("g")[0]].used)
		}
		if got, want := describe(s.Groups), describe(New(s.env)); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	})
}
