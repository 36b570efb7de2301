package storetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
)

// topicChange is a change of topics. If it fails and the disk keeps failing, a crash may leave one
// of these states of the topics "old" and "new", or the state that the store had reported.
type topicChange struct {
	do       func(*logstore.Store) error
	old, new []string
}

const (
	oldTopic = "retention.ms=5 0:a 1:b"
	noTopic  = "unknown"
)

var topicChanges = map[string]topicChange{
	"create": {
		func(s *logstore.Store) error { return s.CreateTopic("new", 2, nil) },
		[]string{oldTopic},
		[]string{noTopic, "retention.ms= 0:", "retention.ms= 0: 1:"},
	},
	"create by partition": {
		func(s *logstore.Store) error {
			return s.AddPartition(naming.TopicPartition{Topic: "new", Partition: 0})
		},
		[]string{oldTopic},
		[]string{noTopic, "retention.ms= 0:"},
	},
	"add": {
		func(s *logstore.Store) error {
			return s.AddPartition(naming.TopicPartition{Topic: "old", Partition: 2})
		},
		[]string{oldTopic, oldTopic + " 2:"},
		[]string{noTopic},
	},
	"alter": {
		func(s *logstore.Store) error { return s.AlterTopic("old", map[string]string{"retention.ms": "6"}) },
		[]string{oldTopic, "retention.ms=6 0:a 1:b"},
		[]string{noTopic},
	},
	"delete": {
		func(s *logstore.Store) error { return s.DeleteTopic("old") },
		[]string{oldTopic, noTopic},
		[]string{noTopic},
	},
	"delete partition": {
		func(s *logstore.Store) error {
			return s.DeletePartition(naming.TopicPartition{Topic: "old", Partition: 1})
		},
		[]string{oldTopic, "retention.ms=5 0:a"},
		[]string{noTopic},
	},
}

// TestTopicChangesMeetFaults makes each call of the disk fail in each change of topics, once or
// from then on. The store's answers are consistent, and still true after a restart. No acknowledged
// record is lost, and every name can be used again.
//
// After a failed creation, the topic doesn't exist. After a failed deletion, it is unchanged, or gone if a part of it was
// already deleted. Then the next start, or creating the same name, finishes the deletion. On a full disk, a deletion fails
// with ENOSPC if there is no room for klogfs.json.
func TestTopicChangesMeetFaults(t *testing.T) {
	t.Parallel()
	for name, change := range topicChanges {
		for _, lasting := range []bool{false, true} {
			for _, reuse := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/lasting=%v/reuse=%v", name, lasting, reuse), func(t *testing.T) {
					t.Parallel()
					for at := 1; changeMeetsFault(t, change, at, lasting, reuse); at += fixture.Size(3, 1) {
					}
				})
			}
		}
	}
}

// changeMeetsFault makes one call fail. It returns false if the change makes fewer calls.
func changeMeetsFault(t *testing.T, change topicChange, at int, lasting, reuse bool) bool {
	w := &faultyTopics{t: t, d: memdisk.New()}
	if err := errors.Join(w.d.Mkdir("/logs"), w.d.SyncDir("/")); err != nil {
		t.Fatal(err)
	}
	w.open()
	if err := w.s.CreateTopic("old", 2, map[string]string{"retention.ms": "5", "preallocate": "true", "segment.bytes": "1000"}); err != nil {
		t.Fatal(err)
	}
	w.produce("old", 0, "a")
	w.produce("old", 1, "b")

	met, start := "", w.d.Ops()
	w.d.Fail(func(op memdisk.Op) error {
		if op.Number < start+at || met != "" && !lasting {
			return nil
		}
		if met == "" {
			met = fmt.Sprintf("call %d: %s %s", at, op.Name, op.Path)
		}
		return []error{syscall.EIO, syscall.ENOSPC}[at%2]
	})
	err := change.do(w.s)
	w.agree()
	w.d.Fail(nil)
	w.at = fmt.Sprintf("%s: %v", met, err)
	w.agree()
	if reuse {
		w.reuse()
	}
	said := map[string]string{"old": w.describe("old"), "new": w.describe("new")}
	stopped := w.stop(at)
	w.open()
	for name, mayBe := range map[string][]string{"old": change.old, "new": change.new} {
		got := w.describe(name)
		uncertain := err != nil && lasting && !reuse && !stopped && slices.Contains(mayBe, got)
		if got != said[name] && !uncertain {
			w.failf("the topic %s was %q before the restart and is %q", name, said[name], got)
		}
	}
	w.agree()
	w.reuse()
	teststore.Close(t, w.s)
	return met != ""
}

// faultyTopics is a store with two topics on a disk that fails.
type faultyTopics struct {
	t  *testing.T
	d  *memdisk.Disk
	s  *logstore.Store
	at string
}

func (w *faultyTopics) failf(format string, a ...any) {
	w.t.Helper()
	w.t.Fatalf("%s: %s", w.at, fmt.Sprintf(format, a...))
}

func (w *faultyTopics) open() {
	w.t.Helper()
	var err error
	if w.s, err = logstore.Open(crashDirs, logstore.Options{Disk: w.d}); err != nil {
		w.failf("open: %v", err)
	}
}

// stop closes the store, kills its process, or turns off the power. It returns true if it closed
// the store.
func (w *faultyTopics) stop(n int) bool {
	old := w.s
	switch n / 2 % 3 {
	case 0:
		if err := old.Close(); err != nil {
			w.failf("close: %v", err)
		}
		return true
	case 1:
		w.d = w.d.Kill()
	default:
		w.d = w.d.Crash(fixture.Rand(uint64(n)))
	}
	_ = old.Close() // its disk isn't used any more
	return false
}

func (w *faultyTopics) produce(topic string, number int32, line string) {
	w.t.Helper()
	p, err := w.s.Partition(naming.TopicPartition{Topic: topic, Partition: number})
	if err == nil {
		_, err = p.Append(format.ProducerRecord{Timestamp: -1, Value: []byte(line)})
	}
	if err == nil {
		err = p.Sync()
	}
	if err != nil {
		w.failf("append to %s-%d: %v", topic, number, err)
	}
}

// describe returns the configuration and the records of a topic.
func (w *faultyTopics) describe(name string) string {
	topic, err := w.s.Topic(name)
	if errors.Is(err, logstore.ErrUnknownTopic) {
		return noTopic
	}
	text := "retention.ms=" + topic.Config["retention.ms"]
	for _, n := range topic.Partitions {
		p := teststore.Partition(w.t, w.s, fmt.Sprintf("%s-%d", name, n))
		text += fmt.Sprintf(" %d:%s", n, strings.Join((&world{failf: w.failf}).lines(p), ","))
	}
	return text
}

// agree fails the test if the store's answers about a topic contradict each other.
func (w *faultyTopics) agree() {
	w.t.Helper()
	for _, name := range []string{"old", "new"} {
		topic, err := w.s.Topic(name)
		n := int32(len(topic.Partitions))
		_, first := w.s.Partition(naming.TopicPartition{Topic: name, Partition: 0})
		_, nextErr := w.s.Partition(naming.TopicPartition{Topic: name, Partition: n})
		_, config := w.s.EffectiveConfig(name)
		_, log := w.s.TopicLog(name)
		for _, other := range []error{first, config, log} {
			if errors.Is(err, logstore.ErrUnknownTopic) != errors.Is(other, logstore.ErrUnknownTopic) {
				w.failf("%s: %v, and %v", name, err, other)
			}
		}
		if !errors.Is(nextErr, logstore.ErrUnknownTopic) {
			w.failf("%s has %d partitions and another one: %v", name, n, nextErr)
		}
		if err := w.s.AddPartition(naming.TopicPartition{Topic: name, Partition: n + 1}); !errors.Is(err, logstore.ErrPartitionOrder) {
			w.failf("%s has %d partitions, add %d: %v", name, n, n+1, err)
		}
		if err != nil {
			continue
		}
		if err := w.s.CreateTopic(name, 1, nil); !errors.Is(err, logstore.ErrTopicExists) {
			w.failf("create %s, which exists: %v", name, err)
		}
		if err := w.s.AddPartition(naming.TopicPartition{Topic: name, Partition: n - 1}); !errors.Is(err, logstore.ErrTopicExists) {
			w.failf("add %s-%d, which exists: %v", name, n-1, err)
		}
	}
}

// reuse adds a partition to each topic, or creates it if it is gone, and writes to it.
func (w *faultyTopics) reuse() {
	w.t.Helper()
	for _, name := range []string{"old", "new"} {
		topic, _ := w.s.Topic(name)
		n := int32(len(topic.Partitions))
		if err := w.s.AddPartition(naming.TopicPartition{Topic: name, Partition: n}); err != nil {
			w.failf("add %s-%d: %v", name, n, err)
		}
		w.produce(name, n, "c")
	}
	w.agree()
}

// TestHalfMadeTopics makes the creation and the deletion of a topic fail. Afterwards, both can be
// repeated.
func TestHalfMadeTopics(t *testing.T) {
	t.Parallel()
	for _, op := range []string{"create", "rename"} {
		for after := range 12 {
			t.Run(fmt.Sprintf("op=%s/after=%d", op, after), func(t *testing.T) {
				d, dir := &faultDisk{}, t.TempDir()
				s := openStore(t, dir, logstore.Options{Disk: d})
				var calls atomic.Int32 // partitions are created concurrently
				fail := func(o, _ string) error {
					if o == op && int(calls.Add(1)) > after {
						return syscall.ENOSPC
					}
					return nil
				}
				d.set(fail)
				err := s.CreateTopic("t", 2, nil)
				d.set(func(string, string) error { return nil })
				if err != nil {
					if err := s.CreateTopic("t", 2, nil); err != nil {
						t.Fatalf("create it again: %v", err)
					}
				}
				calls.Store(0)
				d.set(fail)
				deleted := s.DeleteTopic("t")
				d.set(func(string, string) error { return nil })
				teststore.Close(t, s)
				s = openStore(t, dir, logstore.Options{})
				_, err = s.Topic("t")
				if deleted == nil && !errors.Is(err, logstore.ErrUnknownTopic) {
					t.Errorf("the deleted topic exists: %v", err)
				}
				if err == nil {
					teststore.Produce(t, teststore.Partition(t, s, "t-1"), "still right")
				} else if err := s.CreateTopic("t", 2, nil); err != nil {
					t.Errorf("create it after the deletion: %v", err)
				}
			})
		}
	}
}
