package mirror

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// obstacles keep a mirror from copying __consumer_offsets, or stop doing so.
var obstacles = map[string]func(w *world, on bool){
	"hidden": func(w *world, on bool) {
		w.topics[naming.GroupsTopic].hidden = map[bool]error{true: cluster.ErrDenied}[on]
	},
	"not readable": func(w *world, on bool) {
		w.topics[naming.GroupsTopic].denyReading(map[bool]error{true: cluster.ErrDenied}[on])
	},
	"not selected": func(w *world, on bool) { w.opts.Topics.Exclude = map[bool][]string{true: {"_*"}}[on] },
}

// simulatePolling simulates a cluster with the topic a, whose __consumer_offsets is hidden.
func simulatePolling(t *testing.T, test func(*world)) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "x y z")
		w.createGroupsTopic().hidden = cluster.ErrDenied
		test(w)
	})
}

func TestPollsChangedOffsets(t *testing.T) {
	for name, obstacle := range obstacles {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				w.create("a")
				w.create("_other")
				w.createGroupsTopic()
				obstacle(w, true)
				w.opts.Topics.Exclude = append(w.opts.Topics.Exclude, "_other")
				w.commit("g", "a", 1)
				w.commit("g", "_other", 1)
				w.must(w.once())
				w.checkGroups(dir, "g:a=1")
				w.start()
				w.do(func() {})
				w.do(func() { w.commit("g", "a", 2); w.commit("h", "a", 3) })
				w.do(func() { w.deleteOffsets("h", "") })
				w.checkHistory(dir, "g", "1 2")
				w.checkHistory(dir, "h", "3 -")
				w.checkPolled(true)
				if s := w.m.Summary(); len(s.Problems) > 0 || !s.CaughtUp {
					w.t.Errorf("status: %+v", s)
				}
				w.log.CheckCounts(w.t, map[string]int{"asking the coordinators": 2, "WARN": 0, "aren't selected": 0})
				w.checkNoDamage()
			})
		})
	}
}

func TestPolledCommitIsComplete(t *testing.T) {
	simulatePolling(t, func(w *world) {
		w.commit("g", "a", 1)
		w.must(w.once())
		w.groups["g"].commits[naming.TopicPartition{Topic: "a"}] = cluster.Commit{Offset: 1, LeaderEpoch: 7, Metadata: "note"}
		var answered time.Time
		w.afterAnswer = func() { answered = time.Now() }
		w.must(w.once())
		got := w.commitsOf(dir, "g")
		if c := got[len(got)-1]; c.LeaderEpoch != 7 || c.Metadata != "note" || c.TopicID != layout.ParseUUID(w.topics["a"].id) || c.CommitTimestamp < answered.UnixMilli() {
			w.t.Errorf("got %+v after an answer at %d", c, answered.UnixMilli())
		}
	})
}

// TestNoOffsetsNoTopic: the first group of a cluster creates a __consumer_offsets that can be copied.
func TestNoOffsetsNoTopic(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.start()
		for i := range 5 { // at different times between the mirror's requests
			w.do(func() {})
			w.pass(time.Duration(i) * 170 * time.Millisecond)
		}
		if id := w.m.store.TopicIDs()[naming.GroupsTopic]; id != "" {
			w.t.Errorf("the mirror has made up a topic with ID %s", id)
		}
		w.do(func() { w.createGroupsTopic(); w.commit("g", "a", 1) })
		w.checkGroups(dir, "g:a=1")
		w.checkPolled(false)
		w.aside(0)
		w.log.CheckCounts(w.t, map[string]int{"asking the coordinators": 0, "WARN": 0})
	})
}

// TestPollEndsAfterCopyBegins: the error of that poll is no problem, because no later poll would end it.
func TestPollEndsAfterCopyBegins(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.listDelay = 20 * time.Second
		w.listErr = cluster.ErrNoLeader
		w.start()
		w.pass(time.Second)
		w.do(func() {
			w.createGroupsTopic()
			w.commit("g", "a", 1)
		})
		w.checkGroups(dir, "g:a=1")
		if s := w.m.Summary(); len(s.Problems) > 0 || !s.CaughtUp {
			w.t.Errorf("caught up: %t, problems: %q", s.CaughtUp, s.Problems)
		}
	})
}

// TestUnlistedGroupsTopic: some hosted clusters have groups, but neither that topic nor topic IDs.
func TestUnlistedGroupsTopic(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.topics["a"].id = ""
		w.commit("g", "a", 1)
		for range 2 {
			w.must(w.once())
			w.checkHistory(dir, "g", "1")
		}
	})
}

func TestNoTombstoneInDoubt(t *testing.T) {
	for name, change := range map[string]func(*world){
		"list fails":        func(w *world) { w.listErr = cluster.ErrNoLeader },
		"group isn't named": func(w *world) { w.groups["g"].unlisted = true },
		"group is denied":   func(w *world) { w.groups["g"].unlisted, w.groups["g"].err = true, cluster.ErrDenied },
		"group fails":       func(w *world) { w.groups["g"].err = cluster.ErrNoLeader },
		"topic is hidden":   func(w *world) { w.topics["a"].hidden = cluster.ErrDenied },
		"topic is hidden just for the answer": func(w *world) {
			w.afterAnswer = func() { w.topics["a"].hidden = cluster.ErrDenied }
			clear(w.groups["g"].commits)
		},
		"a broker is down": func(w *world) { w.down[2] = cluster.ErrNoLeader; w.deleteOffsets("g", "") },
	} {
		t.Run(name, func(t *testing.T) {
			simulatePolling(t, func(w *world) {
				w.create("b")
				w.commit("g", "a", 1)
				w.commit("h", "b", 1)
				w.start()
				w.do(func() {})
				w.do(func() { change(w); w.commit("h", "b", 2) })
				w.checkGroups(dir, "g:a=1 h:b=2")
			})
		})
	}
}

func TestOnceWithoutGroups(t *testing.T) {
	for name, tt := range map[string]struct {
		change       func(*world)
		err, warning string
	}{
		"denied":      {func(w *world) { w.groups["g"].err = cluster.ErrDenied }, "<nil>", "access denied"},
		"unsupported": {func(w *world) { w.listErr = cluster.ErrUnsupported }, "<nil>", "doesn't support"},
		"none listed": {func(w *world) { w.groups["g"].unlisted = true }, "<nil>", "allow Describe on all groups"},
		"temporary":   {func(w *world) { w.groups["g"].err = cluster.ErrNoLeader }, "no progress for 1m0s: ask for the offsets of groups", "can't copy"},
		"by name":     {func(w *world) { w.opts.Topics.Include = []string{"a", naming.GroupsTopic} }, "__consumer_offsets: access denied", "asking the"},
	} {
		t.Run(name, func(t *testing.T) {
			simulatePolling(t, func(w *world) {
				w.commit("g", "a", 1)
				tt.change(w)
				if err := w.once(); !strings.Contains(fmt.Sprint(err), tt.err) {
					w.t.Errorf("got %v, want %s", err, tt.err)
				}
				w.log.CheckCounts(w.t, map[string]int{tt.warning: 1})
				w.checkRecords(dir, "a-0", "0:x 1:y 2:z")
			})
		})
	}
}

func TestUserWithoutAnyACL(t *testing.T) {
	simulatePolling(t, func(w *world) {
		w.topics["a"].hidden = cluster.ErrDenied
		if err := w.once(); !errors.Is(err, cluster.ErrDenied) {
			w.t.Errorf("got %v, want %v", err, cluster.ErrDenied)
		}
	})
}

// TestOnceHasRecordsOfPolls: no group is ahead of the records, even if it answers after the topics have caught up.
func TestOnceHasRecordsOfPolls(t *testing.T) {
	for _, fails := range []int{0, 5, 50} {
		simulatePolling(t, func(w *world) {
			l := w.topics["a"].logs[0]
			w.commit("g", "a", 0)
			w.afterAnswer = func() {
				w.produce(l, "x")
				w.commit("g", "a", l.end)
				w.groups["g"].err = map[bool]error{true: cluster.ErrNoLeader}[w.polls < fails]
			}
			w.afterAnswer()
			w.must(w.once())
			commits := w.commitsOf(dir, "g")
			w.read(dir, "a-0", func(p *logstore.Partition) {
				if len(commits) != 1 || commits[0].Offset > p.EndOffset() {
					w.t.Errorf("the records end at %d, the commits are %+v", p.EndOffset(), commits)
				}
			})
		})
	}
}

func TestManyGroupsArePolledLessOften(t *testing.T) {
	fixture.Long(t)
	simulatePolling(t, func(w *world) {
		delete(w.topics, naming.GroupsTopic)
		for i := range 3000 {
			w.commit(fmt.Sprint(i), "a", 1)
		}
		w.start()
		w.do(func() {})
		w.must(w.stop())
		if w.checkHistory(dir, "2999", "1"); w.polls > 10 {
			w.t.Errorf("polled %d times", w.polls)
		}
	})
}

func TestHistoryOutlastsCompaction(t *testing.T) {
	simulatePolling(t, func(w *world) {
		for offset, want := range []string{"0", "0 1", "0 1 2", "1 2 3"} {
			w.commit("g", "a", int64(offset))
			w.must(w.once())
			w.checkHistory(dir, "g", want)
			w.pass(4 * day)
		}
	})
}

func TestPollingWithFullDisk(t *testing.T) {
	simulatePolling(t, func(w *world) {
		w.start()
		for i, want := range []string{"0", "0 1"} { // before and after the topic was created
			w.do(func() {})
			w.do(func() { w.free.Store(0); w.commit("g", "a", int64(i)) })
			if got := w.m.Summary().Problems; len(got) != 1 || !strings.Contains(got[0], "the disk is full") {
				w.t.Errorf("problems: %q", got)
			}
			w.do(func() { w.free.Store(math.MaxInt64) })
			w.checkHistory(dir, "g", want)
		}
	})
}

// copyWithOpenTransaction makes a mirror with a copy of __consumer_offsets, in which a commit of g is pending.
func (w *world) copyWithOpenTransaction() {
	w.create("a")
	for _, l := range w.createGroupsTopic().logs {
		l.elect(0)
	}
	w.commit("g", "a", 1)
	w.commit("h", "a", 1)
	w.appendCommit(batch.BuilderOptions{Producer: &batch.Producer{ID: 1}, Transactional: true}, coordinator.OffsetCommit{Group: "g", Topic: "a", Offset: 9})
	w.must(w.once())
}

func (w *world) checkNoOpenTransaction() {
	w.open(dir, func(s *logstore.Store) {
		if pending, err := s.GroupCoordinator().Pending("g"); err != nil || len(pending) > 0 {
			w.t.Errorf("pending: %v, %v", pending, err)
		}
	})
}

func TestChangeOfSource(t *testing.T) {
	for name, obstacle := range obstacles {
		for _, running := range map[bool][]bool{true: {false}, false: {false, true}}[name == "not selected"] {
			t.Run(fmt.Sprint(name, running), func(t *testing.T) {
				simulate(t, func(w *world) {
					w.copyWithOpenTransaction()
					step := func(change func()) { change(); w.must(w.once()) }
					if running {
						w.start()
						step = func(change func()) { w.do(func() {}); w.do(change); w.pass(retryDenied) }
					}
					step(func() { obstacle(w, true) })
					w.checkPolled(false)
					step(func() { w.commit("g", "a", 2); w.deleteOffsets("h", "") })
					w.checkPolled(true)
					w.checkHistory(dir, "g", "1 9 2")
					w.checkGroups(dir, "g:a=2")
					w.checkNoOpenTransaction()
					w.checkNoDamage()

					step(func() { obstacle(w, false) })
					step(func() { w.commit("g", "a", 3) })
					w.checkPolled(false)
					w.checkHistory(dir, "g", "1 9 2 3")
					w.checkGroups(w.aside(1)[0], "g:a=2")
					w.checkNoDamage()
					w.log.CheckCounts(w.t, map[string]int{"has deleted a topic": 0, "can't copy": 0})
				})
			})
		}
	}
}

func TestArchiveKeepsPolling(t *testing.T) {
	simulatePolling(t, func(w *world) {
		w.keep = new(layout.KeepForever)
		for offset := range int64(2) {
			w.commit("g", "a", offset+1)
			w.must(w.once())
			obstacles["hidden"](w, false)
		}
		w.checkPolled(true)
		w.checkHistory(dir, "g", "1 2")

		w.opts.Topics.Include = []string{"a", naming.GroupsTopic}
		w.must(w.once())
		w.checkPolled(false)
	})
}

func TestCrashWhileCopyIsContinued(t *testing.T) {
	crashAtEachStep(t, func(w *world, crash func()) {
		w.copyWithOpenTransaction()
		obstacles["hidden"](w, true)
		w.commit("g", "a", 2)
		crash()
		w.must(w.once())
		w.checkPolled(true)
		w.checkHistory(dir, "g", "1 9 2")
		w.checkGroups(dir, "g:a=2 h:a=1")
		w.checkNoOpenTransaction()
		w.checkNoDamage()
	})
}

// TestMirrorOfRestoredCluster: the cluster's own __consumer_offsets has the ID that another mirror has made up.
func TestMirrorOfRestoredCluster(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.createGroupsTopic().id = backup.PolledPrefix + layout.NewUUID()[len(backup.PolledPrefix):]
		for offset := range int64(2) {
			w.commit("g", "a", offset)
			w.must(w.once())
		}
		w.aside(0)
		obstacles["hidden"](w, true)
		w.commit("g", "a", 2)
		w.must(w.once())
		obstacles["hidden"](w, false)
		w.must(w.once())
		w.checkHistory(w.aside(1)[0], "g", "0 1 2")
	})
}
