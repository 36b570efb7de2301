package mirror

import (
	"errors"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
)

// never is the age of a copy that has never been up to date.
const never = time.Duration(-1)

// statusIn returns the status in a directory as another process sees it.
func (w *world) statusIn(dir string) *status.Status {
	w.t.Helper()
	s, err := status.Read(w.disk, dir)
	w.must(err)
	return s
}

// checkAge checks the age of the copy. It may be a little higher, because the mirror works in intervals.
func (w *world) checkAge(want time.Duration) {
	w.t.Helper()
	age, ok := w.statusIn(dir).Age()
	if ok != (want != never) || ok && (age < want-time.Second || age > want+5*time.Second) {
		w.t.Errorf("the age is %v (known: %v), want %v", age, ok, want)
	}
}

// failOnce makes a single run that must fail, and returns its error.
func (w *world) failOnce() error {
	w.t.Helper()
	err := w.once()
	if err == nil {
		w.t.Fatal("the run has succeeded")
	}
	return err
}

// Only a run that succeeds makes the copy younger.
func TestAgeOfSingleRuns(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "1")
		b := w.create("b")
		b.err = cluster.ErrDenied
		w.failOnce()
		w.checkAge(never)
		b.err = nil
		w.must(w.once())
		w.checkAge(0)

		good := time.Now()
		w.pass(20 * day)
		w.checkAge(20 * day)
		w.produce(b, "2")
		b.mute = true
		w.failOnce()
		w.checkAge(time.Since(good))
		b.mute = false
		w.down[0] = errors.New("refused")
		w.failOnce()
		w.checkAge(time.Since(good))
		clear(w.down)
		w.must(w.once())
		w.checkAge(0)
	})
}

// A running mirror gets older while it can't copy a partition, or can't see whether there are new ones.
func TestAgeOfRunningMirror(t *testing.T) {
	simulate(t, func(w *world) {
		a := w.create("a")
		w.start()
		<-w.m.CaughtUp()
		w.checkAge(0)
		w.do(func() { a.err = cluster.ErrDenied })
		w.checkAge(50 * time.Second)
		w.do(func() { a.err = nil })
		w.checkAge(0)
		w.do(func() { w.down[0] = errors.New("refused") })
		w.checkAge(50 * time.Second)
		w.do(func() { clear(w.down) })
		w.do(func() { w.create("b").err = cluster.ErrDenied })
		w.checkAge(50 * time.Second)
	})
}

// Polled groups are only as recent as the last poll, and many groups are polled seldom.
func TestAgeOfPolledGroups(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.start()
		w.pass(time.Minute)
		w.m.poller.change(func(s *pollState) { s.polled = time.Now().Add(-day) })
		if age := time.Since(w.m.survey(nil).complete); age != day {
			t.Errorf("the age is %v", age)
		}
	})
}

func TestAgeWithoutPartitions(t *testing.T) {
	simulate(t, func(w *world) {
		w.start()
		w.pass(time.Minute)
		w.checkAge(0)
		w.do(func() { w.down[0] = errors.New("refused") })
		w.checkAge(50 * time.Second)
	})
}

// The time of an earlier run says nothing about topics that it hasn't selected.
func TestAgeAfterOtherSelection(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		b := w.create("b")
		w.must(w.once())
		w.opts.Topics.Exclude = []string{"b"}
		w.must(w.once())
		if s := w.statusIn(dir); !s.Follows("a") || s.Follows("b") || !s.PollsGroups {
			t.Errorf("the status has %+v, and polls groups: %v", s.Selection, s.PollsGroups)
		}
		w.opts.Topics.Exclude = nil
		b.err = cluster.ErrDenied
		w.failOnce()
		w.checkAge(never)
	})
}

// A copy that has lost records of the cluster isn't up to date until it has them again.
func TestAgeWhileCopyingAgain(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("a")
		w.produce(l, "1 2")
		w.must(w.once())
		w.must(w.disk.Rename(dir+"/a-0", "/damaged"))
		l.mute = true
		w.failOnce()
		w.checkAge(never)
	})
}

func TestAgeOfDeletedTopic(t *testing.T) {
	simulate(t, func(w *world) {
		w.produce(w.create("a"), "1")
		w.create("b")
		w.must(w.once())
		w.pass(day)
		delete(w.topics, "a")
		w.must(w.once())
		if age, _ := w.statusIn(w.aside(1)[0]).Age(); age.Round(time.Minute) != day {
			t.Errorf("the age is %v", age)
		}
	})
}
