package logstore_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// A directory with nothing but partitions is gone if an empty one has replaced it, but not if its last partition was deleted.
func TestDirWithoutMetaProperties(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "logs")
	noErrors(t, os.MkdirAll(filepath.Join(dir, "p-0"), 0o755))
	fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog)), testbatch.Log(t, 0, 10, "a"))
	s := teststore.Open(t, dir, logstore.Options{ReadOnly: true})
	noErrors(t, os.Rename(dir, dir+".away"), os.Mkdir(dir, 0o755))
	if parts, err := s.Partitions(), s.CheckLogDirs(); len(parts) != 1 || err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("while it is gone: %d partitions, %v", len(parts), err)
	}
	noErrors(t, os.Remove(dir), os.Rename(dir+".away", dir), s.CheckLogDirs(), os.RemoveAll(filepath.Join(dir, "p-0")))
	fixture.Eventually(t, func() bool { return len(s.Partitions()) == 0 })
	noErrors(t, s.CheckLogDirs())
}

// A store notices by itself that its log directory was emptied, and takes no records until the files are back.
func TestNoRecordsForDirThatIsGone(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		d := memdisk.New()
		p := teststore.NewTopic(t, openDirs(t, []string{"/logs"}, logstore.Options{Disk: d}), "t", nil)
		teststore.Produce(t, p, "a")
		noErrors(t, d.Rename("/logs", "/away"), d.Mkdir("/logs"))
		<-time.After(2 * time.Second)
		if _, err := p.Append(format.ProducerRecord{Timestamp: -1}); !errors.Is(err, partition.ErrOffline) {
			t.Errorf("an append returned %v", err)
		}
		noErrors(t, d.Remove("/logs"), d.Rename("/away", "/logs"))
		teststore.Produce(t, p, "b")
	})
}

// unreadableDisk can't open one file.
type unreadableDisk struct {
	disk.FS
	path atomic.Value
}

func (d *unreadableDisk) Open(name string) (disk.File, error) {
	if name == d.path.Load() {
		return nil, syscall.EIO
	}
	return d.FS.Open(name)
}

// A file at the root that can't be read is still listed, so that a copy of it fails instead of being deleted.
func TestUnreadableRootFile(t *testing.T) {
	d := &unreadableDisk{FS: memdisk.New()}
	s := openDirs(t, []string{"/a", "/b"}, logstore.Options{Disk: d})
	for _, name := range []string{layout.RecoveryPointFile, layout.BootstrapFile} {
		noErrors(t, layout.ReplaceFile(d, "/a/"+name, []byte("0\n0\n")))
		d.path.Store("/a/" + name)
		if _, err := s.RootFile(name); !errors.Is(err, syscall.EIO) || !slices.Contains(s.RootFiles(), name) {
			t.Errorf("%s: got %v, and the files %q", name, err, s.RootFiles())
		}
	}
}
