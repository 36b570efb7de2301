package raw_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"klogfs/index"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/raw"
	"klogfs/logstore/segment"
)

func TestMain(m *testing.M) { fixture.Main(m) }

// open returns the log of a broker's partition.
func open(t *testing.T, dir, topic string) *partition.Log {
	t.Helper()
	return testlog.NewDir(dir, false).Open(t, naming.TopicPartition{Topic: topic})
}

// TestMetadataFiles checks that all files of the metadata log have their content, including
// snapshots, which belong to no segment.
func TestMetadataFiles(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	log := open(t, dir, layout.MetadataTopic)
	files, err := raw.List(log)
	if err != nil {
		t.Fatal(err)
	}
	snapshots := 0
	for _, f := range files {
		r, err := raw.Open(log, f.Name)
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, r.Size())
		if n, err := r.ReadAt(got, 0); n != len(got) || err != nil {
			t.Errorf("%s: %d bytes, %v", f.Name, n, err)
		}
		r.Close()
		want, err := os.ReadFile(filepath.Join(log.Env.Dir, f.Name))
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.HasPrefix(want, got) {
			t.Errorf("%s has other content", f.Name)
		}
		if layout.IsQuorumSnapshot(f.Name) {
			snapshots++
			if len(got) != len(want) || len(want) == 0 {
				t.Errorf("%s: %d of %d bytes", f.Name, len(got), len(want))
			}
		}
	}
	if snapshots == 0 {
		t.Error("there is no snapshot")
	}
}

// TestReplacedFile replaces a file, as a broker does, after the log was opened and before its
// directory is listed again. The description must be that of the file that is read.
func TestReplacedFile(t *testing.T) {
	dir := fixture.Unpack(t, "logs")
	log := open(t, dir, "codec-none")
	name := layout.SegmentFile(0, layout.SuffixLog)
	path := filepath.Join(log.Env.Dir, name)
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := log.Locate(0); err != nil { // keeps the file open
		t.Fatal(err)
	}
	if err := os.WriteFile(path+layout.SuffixSwap, want[:len(want)/2], 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+layout.SuffixSwap, path); err != nil {
		t.Fatal(err)
	}
	f, err := raw.Stat(log, name)
	if err != nil {
		t.Fatal(err)
	}
	r, err := raw.Open(log, name)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	got := make([]byte, 2*len(want))
	n, err := r.ReadAt(got, 0)
	if err != nil || r.Size() != int64(len(want)) || !bytes.Equal(got[:n], want) {
		t.Errorf("size %d, read %d bytes, %v; want %d", r.Size(), n, err, len(want))
	}
	if r.Inode() == f.Inode {
		t.Error("the reader has the inode number of the new file")
	}
}

// TestReadDeleted checks that a read of a deleted partition fails without any bytes.
func TestReadDeleted(t *testing.T) {
	log := testlog.NewDir(t.TempDir(), true).Open(t, naming.TopicPartition{Topic: "t"})
	if _, err := produce.New(log).Append(format.ProducerRecord{Timestamp: -1, Value: []byte("a")}); err != nil {
		t.Fatal(err)
	}
	r, err := raw.Open(log, layout.SegmentFile(0, layout.SuffixLog))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := log.Drop(); err != nil {
		t.Fatal(err)
	}
	if n, err := r.ReadAt(make([]byte, 100), 0); n != 0 || !errors.Is(err, layout.ErrDeleted) {
		t.Errorf("read %d bytes, %v", n, err)
	}
}

// syncDisk calls a function before it syncs a directory.
type syncDisk struct {
	disk.OS
	before func()
}

func (d *syncDisk) SyncDir(name string) error {
	if d.before != nil {
		d.before()
	}
	return d.OS.SyncDir(name)
}

// TestFilesWhileReplaced checks that all files of a segment can be read at any time while a cleaned one
// replaces it.
func TestFilesWhileReplaced(t *testing.T) {
	d := &syncDisk{}
	dir := testlog.NewDir(t.TempDir(), true)
	dir.Env.Segments = segment.NewShared(d, time.Now, segment.Limits{})
	log := dir.Open(t, naming.TopicPartition{Topic: "t"})
	if _, err := produce.New(log).Append(format.ProducerRecord{Timestamp: -1, Value: []byte("a")}); err != nil {
		t.Fatal(err)
	}
	if err := log.Roll(); err != nil {
		t.Fatal(err)
	}
	old := log.Segments()[:1]
	content, err := os.ReadFile(old[0].Path(layout.SuffixLog))
	if err != nil {
		t.Fatal(err)
	}
	aborted := index.AbortedTxn{ProducerID: 1}.Append(nil)
	if err := os.WriteFile(old[0].Path(layout.SuffixTxn), aborted, 0o644); err != nil {
		t.Fatal(err)
	}
	cleaned := partition.Replacement{Log: log}
	if err := errors.Join(cleaned.Begin(0), cleaned.Append(content), cleaned.Finish(aborted)); err != nil {
		t.Fatal(err)
	}
	syncs := 0
	d.before = func() {
		syncs++
		files, err := raw.List(log)
		if err != nil {
			t.Error(err)
		}
		for _, suffix := range []string{layout.SuffixLog, layout.SuffixOffset, layout.SuffixTime, layout.SuffixTxn} {
			name, listed := layout.SegmentFile(0, suffix), 0
			for _, f := range files {
				if f.Name == name {
					listed++
				}
			}
			r, err := raw.Open(log, name)
			if listed != 1 || err != nil {
				t.Errorf("at sync %d, %s is listed %d times: %v", syncs, name, listed, err)
			} else {
				r.Close()
			}
		}
	}
	if err := log.Replace(old, &cleaned, func() bool { return false }); err != nil {
		t.Fatal(err)
	}
	d.before = nil
}
