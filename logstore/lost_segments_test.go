package logstore_test

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// If another program takes records out of a running store, their partition goes offline, and no other one does.
func TestLostSegmentTakesPartitionOffline(t *testing.T) {
	sealed := layout.SegmentFile(0, layout.SuffixLog)
	active := layout.SegmentFile(1, layout.SuffixLog)
	losses := map[string]func(t *testing.T, dir string) error{
		"directory":        func(_ *testing.T, dir string) error { return os.RemoveAll(dir) },
		"active segment":   func(_ *testing.T, dir string) error { return os.Remove(filepath.Join(dir, active)) },
		"sealed segment":   func(_ *testing.T, dir string) error { return os.Remove(filepath.Join(dir, sealed)) },
		"truncated":        func(_ *testing.T, dir string) error { return os.Truncate(filepath.Join(dir, active), 0) },
		"replaced by copy": func(t *testing.T, dir string) error { return replaceByCopy(t, filepath.Join(dir, active)) },
	}
	uses := map[string]func(p *logstore.Partition, wait func()) error{
		"sync":    func(p *logstore.Partition, _ func()) error { return p.Sync() },
		"listing": func(p *logstore.Partition, _ func()) error { _, err := p.RawFiles(); return err },
		"append": func(p *logstore.Partition, wait func()) error {
			wait()
			_, err := p.Append(format.ProducerRecord{Timestamp: -1})
			return err
		},
	}
	for loss, lose := range losses {
		for name, use := range uses {
			t.Run(loss+"/"+name, func(t *testing.T) {
				var now atomic.Int64
				now.Store(time.Now().UnixMilli())
				dir := t.TempDir()
				s, err := logstore.Open([]string{dir}, logstore.Options{ByHand: true, Clock: func() time.Time { return time.UnixMilli(now.Load()) }})
				noErrors(t, err)
				p := teststore.NewTopic(t, s, "t", nil)
				other := teststore.NewTopic(t, s, "other", nil)
				teststore.Produce(t, p, "a")
				noErrors(t, p.Roll())
				teststore.Produce(t, p, "b")
				noErrors(t, p.Sync())
				// An old time shows each later change of the directory, however coarse the file system's clock is.
				noErrors(t, os.Chtimes(filepath.Join(dir, "t-0"), time.Time{}, time.Unix(1, 0)), p.Sync())

				noErrors(t, lose(t, filepath.Join(dir, "t-0")))
				wait := func() { now.Add(time.Second.Milliseconds()) }
				isReadable := loss == "replaced by copy" && name == "listing"
				if err := use(p, wait); (err == nil) != isReadable {
					t.Errorf("got %v", err)
				}
				if err := p.Sync(); !errors.Is(err, partition.ErrOffline) {
					t.Errorf("the next sync returned %v", err)
				}
				noErrors(t, use(other, wait))
				if err := s.Close(); !errors.Is(err, partition.ErrOffline) {
					t.Errorf("Close returned %v", err)
				}
			})
		}
	}
}

// A partition goes on if its files were only moved away for a while.
func TestSegmentComesBack(t *testing.T) {
	dir := t.TempDir()
	p := teststore.NewTopic(t, teststore.Open(t, dir, logstore.Options{}), "t", nil)
	teststore.Produce(t, p, "a")
	file := filepath.Join(dir, "t-0", layout.SegmentFile(0, layout.SuffixLog))
	noErrors(t, os.Rename(file, file+".away"))
	if err := p.Sync(); !errors.Is(err, partition.ErrOffline) || p.Offline() == nil {
		t.Errorf("while it is away, a sync returned %v", err)
	}
	noErrors(t, os.Rename(file+".away", file), p.Sync(), p.Offline())
	teststore.Produce(t, p, "b")
}

func replaceByCopy(t *testing.T, path string) error {
	t.Helper()
	content, err := os.ReadFile(path)
	noErrors(t, err)
	fixture.WriteFile(t, path+".copy", content)
	return os.Rename(path+".copy", path)
}
