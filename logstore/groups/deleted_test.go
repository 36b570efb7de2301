package groups

import (
	"bytes"
	"log/slog"
	"testing"

	"klogfs/internal/kafka/naming"
)

// Creating or deleting a topic must look only at the groups that have commits for it.
func TestGroupsAreFoundByTopic(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.createTopic("a", 1, nil)
	s.createTopic("b", 1, nil)
	for _, group := range []string{"g", "g", "h", "i"} {
		s.commit(group, "a", 0)
	}
	s.commit("g", "b", 0)
	groupsOf := func(topic string) (n int) {
		_, err := s.List()
		must(t, err)
		for _, l := range s.logs {
			n += len(l.byTopic[topic])
		}
		return n
	}
	if a, b := groupsOf("a"), groupsOf("b"); a != 3 || b != 1 {
		t.Errorf("the topics have %d and %d groups", a, b)
	}
	must(t, s.DeleteFormerFrom(naming.TopicPartition{Topic: "a"}))
	if a, b := groupsOf("a"), groupsOf("b"); a != 0 || b != 1 {
		t.Errorf("after a deletion, the topics have %d and %d groups", a, b)
	}
}

// TestClosedWhileSettling: if the store is closed before the committed offsets were compared with
// the logs, that isn't logged as an error.
func TestClosedWhileSettling(t *testing.T) {
	s := newStore(t, t.TempDir(), true)
	s.createTopic("a", 1, nil)
	s.commit("g", "a", 0)
	for _, p := range s.partitions {
		if err := p.Log.Close(); err != nil {
			t.Fatal(err)
		}
	}
	var logged bytes.Buffer
	s.dir.Env.Log = slog.New(slog.NewTextHandler(&logged, nil))
	s.dir.Env.Closed.Store(true)
	close(s.dir.Env.Done)
	for range 10 { // the logs are ready and closed, so AwaitReady may return either
		s.open(true)
	}
	if logged.Len() > 0 {
		t.Error(logged.String())
	}
}
