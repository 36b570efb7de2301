package partition

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// TestDiscardUnfinished checks that an interrupted cleaning leaves no file open. A deleted file that
// is open still needs room on the disk.
func TestDiscardUnfinished(t *testing.T) {
	r := Replacement{Log: openStore(t, t.TempDir(), options{}).log(t, "t-0")}
	if err := r.Begin(0); err != nil {
		t.Fatal(err)
	}
	log := r.segs[0].log
	if err := r.Discard(); err != nil {
		t.Fatal(err)
	}
	if _, err := log.Stat(); !errors.Is(err, os.ErrClosed) {
		t.Errorf("the file is open: %v", err)
	}
}

// TestCloseInCleaning checks that a log that is closed during a cleaning has no files that check would report.
func TestCloseInCleaning(t *testing.T) {
	for name, offline := range map[string]bool{"usable": false, "offline": true} {
		t.Run(name, func(t *testing.T) {
			log := openStore(t, t.TempDir(), options{}).log(t, "t-0")
			r := Replacement{Log: log}
			if err := errors.Join(r.Begin(0), r.Append(testbatch.Log(t, 0, 1, "a")), r.Finish(nil)); err != nil {
				t.Fatal(err)
			}
			if offline {
				log.setOffline(errors.New("can't undo a replacement"))
			}
			if err := log.Close(); errors.Is(err, ErrOffline) != offline {
				t.Fatalf("close: %v", err)
			}
			left, err := filepath.Glob(log.Path("*" + layout.SuffixCleaned))
			if err != nil || (len(left) > 0) != offline {
				t.Errorf("left: %v, %v", left, err)
			}
		})
	}
}

// TestCleaningOfClosedLog checks that an interrupted cleaning leaves the files of another one alone that
// began after the store was closed and opened again.
func TestCleaningOfClosedLog(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, options{})
	old := Replacement{Log: s.log(t, "t-0")}
	if err := old.Begin(0); err != nil {
		t.Fatal(err)
	}
	closeStore(t, s)
	next := Replacement{Log: openStore(t, dir, options{}).log(t, "t-0")}
	if err := next.Begin(0); err != nil {
		t.Fatal(err)
	}
	if err := next.Append(testbatch.Log(t, 0, 1, "a")); err != nil {
		t.Fatal(err)
	}
	if err := next.segs[0].flush(); err != nil {
		t.Fatal(err)
	}
	file := next.segs[0].path(layout.SuffixLog) + layout.SuffixCleaned
	if err := old.Begin(0); !errors.Is(err, layout.ErrClosed) {
		t.Errorf("begin a segment: %v, want ErrClosed", err)
	}
	if err := old.Discard(); err != nil {
		t.Error(err)
	}
	if info, err := os.Stat(file); err != nil || info.Size() == 0 {
		t.Errorf("the file of the other cleaning: %+v, %v", info, err)
	}
}
