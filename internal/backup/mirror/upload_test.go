package mirror

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/backup/aside"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// mirrorTo copies the cluster to a directory of the machine.
func (w *world) mirrorTo(dir string) {
	w.t.Helper()
	store, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: w.ID(), Keep: w.keep, Log: w.opts.Log})
	w.must(err)
	opts := w.opts
	opts.Once = true
	opts.Rate = 0
	w.must(errors.Join(New(w.fakeCluster, store, opts).Run(w.t.Context()), store.Close()))
}

// upload uploads a directory as a new process does.
func (w *bucketWorld) upload(dir string) (p UploadProgress, wasDone bool, _ error) {
	u, err := NewUpload(dir, UploadOptions{Timeout: 5 * time.Second, Rate: w.opts.Rate, Log: w.opts.Log})
	if err != nil {
		return p, false, err
	}
	defer u.Close()
	b, err := w.openBucket(w.t.Context())
	if err != nil {
		return p, false, err
	}
	defer b.Close()
	wasDone, err = u.Run(w.t.Context(), b)
	return u.Progress(), wasDone, err
}

func (w *bucketWorld) checkRefuses(dir, message string) {
	w.t.Helper()
	before := len(w.states())
	if _, _, err := w.upload(dir); err == nil || !strings.Contains(err.Error(), message) || len(w.states()) != before {
		w.t.Errorf("got %v and %d new states, want an error with %q", err, len(w.states())-before, message)
	}
}

// TestUpload: the bucket gets the archive, what was set aside, links and times. Nothing is downloaded, and a mirror goes on there.
func TestUpload(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mirror")
	simulateBucket(t, func(w *bucketWorld) {
		w.keep = new(layout.KeepForever)
		step := w.busyCluster()
		step()
		w.fill(w.create("doomed", "segment.bytes", "1000000"), 300, 900, 0)
		w.mirrorTo(dir)
		delete(w.topics, "doomed")
		w.topics["plain"].logs[0].start = 3
		w.mirrorTo(dir)
		segment := filepath.Join("plain-0", layout.SegmentFile(0, layout.SuffixLog))
		w.must(os.Link(filepath.Join(dir, segment), filepath.Join(dir, "linked")))
		before := fixture.States(t, dir)

		p, _, err := w.upload(dir)
		w.must(err)
		if got := w.client.Counts(); got.Downloaded > p.Total/100 || got.Uploaded > p.Total*11/10 || p.Sent != p.Total {
			t.Errorf("%+v for %+v", got, p)
		}
		w.checkStates()
		w.checkComplete()
		w.readNewest(func(s *state) {
			local, _ := disk.OS{}.Stat(filepath.Join(dir, segment))
			first, err1 := s.disk.Stat(filepath.Join(s.disk.Dir(), segment))
			second, err2 := s.disk.Stat(filepath.Join(s.disk.Dir(), "linked"))
			entries, err := aside.List(s.disk, s.disk.Dir())
			w.must(errors.Join(err, err1, err2))
			if first.Inode != second.Inode || first.Size != local.Size || !first.ModTime.Equal(local.ModTime) {
				t.Errorf("%+v was uploaded as %+v and %+v", local, first, second)
			}
			if len(entries) != 1 || entries[0].Offsets != 300 || s.status.Keep != layout.KeepForever {
				t.Errorf("set aside: %v, keep %v", entries, s.status.Keep)
			}
		})

		w.keep = nil
		step()
		w.must(w.once())
		states := len(w.states())
		if _, wasDone, err := w.upload(dir); err != nil || !wasDone || len(w.states()) != states {
			t.Errorf("a second upload: %v, %v", wasDone, err)
		}
		w.checkStates()
		w.checkComplete()
		if !maps.Equal(before, fixture.States(t, dir)) {
			t.Error("the directory has changed")
		}
		w.mirrorTo(dir)
		w.checkRefuses(dir, "has changed since")
	})
}

// TestUploadOfKilledMirror: the bucket gets what a start would make of the directory.
func TestUploadOfKilledMirror(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mirror")
	simulateBucket(t, func(w *bucketWorld) {
		w.busyCluster()()
		l := w.create("torn", "segment.bytes", "1000000")
		w.fill(l, 100, 900, 0)
		w.mirrorTo(dir)
		w.must(os.Remove(filepath.Join(dir, layout.CleanShutdownFile)))
		fixture.EditFile(t, filepath.Join(dir, "torn-0", layout.SegmentFile(0, layout.SuffixLog)), func(b []byte) []byte { return append(b, b[:100]...) })
		fixture.EditFile(t, filepath.Join(dir, layout.MirrorStatusFile), func(b []byte) []byte {
			return []byte(strings.Replace(string(b), `"running": false`, `"running": true`, 1))
		})
		p, _, err := w.upload(dir)
		w.must(err)
		if got := w.client.Counts(); got.Downloaded > p.Total/20 {
			t.Errorf("%+v for %+v", got, p)
		}
		w.checkStates()
		w.checkComplete()
		w.readNewest(func(s *state) {
			if s.status.Running {
				t.Error("the mirror seems to run")
			}
		})
		w.must(w.once())
		if got := w.client.Counts(); got.Downloaded > p.Total/5 {
			t.Errorf("the first run in the bucket: %+v", got)
		}
	})
}

// TestUploadKilledAtEachRequest: the next upload continues, although segments have grown, gone, or got other records.
func TestUploadKilledAtEachRequest(t *testing.T) {
	resumed := false
	for number, survived := 1, false; !survived && !t.Failed(); number += fixture.Size(5, 1) {
		dir := filepath.Join(t.TempDir(), "mirror")
		simulateBucket(t, func(w *bucketWorld) {
			replaced, growing := w.create("a", "segment.bytes", "1000000"), w.create("c", "segment.bytes", "1000000")
			w.fill(replaced, 40, 900, 0)
			w.produce(w.create("b"), "x")
			w.fill(growing, 200, 900, 0)
			w.mirrorTo(dir)
			w.opts.Rate = 12_000
			var killed atomic.Bool
			w.hook = killAt(number, &killed)
			w.upload(dir)
			w.hook = nil
			w.opts.Rate = 0
			survived = !killed.Load()
			if _, isDone := w.isUnfinished(); isDone {
				w.checkComplete()
				return
			}
			replaced.elect(2)
			w.fill(replaced, 3, 900, 0)
			w.fill(growing, 1, 900, 0)
			delete(w.topics, "b")
			w.mirrorTo(dir)
			p, _, err := w.upload(dir)
			w.must(err)
			resumed = resumed || p.Kept > p.Total/2 && w.client.Counts().Uploaded < p.Total/2
			w.readNewest(func(s *state) {
				w.checkState(s)
				if len(s.Partitions()) != 2 {
					t.Errorf("the bucket has %d partitions", len(s.Partitions()))
				}
			})
			w.checkComplete()
			if t.Failed() {
				t.Logf("killed at request %d", number)
			}
		})
	}
	if !resumed {
		t.Error("no upload has kept most of a segment that had grown")
	}
}

// isUnfinished reports whether a mirror would refuse the bucket, or continue it. Both are false if it has no state.
func (w *bucketWorld) isUnfinished() (refused, continued bool) {
	b, err := w.openBucket(context.Background())
	w.must(err)
	defer b.Close()
	refused = errors.Is(b.CheckFinished(), ErrUnfinishedUpload)
	return refused, !refused && !b.spool.IsNew()
}

// TestUploadRefusals: only a stopped mirror is uploaded, and only to a new prefix or its own upload.
func TestUploadRefusals(t *testing.T) {
	root := t.TempDir()
	dir, other := filepath.Join(root, "mirror"), filepath.Join(root, "other")
	simulateBucket(t, func(w *bucketWorld) {
		w.fill(w.create("a", "segment.bytes", "1000000"), 100, 900, 0)
		w.mirrorTo(dir)
		w.mirrorTo(other)
		w.checkRefuses(root, "is not a mirror")
		store, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: w.ID()})
		w.must(err)
		w.checkRefuses(dir, "is in use")
		w.must(store.Close())

		w.opts.Rate = 5000
		time.AfterFunc(8*time.Second, func() { w.down.Store(true) })
		if _, _, err := w.upload(dir); err == nil || !strings.Contains(err.Error(), "no progress for 5s") {
			t.Errorf("during an outage: %v", err)
		}
		w.down.Store(false)
		if refused, _ := w.isUnfinished(); !refused {
			t.Error("a mirror would continue an unfinished upload")
		}
		w.checkRefuses(other, "unfinished upload of another directory")
		time.AfterFunc(time.Second, func() { fixture.WriteFile(t, filepath.Join(dir, "new"), nil) })
		if _, _, err := w.upload(dir); err == nil || !strings.Contains(err.Error(), "has changed during the upload") {
			t.Errorf("with a new file: %v", err)
		}
		_, _, err = w.upload(dir)
		w.must(err)
		w.checkRefuses(other, "has another backup")
	})
}
