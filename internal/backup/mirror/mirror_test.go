package mirror

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

func TestDeletedTopicIsSetAside(t *testing.T) {
	for keep, left := range map[layout.Keep]int{layout.KeepCluster: 0, layout.Keep(day): 0, layout.Keep(9 * day): 1, layout.KeepForever: 1} {
		simulate(t, func(w *world) {
			w.keep = &keep
			w.produce(w.create("a"), "old")
			w.must(w.once())
			w.produce(w.create("a"), "new newer")
			w.must(w.once())
			w.checkRecords(dir, "a-0", "0:new 1:newer")
			w.pass(7*day - time.Minute)
			w.must(w.once())
			w.checkRecords(w.aside(1)[0], "a-0", "0:old")
			w.pass(time.Hour)
			w.must(w.once())
			w.aside(left)
		})
	}
}

// TestHiddenTopicIsKept: a topic isn't deleted just because one broker doesn't list it, or because it isn't selected.
func TestHiddenTopicIsKept(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "x")
		w.start()
		for _, reason := range []error{nil, cluster.ErrUnknownTopic, cluster.ErrDenied} {
			w.do(func() { w.topics["a"].hidden = reason })
		}
		w.must(w.stop())
		clear(w.topics)
		w.create("b")
		w.opts.Topics.Exclude = []string{"a*"}
		w.must(w.once())
		w.aside(0)
		w.checkRecords(dir, "a-0", "0:x")
	})
}

func TestOtherCluster(t *testing.T) {
	for want, change := range map[error]func(*world){
		cluster.ErrOtherCluster: func(w *world) { w.id = "other" },
		ErrRebuilt:              func(w *world) { w.create(naming.GroupsTopic) },
	} {
		simulate(t, func(w *world) {
			w.create(naming.GroupsTopic)
			w.opts.Topics.Include = []string{"a"}
			w.start()
			w.do(func() { w.produce(w.create("a"), "x") })
			w.do(func() { w.produce(w.create("a"), "y z"); change(w) })
			if err := w.wait(); !errors.Is(err, want) {
				w.t.Errorf("got %v, want %v", err, want)
			}
			w.checkRecords(dir, "a-0", "0:x")
		})
	}
}

// TestGroupsTopicDeleted: one run that excludes the topic by its name accepts that, but no pattern does.
func TestGroupsTopicDeleted(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.create(naming.GroupsTopic)
		w.must(w.once())
		w.produce(w.create(naming.GroupsTopic), "new")
		w.opts.Topics.Exclude = []string{"_*"}
		if err := w.once(); !errors.Is(err, ErrRebuilt) {
			w.t.Errorf("got %v, want %v", err, ErrRebuilt)
		}
		for _, exclude := range [][]string{{naming.GroupsTopic}, nil} {
			w.opts.Topics.Exclude = exclude
			w.must(w.once())
		}
		w.checkRecords(dir, naming.GroupsTopic+"-0", "0:new")
	})
}

func TestMissedOffsets(t *testing.T) {
	for keep, want := range map[layout.Keep]string{layout.KeepCluster: "5:f", layout.KeepForever: "1:b 5:f"} {
		simulate(t, func(w *world) {
			l := w.create("a")
			w.produce(l, "a b")
			w.keep, l.start = &keep, 1
			w.must(w.once())
			w.produce(l, "c d e")
			w.keep, l.start = nil, 5 // the directory remembers it
			w.must(w.once())
			w.start()
			w.do(func() {})
			w.do(func() { w.produce(l, "f") })
			w.checkRecords(dir, "a-0", want)
			w.log.CheckCounts(w.t, map[string]int{"before they were copied": 1, "first-offset=2 last-offset=4": 1})
			if got := w.m.Status().Partitions["a-0"].Missed; !slices.Equal(got, []layout.OffsetRange{{From: 2, To: 5}}) {
				w.t.Errorf("missed %v, want 2 to 5", got)
			}
			w.checkNoDamage()
		})
	}
}

func TestMissedInFirstRun(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		w.do(func() {})
		w.do(func() { w.produce(l, "a b c"); l.start = 2 })
		w.log.CheckCounts(w.t, map[string]int{"first-offset=0 last-offset=1": 1})
	})
}

func TestKeep(t *testing.T) {
	const all = "0:1 1:2 2:3 3:4 4:5"
	for keep, want := range map[layout.Keep][2]string{
		layout.KeepCluster:   {"3:4 4:5", "3:4 4:5"},
		layout.Keep(2 * day): {all, "3:4 4:5"},
		layout.KeepForever:   {all, all},
	} {
		simulate(t, func(w *world) {
			w.keep = &keep
			plain := w.create("plain", "segment.bytes", "100", "retention.ms", "1")
			for _, l := range []*fakeLog{plain, w.create("keyed", "segment.bytes", "100", "cleanup.policy", "compact")} {
				w.produce(l, "k=1 k=2 k=3 k=4 k=5")
			}
			w.must(w.once())
			plain.start = 3
			for _, want := range want {
				w.must(w.once())
				w.checkRecords(dir, "plain-0", want)
				w.checkRecords(dir, "keyed-0", want)
				w.pass(3 * day)
			}
		})
	}
}

// TestOnceFails checks that a run fails if one partition can't be copied, and copies the others.
func TestOnceFails(t *testing.T) {
	for want, change := range map[string]func(*world, *fakeLog){
		"bad-0: access denied": func(_ *world, l *fakeLog) { l.err = cluster.ErrDenied },
		"no progress for 1m0s: bad-0: the partition has no leader": func(_ *world, l *fakeLog) { l.leader.ID = -1 },
		"bad-0: the leader's record batch at offset 1 is damaged":  func(_ *world, l *fakeLog) { l.batches[1].raw[64]++ },
		"bad-0: " + partition.ErrOtherHistory.Error():              func(_ *world, l *fakeLog) { l.leader.Epoch = 0 },
		"aren't excluded: the cluster has no such topic": func(w *world, _ *fakeLog) {
			w.opts.Topics.Exclude = []string{"bad"}
			w.must(w.once())
			w.opts.Topics.Exclude = []string{"*"}
		},
		"no progress for 20s: __consumer_offsets-0": func(w *world, _ *fakeLog) {
			w.create(naming.GroupsTopic).leader.ID = -1
			w.opts.Timeout, w.opts.Topics.Exclude = 20*time.Second, []string{"bad"}
		},
		"bad-0 from offset 1: broker 1 at broker1 withholds the newest records": func(_ *world, l *fakeLog) { l.withheld = 1 },
		"bad-0 from offset 1: the brokers send no records":                      func(_ *world, l *fakeLog) { l.mute = true },
		"typo: the cluster has no such topic":                                   func(w *world, _ *fakeLog) { w.opts.Topics.Include = []string{"g*", "typo"} },
	} {
		simulate(t, func(w *world) {
			bad := w.create("bad")
			bad.elect(0)
			w.produce(bad, "a")
			w.must(w.once())
			w.produce(bad, "b")
			w.produce(w.create("good"), "x")
			change(w, bad)
			if err := w.once(); !strings.Contains(fmt.Sprint(err), want) {
				w.t.Errorf("got %v, want %s", err, want)
			}
			w.checkRecords(dir, "good-0", "0:x")
			w.checkRecords(dir, "bad-0", "0:a")
		})
	}
}

// TestOnceHasRecordsOfCommits: a single run ends although records keep coming, and has the record of each commit.
func TestOnceHasRecordsOfCommits(t *testing.T) {
	simulate(t, func(w *world) {
		records, commits := w.create("a"), w.create(naming.GroupsTopic)
		w.opts.Once, commits.leader.ID = true, -1
		w.start()
		for i := range 100 {
			w.change(func() {
				w.produce(records, "x")
				if w.produce(commits, "x"); i == 50 { // long after the other topic has caught up
					commits.elect(0)
				}
			})
			w.pass(time.Second)
		}
		w.must(w.wait())
		var ends []int64
		for _, name := range []string{naming.GroupsTopic + "-0", "a-0"} {
			w.read(dir, name, func(p *logstore.Partition) { ends = append(ends, p.EndOffset()) })
		}
		if ends[0] < 50 || ends[0] > ends[1] || ends[1] == 100 {
			w.t.Errorf("copied %d commits and %d records", ends[0], ends[1])
		}
	})
}

// TestOnceWithIdlePartition: a partition that got its only answer just before the last commit needs no other one.
func TestOnceWithIdlePartition(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.opts.Once = true
		w.start()
		w.m.committed.Store(int64(time.Second))
		w.must(w.wait())
	})
}

// TestLagOfHiddenTopic: the lag of a topic that can't be followed outlasts restarts, so that its alert stays on.
func TestLagOfHiddenTopic(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.create("b")
		w.must(w.once())
		w.topics["a"].hidden = cluster.ErrDenied
		w.pass(day)
		if err := w.once(); !errors.Is(err, cluster.ErrDenied) {
			w.t.Errorf("got %v, want %v", err, cluster.ErrDenied)
		}
		w.start()
		w.do(func() { w.produce(l, "x") })
		if p := w.m.Status().Partitions["a-0"]; p.Duration().Round(time.Hour) != day || p.Error != cluster.ErrDenied.Error() {
			w.t.Errorf("after a day without access: %+v", p)
		}
		w.do(func() { w.topics["a"].hidden = nil })
		w.checkRecords(dir, "a-0", "0:x")
	})
}

func TestFullDisk(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "x")
		w.disk.Fail(func(op memdisk.Op) error {
			if op.Name == "WriteAt" && strings.HasSuffix(op.Path, layout.SuffixLog) {
				return syscall.ENOSPC
			}
			return nil
		})
		w.opts.Once = true
		w.start()
		w.pass(3 * w.opts.Timeout)
		w.log.CheckCounts(w.t, map[string]int{"the disk is full": 1})
		w.disk.Fail(nil)
		w.must(w.wait())
		w.checkRecords(dir, "a-0", "0:x")
	})
}

// TestDirectoryIsEmptied: the mirror ends with an error, instead of copying into files that were deleted.
func TestDirectoryIsEmptied(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.start()
		w.do(func() { w.produce(l, "x") })
		w.must(w.disk.Rename(dir, "/away"))
		w.must(w.disk.Mkdir(dir))
		w.do(func() { w.produce(l, "y") })
		if err := w.wait(); err == nil || !strings.Contains(err.Error(), "has lost its") {
			t.Errorf("the mirror has ended with %v", err)
		}
		if files, err := w.disk.List(dir); len(files) > 0 || err != nil {
			t.Errorf("the empty directory has got %v: %v", files, err)
		}
	})
}

func TestRateAndLag(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.produce(l, strings.Repeat("x ", 100))
		size := int64(len(l.batches[0].raw))
		w.opts.Rate = size
		w.start()
		w.pass(40*time.Second + 500*time.Millisecond)
		if lag := w.m.Status().Partitions["a-0"].Lag; lag.Records != 59 || lag.Bytes != 59*size || lag.Seconds < 40 {
			w.t.Errorf("after 40 seconds with a record in each: %+v", lag)
		}
		w.pass(time.Minute)
		w.do(func() { w.down[0] = errors.New("refused") })
		if p := w.m.Status().Partitions["a-0"]; p.Records != 0 || p.Seconds < 50 || p.Seconds > 52 || p.Error != "refused" {
			w.t.Errorf("after 50 seconds without the leader: %+v", p)
		}
		w.do(func() { clear(w.down) })
		w.log.CheckCounts(w.t, map[string]int{"can't copy": 1, "resolved: refused": 1})
	})
}
