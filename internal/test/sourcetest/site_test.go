package sourcetest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// run tests the writable source with a name. A mount must allow deletions.
func run(t *testing.T, name string) {
	for test, check := range map[string]func(*site){
		"topics": testTopics, "config": testConfig, "unknown": testUnknownTopic, "log": testLog, "groups": testGroups,
		"watch": testWatch, "recreated": testRecreated, "sample": testSample, "read-only": testReadOnly,
	} {
		t.Run(test, func(t *testing.T) {
			s := &site{t: t, ctx: t.Context(), name: name, topic: test}
			s.Source = s.open(false)
			check(s)
		})
	}
}

// site is a source, and the name that one test uses for its topic and its group.
type site struct {
	source.Source
	t           *testing.T
	ctx         context.Context
	name, topic string
}

func (s *site) open(readOnly bool) source.Source {
	s.t.Helper()
	from, err := open.Parse(s.name)
	s.must(err)
	opened, err := open.Source(s.ctx, from, source.Options{Options: logstore.Options{ReadOnly: readOnly, ByHand: true}, Timeout: time.Minute})
	s.must(err)
	s.t.Cleanup(func() { s.must(opened.Close()) })
	return opened
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// fails checks an error.
func (s *site) fails(err, want error) {
	s.t.Helper()
	if !errors.Is(err, want) {
		s.t.Errorf("got the error %v, want %v", err, want)
	}
}

// is returns a function that checks a result, and that there is no error.
func is[T any](s *site, want T) func(T, error) {
	return func(got T, err error) {
		s.t.Helper()
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			s.t.Errorf("error %v, result (-want +got):\n%s", err, diff)
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

func (s *site) tp(partition int32) naming.TopicPartition {
	return naming.TopicPartition{Topic: s.topic, Partition: partition}
}

// create creates the topic. It keeps old records.
func (s *site) create(partitions int32) {
	s.t.Helper()
	s.must(s.CreateTopic(s.ctx, s.topic, partitions, map[string]string{"retention.ms": "-1"}))
}

// produce appends a batch with a record for each of some times in seconds. Its value is that number.
func (s *site) produce(partition int32, seconds ...int) {
	s.t.Helper()
	var lines []byte
	for _, second := range seconds {
		lines = fmt.Appendf(lines, `{"value":"%d","timestamp":%d}`+"\n", second, at(second))
	}
	store, ok := s.Source.(source.Store)
	if !ok {
		s.must(os.WriteFile(filepath.Join(s.name, s.tp(partition).String(), "write.jsonl"), lines, 0o644))
		return
	}
	p, err := store.Partition(s.ctx, s.tp(partition))
	s.must(err)
	s.must(errorOf(p.NewLineWriter(format.JSONL).WriteContext(s.ctx, lines)))
}

// at returns the timestamp for a time of produce.
func at(second int) int64 { return 1_700_000_000_000 + 1000*int64(second) }

func (s *site) log(partition int32) source.Log {
	s.t.Helper()
	log, err := s.Log(s.ctx, s.tp(partition))
	s.must(err)
	return log
}

func (s *site) bounds(partition int32) ([2]int64, error) {
	start, end, err := s.log(partition).Bounds(s.ctx)
	return [2]int64{start, end}, err
}

// listed reports whether a sorted list has the name of the test.
func (s *site) listed(names []string, err error) (bool, error) {
	if !slices.IsSorted(names) {
		err = fmt.Errorf("%q is not sorted", names)
	}
	return slices.Contains(names, s.topic), err
}
