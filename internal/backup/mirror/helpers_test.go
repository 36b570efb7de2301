package mirror

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

func TestMain(m *testing.M) { fixture.Main(m) }

const (
	day = 24 * time.Hour
	dir = "/mirror"
)

// world has a cluster, a disk and a mirror. Its time is simulated.
type world struct {
	*fakeCluster
	t    *testing.T
	disk *memdisk.Disk
	log  fixture.Buffer
	opts Options
	keep *layout.Keep
	// free is the room that the disk reports.
	free atomic.Int64
	// keepsRunning makes catchUp use one mirror throughout.
	keepsRunning bool

	// These are set while the mirror runs.
	m      *Mirror
	cancel func()
	ended  chan error
}

type limitedDisk struct {
	*memdisk.Disk
	free *atomic.Int64
}

func (d limitedDisk) Free(string) int64 { return d.free.Load() }

func simulate(t *testing.T, test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCluster{changed: make(chan struct{}), id: "fake", topics: map[string]*fakeTopic{}, down: map[int32]error{}}
		w := &world{fakeCluster: c, t: t, disk: memdisk.New()}
		w.opts = Options{Log: w.log.Logger(), Timeout: time.Minute}
		w.free.Store(math.MaxInt64)
		defer func() {
			if w.m != nil {
				if err := w.stop(); err != nil {
					t.Error(err)
				}
			}
			if t.Failed() {
				t.Log(w.log.String())
			}
		}()
		test(w)
	})
}

// simulateBothWays runs a test twice: catchUp starts a new mirror each time, or one mirror runs throughout. Only the latter
// works on segments that it has written itself.
func simulateBothWays(t *testing.T, test func(*world)) {
	t.Run("single runs", func(t *testing.T) { simulate(t, test) })
	t.Run("one mirror", func(t *testing.T) {
		simulate(t, func(w *world) {
			w.keepsRunning = true
			test(w)
		})
	})
}

// catchUp lets a mirror copy what has changed in the cluster. The mirror must have no problem afterwards.
func (w *world) catchUp() {
	w.t.Helper()
	if !w.keepsRunning {
		w.must(w.once())
		return
	}
	if w.m == nil {
		w.start()
	}
	w.change(func() {})
	w.pass(20 * time.Second) // the settings are read every 15 seconds
	if problems := w.m.Summary().Problems; len(problems) > 0 {
		w.t.Fatalf("the mirror has problems: %q", problems)
	}
}

// pass lets some time pass, and waits until the mirror is idle.
func (*world) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// do changes the cluster, and gives the mirror enough time for all its periodic tasks.
func (w *world) do(change func()) {
	w.change(change)
	w.pass(50 * time.Second)
}

func (w *world) start() {
	w.t.Helper()
	store, err := logstore.OpenMirror(dir, logstore.MirrorOptions{ClusterID: w.ID(), Keep: w.keep, Disk: limitedDisk{w.disk, &w.free}, Log: w.opts.Log})
	w.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	m, ended := New(w.fakeCluster, store, w.opts), make(chan error, 1)
	w.m, w.cancel, w.ended = m, cancel, ended
	go func() {
		err := m.Run(ctx)
		if errors.Is(err, context.Canceled) {
			err = nil
		}
		ended <- errors.Join(err, store.Close())
	}()
}

// wait returns the result of the mirror, which must end within an hour.
func (w *world) wait() error {
	w.t.Helper()
	select {
	case err := <-w.ended:
		w.m = nil
		return err
	case <-time.After(time.Hour):
		w.t.Fatal("the mirror doesn't end")
		return nil
	}
}

func (w *world) stop() error {
	w.cancel()
	return w.wait()
}

func (w *world) once() error {
	w.opts.Once = true
	w.start()
	w.opts.Once = false
	return w.wait()
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// produce appends a batch for each word. A word is values with commas between them, or key=value.
func (w *world) produce(l *fakeLog, words string) {
	for word := range strings.FieldsSeq(words) {
		key, value, keyed := strings.Cut(word, "=")
		add := testbatch.Keyed(time.Now().UnixMilli(), strings.Split(word, ",")...)
		if keyed {
			add = func(b *batch.Builder) {
				b.Append(time.Now().UnixMilli(), []byte(key), append([]byte(nil), value...), nil)
			}
		}
		l.append(testbatch.New(w.t, batch.BuilderOptions{}, add), key, value)
	}
}

// read calls a function with a partition of a log directory, as another process sees it. A mirror must have all records,
// whatever became of their transactions.
func (w *world) read(dir, name string, f func(*logstore.Partition)) {
	w.t.Helper()
	s, err := logstore.Open([]string{dir}, logstore.Options{Disk: w.disk, ByHand: true, Isolation: txn.ReadUncommitted})
	w.must(err)
	defer s.Close()
	if s.Writable() {
		w.t.Fatalf("%s can be written", dir)
	}
	f(teststore.Partition(w.t, s, name))
}

// checkRecords compares the records of a partition with words like offset:value.
func (w *world) checkRecords(dir, name, want string) {
	w.t.Helper()
	var got []string
	w.read(dir, name, func(p *logstore.Partition) {
		for r, err := range p.Records(0) {
			w.must(err)
			got = append(got, fmt.Sprintf("%d:%s", r.Offset, r.Value))
		}
	})
	if strings.Join(got, " ") != want {
		w.t.Errorf("%s of %s has %s, want [%s]", name, dir, got, want)
	}
}

// aside returns the directories that were set aside, after it has checked their number.
func (w *world) aside(want int) (dirs []string) {
	w.t.Helper()
	entries, err := w.disk.List(dir)
	w.must(err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name, "-stray") {
			dirs = append(dirs, filepath.Join(dir, e.Name))
		}
	}
	if len(dirs) != want {
		w.t.Fatalf("set aside: %q, want %d", dirs, want)
	}
	return dirs
}

func (w *world) checkNoDamage() {
	w.t.Helper()
	sum, err := check.Run(context.Background(), []string{dir}, check.Options{Disk: w.disk, Found: func(f check.Finding) {
		if f.Damage {
			w.t.Errorf("%s: %s", f.Path(), f.Problem)
		}
	}})
	if w.must(err); sum.Damage > 0 {
		w.t.FailNow()
	}
}
