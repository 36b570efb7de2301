package mirror

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
)

// withEachGroupsSource runs a test with a mirror that copies __consumer_offsets, and with one that polls.
func withEachGroupsSource(t *testing.T, test func(*bucketWorld)) {
	for name, exclude := range map[string][]string{"copied": nil, "polled": {naming.GroupsTopic}} {
		t.Run(name, func(t *testing.T) {
			simulateBucket(t, func(w *bucketWorld) {
				w.createGroupsTopic().logs[1].leader.ID = 2
				w.opts.Topics.Exclude = exclude
				test(w)
			})
		})
	}
}

// TestGroupsOfLaggingMirror: the groups wait for their records, but don't wait until the mirror has caught up.
func TestGroupsOfLaggingMirror(t *testing.T) {
	withEachGroupsSource(t, func(w *bucketWorld) {
		l := w.create("a", "segment.bytes", "100000")
		w.opts.Rate = 4000
		w.start()
		for range 30 {
			w.change(func() {
				w.fill(l, 8, 900, 0)
				w.commit("g", "a", l.end)
			})
			w.pass(time.Second)
		}
		if got := w.offsetOf("g", "a"); got < 16 || got > l.end*3/4 {
			w.t.Errorf("the group is at %d of %d", got, l.end)
		}
		w.pass(2 * time.Minute)
		w.checkStates()
		w.checkComplete()
	})
}

// TestGroupsOfFirstCopy: a single run ends with all commits, also those that no record will ever reach.
func TestGroupsOfFirstCopy(t *testing.T) {
	withEachGroupsSource(t, func(w *bucketWorld) {
		l := w.create("a", "segment.bytes", "100000")
		w.fill(l, 50, 900, 0)
		w.produce(w.create("b"), "x")
		w.commit("g", "a", 50)
		w.commit("h", "deleted", 7)
		delete(w.groups, "h")
		w.opts.Rate = 3000
		w.must(w.once())
		w.checkStates()
		w.checkComplete()
		if len(w.states()) < 3 {
			w.t.Errorf("the copy has only the states %v", w.states())
		}
		w.commit("g", "b", 1000)
		w.must(w.once())
		w.checkComplete()
	})
}

// TestCommitBeyondBusyPartition: such a commit waits only for the records that the leader had then.
func TestCommitBeyondBusyPartition(t *testing.T) {
	withEachGroupsSource(t, func(w *bucketWorld) {
		l := w.create("a", "segment.bytes", "100000")
		w.opts.Rate = 4000
		w.commit("g", "a", 1<<40)
		w.fill(l, 10, 900, 0)
		w.start()
		for range 40 {
			w.change(func() { w.fill(l, 6, 900, 0) })
			w.pass(time.Second)
		}
		if got := w.offsetOf("g", "a"); got != 1<<40 || w.m.Summary().Records == 0 {
			w.t.Errorf("the group is at %d, with the lag %+v", got, w.m.Summary().Lag)
		}
	})
}

// TestGroupsOfBlockedPartition: the status names the group that waits, others go on, and a single run commits the rest.
func TestGroupsOfBlockedPartition(t *testing.T) {
	withEachGroupsSource(t, func(w *bucketWorld) {
		const waits, other = "g", "h"
		if coordinator.PartitionFor(waits, 2) == coordinator.PartitionFor(other, 2) {
			w.t.Fatal("the groups share a partition")
		}
		blocked, free := w.create("blocked"), w.create("free")
		step := func() {
			w.produce(blocked, "x")
			w.produce(free, "x")
			w.commit(waits, "blocked", blocked.end)
			w.commit(other, "free", free.end)
		}
		w.start()
		w.do(step)
		w.do(func() { blocked.err = cluster.ErrDenied })
		w.do(step)
		namesGroup := func(problem string) bool {
			return strings.Contains(problem, `group "g" would be ahead of the copy of blocked-0`)
		}
		if s := w.m.Summary(); !slices.ContainsFunc(s.Problems, namesGroup) || time.Since(s.UpToDate) < 50*time.Second {
			w.t.Errorf("the status is %+v", s)
		}
		w.must(w.stop())
		step()
		begun := time.Now()
		if err := w.once(); !errors.Is(err, cluster.ErrDenied) || time.Since(begun) > 10*time.Second {
			w.t.Errorf("a single run has ended after %v with %v", time.Since(begun), err)
		}
		if a, b := w.offsetOf(waits, "blocked"), w.offsetOf(other, "free"); a != 1 || b != 3 {
			w.t.Errorf("the groups are at %d and %d, want 1 and 3", a, b)
		}
		w.start()
		w.do(func() { blocked.err = nil })
		w.checkStates()
		w.checkComplete()
	})
}

// TestGroupsOfNewTopics: the commits for a topic may come before the metadata has it, or from runs that haven't selected it.
func TestGroupsOfNewTopics(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.createGroupsTopic()
		w.opts.Rate = 3000
		w.opts.Topics.Exclude = []string{"later"}
		create := func(name string) {
			w.fill(w.create(name, "segment.bytes", "100000"), 50, 900, 0)
			w.commit("g", name, 50)
		}
		w.start()
		w.do(func() { create("later") })
		w.do(func() { create("new") })
		w.must(w.stop())
		if w.log.Count("no new state") > 0 {
			t.Error("states have waited for a topic whose commits could wait")
		}
		w.opts.Topics.Exclude = nil
		w.start()
		w.pass(time.Minute)
		w.checkStates()
		w.checkComplete()

		before := len(w.states())
		w.change(func() { w.fill(w.create("unread", "segment.bytes", "100000"), 100, 900, 0) })
		w.pass(20 * time.Second)
		if len(w.states()) < before+2 {
			t.Error("states wait for a topic without groups")
		}
	})
}

// TestStatesWaitForRefill: no state has a partition that is being copied again, unless that takes too long. Then it says so.
func TestStatesWaitForRefill(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.createGroupsTopic()
		l := w.create("a", "cleanup.policy", "compact", "segment.bytes", "1000000")
		w.fill(l, 50, 900, 100)
		w.commit("g", "a", 45)
		w.opts.Rate = 3000
		w.start()
		w.pass(time.Minute)
		w.do(func() { l.elect(2) })
		if w.log.Count("copying the partition again") != 1 || w.log.Count("no new state") != 2 {
			t.Error("want messages about the new copy, and when states begin and cease to wait")
		}
		w.checkStates()
		w.checkComplete()

		w.change(func() {
			l.elect(1)
			l.mute = true
		})
		w.pass(longestRefill + time.Minute)
		w.readNewest(func(s *state) {
			if w.ahead(s) == nil || !strings.Contains(strings.Join(s.status.Problems, "\n"), "a-0: groups may be ahead") {
				t.Errorf("the groups %q are ahead, and the problems are %q", w.ahead(s), s.status.Problems)
			}
		})

		w.must(w.stop())
		before := len(w.states())
		w.start()
		w.pass(longestRefill + time.Minute)
		if len(w.states()) == before {
			t.Error("after a restart, states wait for ever")
		}
		for _, number := range w.states()[before-1:] {
			w.readState(number, func(s *state) {
				if !s.status.GroupsMayBeAhead || !strings.Contains(strings.Join(s.status.Problems, "\n"), "a-0: groups may be ahead") {
					t.Errorf("after a restart, state %d has the status %+v", number, s.status)
				}
			})
		}
		w.do(func() { l.mute = false })
		w.pass(2 * time.Minute)
		w.readNewest(func(s *state) {
			if w.checkState(s); len(s.status.Problems) > 0 || s.status.GroupsMayBeAhead {
				t.Errorf("in the end, the status is %+v", s.status)
			}
		})
	})
}

// TestGroupsOfUnselectedTopic: commits don't wait for a topic that is no longer selected, but the mirror warns. When it is
// selected again, states wait for it.
func TestGroupsOfUnselectedTopic(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.createGroupsTopic()
		l := w.create("a", "segment.bytes", "100000")
		w.produce(w.create("b"), "x")
		w.fill(l, 5, 900, 0)
		w.must(w.once())
		w.opts.Topics.Exclude = []string{"a"}
		w.opts.Quiet = true
		w.fill(l, 100, 900, 0)
		w.commit("g", "a", l.end)
		w.must(w.once())
		w.must(w.once())
		w.checkLogged("groups can get ahead of them", 1)
		if got := w.offsetOf("g", "a"); got != l.end {
			t.Errorf("the group is at %d", got)
		}

		w.checked = slices.Max(w.states())
		w.opts.Topics.Exclude = nil
		w.opts.Rate = 3000
		w.start()
		w.pass(time.Minute)
		w.checkStates()
		w.checkComplete()
	})
}
