package groups

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/view"
)

func TestMain(m *testing.M) { fixture.Main(m) }

var errUnknownPartition = errors.New("unknown partition")

// testStore has partitions in a log directory, and their groups.
type testStore struct {
	*Groups
	t          testing.TB
	dir        *testlog.Dir
	partitions map[naming.TopicPartition]*view.Views
}

func newStore(t testing.TB, path string, own bool) *testStore {
	s := &testStore{t: t, dir: testlog.NewDir(path, own), partitions: map[naming.TopicPartition]*view.Views{}}
	s.open(own)
	return s
}

// restart opens all logs again, and then the groups.
func (s *testStore) restart() {
	s.t.Helper()
	for tp, p := range s.partitions {
		if err := p.Log.Close(); err != nil {
			s.t.Fatal(err)
		}
		s.partitions[tp] = s.openViews(tp)
	}
	s.open(true)
}

func (s *testStore) open(writable bool) {
	s.Groups = New(Env{
		Logs: s.dir.Env, Config: config.Server{config.OffsetsPartitions: "3"}, Writable: func() bool { return writable },
		Partition: func(tp naming.TopicPartition) (*partition.Log, error) {
			if p := s.partitions[tp]; p != nil {
				return p.Log, nil
			}
			return nil, errUnknownPartition
		},
		Partitions: func(topic string) []*partition.Log {
			var logs []*partition.Log
			for tp, p := range s.partitions {
				if tp.Topic == topic {
					logs = append(logs, p.Log)
				}
			}
			return logs
		},
		CreateTopic: func(name string, partitions int32, config map[string]string) error {
			s.createTopic(name, partitions, config)
			return nil
		},
	})
	s.Settle()
}

// openViews opens the log of a partition, and creates it if it has no directory.
func (s *testStore) openViews(tp naming.TopicPartition) *view.Views {
	s.t.Helper()
	v := view.New(view.NewOptions(), func(o partition.Observer) *partition.Log { return s.dir.Log(tp, o) })
	s.dir.OpenLog(s.t, v.Log)
	return v
}

func (s *testStore) createTopic(name string, partitions int32, config map[string]string) {
	s.dir.Topics[name] = layout.Topic{ID: layout.NewUUID(), Partitions: partitions, Config: config}
	for i := range partitions {
		tp := naming.TopicPartition{Topic: name, Partition: i}
		s.partitions[tp] = s.openViews(tp)
	}
}

// deleteTopic deletes a topic with one partition.
func (s *testStore) deleteTopic(name string) {
	s.t.Helper()
	tp := naming.TopicPartition{Topic: name, Partition: 0}
	p := s.partitions[tp]
	delete(s.partitions, tp)
	if err := errors.Join(p.Log.Drop(), layout.RemoveAll(p.Log.Env.Disk, p.Log.Env.Dir)); err != nil {
		s.t.Fatal(err)
	}
}

// produce appends a record for each line to partition 0 of a topic.
func (s *testStore) produce(topic string, lines ...string) {
	s.t.Helper()
	p := s.partitions[naming.TopicPartition{Topic: topic, Partition: 0}]
	if _, err := produce.NewLineWriter(produce.New(p.Log), format.Values).Write([]byte(strings.Join(lines, "\n") + "\n")); err != nil {
		s.t.Fatal(err)
	}
}

// commit commits an offset for partition 0 of a topic.
func (s *testStore) commit(group, topic string, offset int64) {
	s.t.Helper()
	if err := s.Commit(group, map[naming.TopicPartition]int64{{Topic: topic, Partition: 0}: offset}); err != nil {
		s.t.Fatal(err)
	}
}

// checkCommitted compares the committed offsets with a list of "group partition offset".
func (s *testStore) checkCommitted(want string) {
	s.t.Helper()
	groups, err := s.List()
	if err != nil {
		s.t.Fatal(err)
	}
	var lines []string
	for _, group := range groups {
		all, err := s.Get(group)
		if err != nil {
			s.t.Fatal(err)
		}
		for tp, c := range all {
			lines = append(lines, fmt.Sprintf("%s %s %d", group, tp, c.Offset))
		}
	}
	slices.Sort(lines)
	if got := strings.Join(lines, ", "); got != want {
		s.t.Errorf("committed %s, want %s", got, want)
	}
}
