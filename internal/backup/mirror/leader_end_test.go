package mirror

import (
	"errors"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
)

// TestOnceWaitsForWithheldRecords: the leader releases a record, or an election drops it.
func TestOnceWaitsForWithheldRecords(t *testing.T) {
	for lost, want := range []string{"0:a 1:b", "0:a"} {
		simulate(t, func(w *world) {
			l := w.create("a")
			w.produce(l, "a b")
			l.withheld, w.opts.Once = 1, true
			w.start()
			w.pass(30 * time.Second)
			if s := w.m.Summary(); s.CaughtUp || s.Records != 1 {
				w.t.Errorf("the status is %+v", s)
			}
			w.change(func() {
				if l.withheld = 0; lost > 0 {
					l.elect(lost)
				}
			})
			w.must(w.wait())
			w.checkRecords(dir, "a-0", want)
		})
	}
}

// TestOnceIgnoresLaterRecords: they are withheld while the topic waits for the commits, and also by its next leader.
func TestOnceIgnoresLaterRecords(t *testing.T) {
	simulate(t, func(w *world) {
		l, commits := w.create("a"), w.create(naming.GroupsTopic)
		w.produce(l, "a")
		commits.leader.ID, w.opts.Once = -1, true
		w.start()
		w.pass(time.Second)
		w.change(func() {
			w.produce(l, "b c")
			l.withheld = 2
			l.elect(0)
			commits.elect(0)
		})
		w.must(w.wait())
		w.checkRecords(dir, "a-0", "0:a")
	})
}

// TestWithheldCommits: the other topics are copied all the same.
func TestWithheldCommits(t *testing.T) {
	simulate(t, func(w *world) {
		commits := w.create(naming.GroupsTopic)
		w.produce(commits, "x")
		w.produce(w.create("a"), "a")
		commits.withheld = 1
		if err := w.once(); !errors.Is(err, errWithheld) {
			w.t.Errorf("got %v", err)
		}
		w.checkRecords(dir, "a-0", "0:a")
	})
}

func TestWithheldRecordsAreLag(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		w.pass(time.Minute)
		w.do(func() {
			w.produce(l, "a b c")
			l.withheld = 2
		})
		if s := w.m.Summary(); s.Records != 2 || len(s.Problems) != 1 || !strings.Contains(w.log.String(), "withholds") {
			w.t.Errorf("the status is %+v", s)
		}
		w.do(func() { l.withheld = 0 })
		if s := w.m.Summary(); s.Records != 0 || len(s.Problems) != 0 {
			w.t.Errorf("afterwards, the status is %+v", s)
		}
	})
}

func TestWarnsOfUnsaved(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.settings = cluster.Settings{
			SCRAMUsers: []cluster.SCRAMUser{{Name: "alice"}}, UnsavedConfigs: []string{"broker setting num.io.threads"},
			ACLs: []cluster.ACL{{ResourceType: "TOPIC", PatternType: "LITERAL", Principal: "User:bob", Operation: "UNKNOWN", PermissionType: "DENY"}},
		}
		w.must(w.once())
		for _, want := range []string{"alice", "num.io.threads", "User:bob"} {
			if n := w.log.Count(want); n != 1 {
				w.t.Errorf("%d warnings name %s, want 1", n, want)
			}
		}
	})
}
