package mirror

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// checkIncomplete compares the incomplete topics of a directory with words.
func (w *world) checkIncomplete(d disk.FS, dir, want string) {
	w.t.Helper()
	if got := strings.Join(status.IncompleteTopics(d, dir), " "); got != want {
		w.t.Errorf("incomplete in %s: %q, want %q", dir, got, want)
	}
}

// A topic is incomplete until one run has had all its partitions, and then stays whole.
func TestIncompleteTopics(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.create("a")
		wide := w.createWide("wide", 3)
		w.produce(a, "1")
		w.produce(wide[2], "1")
		wide[2].mute = true
		w.failOnce()
		w.checkIncomplete(w.disk, dir, "wide")
		w.opts.Topics.Exclude = []string{"wide"}
		w.must(w.once())
		w.checkIncomplete(w.disk, dir, "wide")

		w.opts.Topics.Exclude = nil
		wide[2].mute = false
		w.produce(a, "2")
		a.mute = true
		w.failOnce()
		w.checkIncomplete(w.disk, dir, "")
	})
}

// A selected topic is incomplete before it has a log. It is forgotten if it is deleted before its copy begins.
func TestTopicNotBegun(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.create("b")
		w.topics["b"].configErr = cluster.ErrNoLeader
		w.start()
		w.pass(5 * time.Second)
		w.must(w.stop())
		if _, err := w.disk.Stat(filepath.Join(dir, "b-0")); err == nil {
			t.Fatal("the copy of b has begun")
		}
		w.checkIncomplete(w.disk, dir, "b")
		delete(w.topics, "b")
		w.must(w.once())
		w.checkIncomplete(w.disk, dir, "")
	})
}

// A running mirror records a new topic before its first status, and removes it as soon as it has caught up.
func TestIncompleteWhileRunning(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.create("a")
		w.produce(a, "1")
		a.mute = true
		w.start()
		w.pass(500 * time.Millisecond)
		w.checkIncomplete(w.disk, dir, "a")
		w.change(func() { a.mute = false })
		<-w.m.CaughtUp()
		w.checkIncomplete(w.disk, dir, "")

		var again *fakeLog
		w.do(func() { // the same name, but another topic
			again = w.create("a")
			w.produce(again, "1")
			again.mute = true
		})
		w.checkIncomplete(w.disk, dir, "a")
		w.checkIncomplete(w.disk, w.aside(1)[0], "")
		w.do(func() { delete(w.topics, "a") })
		w.checkIncomplete(w.disk, dir, "")
		w.checkIncomplete(w.disk, w.aside(2)[1], "a")
	})
}

// A partition that is copied again has only a part of its records until it has caught up.
func TestIncompleteWhileCopiedAgain(t *testing.T) {
	for name, empty := range map[string]func(*world, *fakeLog){
		"moved out": func(w *world, _ *fakeLog) { w.must(layout.RemoveAll(w.disk, filepath.Join(dir, "a-0"))) },
		"an unclean election": func(w *world, l *fakeLog) {
			l.elect(1)
			w.produce(l, "z=4")
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(w *world) {
				a := w.create("a", "cleanup.policy", "compact")
				w.produce(a, "x=1 y=2 x=3")
				w.must(w.once())
				empty(w, a)
				a.mute = true
				w.failOnce()
				w.checkIncomplete(w.disk, dir, "a")
				a.mute = false
				w.must(w.once())
				w.checkIncomplete(w.disk, dir, "")
			})
		})
	}
}

// Each state of a bucket tells which topics were incomplete then.
func TestIncompleteInBucket(t *testing.T) {
	simulateBucket(t, func(w *bucketWorld) {
		w.produce(w.create("a"), "1")
		b := w.create("b")
		w.produce(b, "1")
		b.mute = true
		w.start()
		w.pass(10 * time.Second)
		before := slices.Max(w.states())
		w.change(func() { b.mute = false })
		<-w.m.CaughtUp()
		w.readNewest(func(s *state) { w.checkIncomplete(s.disk, s.disk.Dir(), "") })
		w.readState(before, func(s *state) { w.checkIncomplete(s.disk, s.disk.Dir(), "b") })
	})
}

// A run keeps what the status of an earlier release says about incomplete topics, although it replaces that status.
func TestIncompleteOfEarlierRelease(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.create("b")
		w.must(w.once())
		for name, content := range map[string]string{
			layout.MirrorFile:       `{"version": 1, "clusterId": "fake", "keep": "cluster"}`,
			layout.MirrorStatusFile: `{"selection": {}, "partitions": {"a-0": {}, "b-0": {"lagRecords": 5}}}`,
		} {
			w.must(layout.ReplaceFile(w.disk, filepath.Join(dir, name), []byte(content)))
		}
		w.opts.Topics.Exclude = []string{"b"}
		w.must(w.once())
		w.checkIncomplete(w.disk, dir, "b")
	})
}
