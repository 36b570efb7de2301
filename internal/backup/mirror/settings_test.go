package mirror

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source/status"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// Without the settings of a topic, a single run copies the records and fails, unless it is told to go on.
func TestUnsavedSettings(t *testing.T) {
	for _, cause := range []error{cluster.ErrDenied, cluster.ErrUnsupported, context.DeadlineExceeded, errors.New("unknown")} {
		simulate(t, func(w *world) {
			w.create("a")
			w.produce(w.create("b"), "1")
			w.topics["b"].configErr = cause
			err := w.failOnce()
			if !errors.Is(err, cause) || !strings.Contains(err.Error(), "settings of b: ") || !strings.Contains(err.Error(), "--allow-missing-settings") {
				t.Error(err)
			}
			w.checkRecords(dir, "b-0", "0:1")
			w.checkAge(never)
			w.checkUnsaved(1, 1)

			w.opts.AllowMissingSettings = true
			w.must(w.once())
			w.checkUnsaved(1, 0)
			if _, ok := w.statusIn(dir).Age(); !ok {
				t.Error("the copy has no age")
			}

			w.topics["b"].configErr = nil
			w.must(w.once())
			w.checkUnsaved(0, 0)
		})
	}
}

func (w *world) checkUnsaved(topics, problems int) {
	w.t.Helper()
	if s := w.statusIn(dir); len(s.UnsavedSettings) != topics || len(s.Problems) != problems || problems > 0 && s.CaughtUp {
		w.t.Errorf("unsaved: %v, problems: %q, caught up: %v", s.UnsavedSettings, s.Problems, s.CaughtUp)
	}
}

func TestUnsavedSettingsOfRunningMirror(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.topics["a"].configErr = cluster.ErrDenied
		w.start()
		w.do(func() {})
		w.checkUnsaved(1, 1)
		w.checkAge(never)
		w.do(func() { w.topics["a"].configErr = nil })
		w.checkUnsaved(0, 0)
		w.checkAge(0)
		w.do(func() { w.topics["a"].configErr = cluster.ErrDenied })
		w.checkUnsaved(1, 1)
		w.do(func() { delete(w.topics, "a") })
		w.checkUnsaved(0, 0)
	})
}

// A request that the mirror itself has canceled says nothing about the cluster.
func TestStopWhileReadingSettings(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.must(w.once())
		before, err := layout.ReadFile(w.disk, filepath.Join(dir, layout.ClusterFile))
		w.must(err)
		w.withholdsACLs = true
		w.start()
		w.pass(time.Second)
		w.must(w.stop())
		after, err := layout.ReadFile(w.disk, filepath.Join(dir, layout.ClusterFile))
		w.must(err)
		if string(after) != string(before) {
			t.Errorf("the stop has changed\n%s\nto\n%s", before, after)
		}
	})
}

// The flag doesn't cover settings that the disk doesn't take.
func TestUnwrittenSettings(t *testing.T) {
	simulate(t, func(w *world) {
		w.create("a")
		w.must(w.once())
		w.create("b")
		w.disk.Fail(func(op memdisk.Op) error {
			if strings.Contains(op.Path, layout.ClusterFile) {
				return syscall.EACCES
			}
			return nil
		})
		w.opts.AllowMissingSettings = true
		if err := w.failOnce(); !strings.Contains(err.Error(), "settings of b: ") {
			t.Error(err)
		}
	})
}

// A quiet run leaves out what each run would say, but not what has happened to records.
func TestQuiet(t *testing.T) {
	simulate(t, func(w *world) {
		var warnings fixture.Buffer
		w.opts.Log = slog.New(slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn}))
		w.opts.Quiet = true
		w.opts.AllowMissingSettings = true
		w.settings.SCRAMUsers = []cluster.SCRAMUser{{Name: "app"}}
		w.settings.UnsavedConfigs = []string{"log.retention.ms"}
		w.produce(w.create("a"), "1")
		w.topics["a"].id = ""
		w.topics["a"].configErr = cluster.ErrUnsupported
		b := w.create("b")
		w.produce(b, "1")
		w.must(w.once())
		w.must(w.once())
		if got := warnings.String(); got != "" {
			t.Error(got)
		}
		w.produce(b, "2 3")
		b.start = 2
		w.must(w.once())
		if got := warnings.String(); !strings.Contains(got, "deleted records before they were copied") {
			t.Error(got)
		}
	})
}

// TestSingleRunForgetsOutage: if the last update of the configuration succeeds, an earlier failure is no problem of the backup.
func TestSingleRunForgetsOutage(t *testing.T) {
	simulate(t, func(w *world) {
		l := w.create("orders")
		w.produce(l, "a")
		l.mute = true
		w.opts.Once = true
		w.start()
		m := w.m
		w.pass(50 * time.Millisecond)
		w.change(func() { w.down[0] = io.EOF })
		w.pass(2 * time.Second)
		w.change(func() {
			clear(w.down)
			l.mute = false
		})
		w.must(w.wait())
		var s status.Status
		m.readJSON(layout.MirrorStatusFile, &s)
		if len(s.Problems) > 0 || !s.CaughtUp {
			t.Errorf("got %+v", s.Summary)
		}
	})
}
