package bucket_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/s3test"
	"klogfs/logstore/layout"
)

// soon is the time in which a follower sees a state while they keep coming, and later the time after any pause.
const (
	soon  = 1500 * time.Millisecond
	later = time.Minute
)

func TestOpenFileFollowsItsInode(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		w := newWriter(t, map[string]string{"b-0/x": "1", "c-0/x": "c", "status": "old"})
		w.commit()
		d := w.open(true)
		pinned := w.openFile(w.open(false), "b-0/x")
		f := w.openFile(d, "b-0/x")
		status := w.openFile(d, "status")
		step := func(want string) {
			t.Helper()
			before, _ := d.Stat(root + "/c-0")
			time.Sleep(time.Millisecond)
			w.commit()
			time.Sleep(soon)
			w.wantContent(f, want)
			if after, err := d.Stat(root + "/c-0"); err != nil || !after.ModTime.After(before.ModTime) {
				t.Errorf("the time of a directory goes from %v to %v, %v", before.ModTime, after.ModTime, err)
			}
		}
		w.files["b-0/x"] = "123"
		step("123")
		w.rename("b-0/x", "b-0/y")
		w.files["b-0/x"] = "another"
		w.files["b-0/y"] = "12"
		step("12")
		w.files["a-0/x"] = "a"
		w.rename("b-0", "d-0")
		w.files["d-0/y"] = "1245"
		step("1245")
		w.remove("d-0/y")
		w.remove("status")
		w.files["status"] = "new"
		step("1245")
		w.wantContent(status, "old")
		w.wantContent(w.openFile(d, "status"), "new")
		w.wantContent(pinned, "1")
	})
}

func TestFollowerTriesNewestStateForMovedPieces(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		w := newWriter(t, map[string]string{"a-0/kept": "1", "a-0/removed": "2"})
		w.commit()
		d := w.open(true)
		kept := w.openFile(d, "a-0/kept")
		removed := w.openFile(d, "a-0/removed")
		w.remove("a-0/removed")
		w.commit()
		w.Remove(w.keys[1]...)
		w.wantContent(kept, "1")
		if _, err := contentOf(removed); !errors.Is(err, bucket.ErrExpired) {
			t.Errorf("got %v", err)
		}
	})
}

func TestFollowerSurvivesOutage(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		w := newWriter(t, map[string]string{"a-0/x": "1"})
		var isDown atomic.Bool
		w.Hook = func(_ context.Context, _ s3test.Request, do func() error) error {
			if isDown.Load() {
				return objects.ErrUnavailable
			}
			return do()
		}
		w.commit()
		f := w.openFile(w.open(true), "a-0/x")
		isDown.Store(true)
		if got, err := contentOf(f); !errors.Is(err, layout.ErrUnavailable) {
			t.Errorf("got %q, %v", got, err)
		}
		for range 10 {
			w.files["a-0/x"] += "+"
			w.commit()
			w.Remove(w.keys[w.state.Number-1]...)
			time.Sleep(later)
		}
		isDown.Store(false)
		time.Sleep(later)
		w.wantContent(f, "1++++++++++")
		if w.log.count("\n") != 2 || w.log.count("WARN") != 1 {
			t.Errorf("the log has %d lines, want one for the outage and one for its end", w.log.count("\n"))
		}
	})
}

func TestIdleFollowerIsCheap(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		w := newWriter(t, map[string]string{"a-0/x": "1"})
		w.commit()
		d := w.open(true)
		time.Sleep(time.Hour)
		if got := w.Counts(); got.Requests > 10*60 || got.ByKind[s3test.List] > 125 {
			t.Errorf("an hour takes %+v", got)
		}
		for range 3 { // the next state is gone, too
			w.commit()
		}
		w.Remove(w.keys[2]...)
		time.Sleep(later)
		if got := d.State().Number; got != 4 {
			t.Errorf("the follower is at state %d", got)
		}
	})
}

func TestFollowerNoticesAnotherBackup(t *testing.T) {
	for states := 1; states <= 3; states++ {
		fixture.Synctest(t, func(t *testing.T) {
			w := newWriter(t, map[string]string{"a-0/x": "old"})
			w.commit()
			w.commit()
			d := w.open(true)
			f := w.openFile(d, "a-0/x")
			w.Remove(w.Keys()...)
			w.state = format.State{Backup: format.NewID()}
			w.files["a-0/x"] = "other"
			for range states {
				w.commit()
			}
			time.Sleep(later)
			got, err := contentOf(f)
			_, listErr := d.List(root)
			if !errors.Is(err, bucket.ErrReplaced) || !errors.Is(listErr, bucket.ErrReplaced) {
				t.Errorf("with %d states: got %q, %v, and %v", states, got, err, listErr)
			}
		})
	}
}
