package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"klogfs/batch"
	"klogfs/internal/backup/restore"
	"klogfs/logstore/layout"
)

// A group that reads uncommitted records can have an offset behind a transaction that a first restore leaves out.
func TestCatchUpMovesGroupPastLateRecords(t *testing.T) {
	t.Parallel()
	for _, killed := range []bool{false, true} {
		b := counted(t, 3, nil)
		b.value("a-0", 4, 7, "4")
		b.value("a-0", 4, 7, "5")
		b.commit(1, noProducer, "g", "a-0", 5)
		b.commit(1, noProducer, "within", "a-0", 4)
		s := newServer(t)
		if passed := s.restore(b.dir, acceptingOpen).Passed; len(passed) > 0 {
			t.Errorf("no record follows the transaction, but got %v", passed)
		}
		s.hasOffset("g", 3)
		b.marker("a-0", 4, 7, batch.ControlCommit)
		b.add("6")
		if killed {
			s.interruptCatchUp(b.dir)
		}
		s.restore(b.dir, catchingUp).isQuiet()
		s.has("a-0", "1 2 3 4 5 6")
		s.hasOffset("g", 5)
		s.hasOffset("within", 4)
	}
}

// passed returns a backup, and a server whose first restore has passed a transaction with a key. That has been committed since.
func passed(t *testing.T, config map[string]string, key []byte, behind func(*source)) (*source, *server) {
	b := counted(t, 3, config)
	b.record("a-0", 4, 7, key, []byte("late"))
	behind(b)
	s := newServer(t)
	if got := s.restore(b.dir, acceptingOpen).Passed; fmt.Sprint(got) != "[a-0]" {
		t.Errorf("passed %v", got)
	}
	b.marker("a-0", 7, 7, batch.ControlCommit)
	return b, s
}

// A late record must not become the last one of its key, whether the topic is compacted or not.
func TestCatchUpKeepsLastValues(t *testing.T) {
	t.Parallel()
	const refusal = "a-0: the record at offset 3 was in an open transaction during the first restore, and would now replace a later value"
	key := []byte("k")
	for _, config := range []map[string]string{nil, compacted} {
		b, s := passed(t, config, key, func(b *source) { b.record("a-0", 5, noProducer, key, []byte("5")) })
		b.add("6")
		b.record("a-0", 8, 8, key, []byte("aborted"))
		b.marker("a-0", 8, 8, batch.ControlAbort)
		b.record("a-0", 8, 9, key, []byte("7"))
		s.refuses(b.dir, catchingUp, refusal)
		s.has("a-0", "1 2 3 5")
		b.marker("a-0", 8, 9, batch.ControlCommit)
		s.restore(b.dir, catchingUp).names("order", "a-0")
		s.has("a-0", "1 2 3 5 late 6 7")
	}
}

// Neither an aborted record nor one without a key is a later value.
func TestCatchUpIgnoresWhatIsNoLaterValue(t *testing.T) {
	t.Parallel()
	b, s := passed(t, compacted, []byte("k"), func(b *source) {
		b.record("a-0", 5, 8, []byte("k"), []byte("aborted"))
		b.marker("a-0", 5, 8, batch.ControlAbort)
		b.value("a-0", 5, 8, "5")
		b.marker("a-0", 5, 8, batch.ControlCommit)
	})
	s.restore(b.dir, catchingUp)
	s.has("a-0", "1 2 3 5 late")

	b, s = passed(t, nil, nil, func(b *source) { b.record("a-0", 5, noProducer, nil, []byte("5")) })
	s.restore(b.dir, catchingUp)
	s.has("a-0", "1 2 3 5 late")
}

// No offset is exact for a group that has read a late record, but not those that have passed it.
func TestCatchUpNamesGroupAmidLateRecords(t *testing.T) {
	t.Parallel()
	b, s := passed(t, nil, nil, func(b *source) { b.add("5") })
	b.commit(1, noProducer, "g", "a-0", 4)
	if amid := s.restore(b.dir, catchingUp).AmidReordered(); fmt.Sprint(amid) != "[g]" {
		t.Errorf("got %v", amid)
	}
	s.hasOffset("g", 2)
	b.commit(1, noProducer, "g", "a-0", 5)
	s.restore(b.dir, catchingUp).isQuiet()
	s.hasOffset("g", 5)
}

// A consumer that has found the target's topic empty hasn't gone on by itself.
func TestCatchUpMovesGroupThatHasReadNothing(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	s.setOffset("new", 0)
	b.commit(1, noProducer, "new", "a-0", 1)
	s.restore(b.dir, catchingUp).isQuiet()
	s.hasOffset("new", 1)
}

func TestCatchUpNamesShareGroups(t *testing.T) {
	t.Parallel()
	b, s := moved(t, nil)
	for group, id := range map[byte]string{'s': b.part("a-0").TopicID(), 'o': layout.NewUUID()} {
		// This is a ShareGroupStatePartitionMetadata with partition 0 of one topic.
		topic := layout.ParseUUID(id)
		value := append([]byte{0, 0, 1, 2}, topic[:]...)
		value = append(value, 2, 'a', 2, 0, 0, 0, 0, 0, 1, 0)
		b.record("__consumer_offsets-0", 1, noProducer, []byte{0, 15, 0, 1, group}, value)
	}
	for range 2 { // the second round has them from its notes
		if got := s.restore(b.dir, catchingUp).Move.ShareGroups; fmt.Sprint(got) != "[s]" {
			t.Errorf("got %v", got)
		}
	}
}

// A repeated restore advises a catch-up only if that can follow.
func TestCatchUpIsNotAdvisedInVain(t *testing.T) {
	t.Parallel()
	const advice = "the cluster already has records in a: choose another name"
	backup := counted(t, 3, nil).closed()
	s := newServer(t)
	s.must(os.Remove(filepath.Join(s.restore(backup, attempt{}).journal, "finished.json"))) // as release 0.1.0 does
	s.refuses(backup, attempt{}, advice)
	s.refuses(backup, catchingUp, "has kept no journal")

	s = newServer(t)
	earlier := attempt{Options: restore.Options{Until: new(int64(2))}}
	s.restore(backup, earlier)
	s.refuses(backup, earlier, advice)
}
