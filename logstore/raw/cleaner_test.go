package raw_test

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/testlog"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/raw"
	"klogfs/logstore/segment"
)

// hookDisk calls functions after it has listed a directory, and before it syncs one.
type hookDisk struct {
	disk.OS
	listed, sync func()
}

func (d *hookDisk) List(name string) ([]disk.Info, error) {
	infos, err := d.OS.List(name)
	if d.listed != nil {
		d.listed()
	}
	return infos, err
}

func (d *hookDisk) SyncDir(name string) error {
	if d.sync != nil {
		d.sync()
	}
	return d.OS.SyncDir(name)
}

// firstLog is the name of the log file of the first segment.
var firstLog = layout.SegmentFile(0, layout.SuffixLog)

// oneRecord appends a record, begins a new segment, and returns the content of the first one.
func oneRecord(t *testing.T, log *partition.Log) []byte {
	t.Helper()
	_, err1 := produce.New(log).Append(format.ProducerRecord{Value: []byte("a")})
	err2 := log.Roll()
	content, err3 := os.ReadFile(log.Path(firstLog))
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	return content
}

// TestListBesideCleaner lists the files while the cleaner renames them.
func TestListBesideCleaner(t *testing.T) {
	d, dir := &hookDisk{}, testlog.NewDir(t.TempDir(), true)
	dir.Env.Segments = segment.NewShared(d, time.Now, segment.Limits{})
	log := dir.Open(t, naming.TopicPartition{Topic: "t"})
	content := oneRecord(t, log)
	cleaned := partition.Replacement{Log: log}
	if err := errors.Join(cleaned.Begin(0), cleaned.Append(content), cleaned.Finish(nil)); err != nil {
		t.Fatal(err)
	}
	listed, replaced, files := make(chan bool), make(chan bool), make(chan []raw.File)
	syncs := 0
	d.sync = func() {
		if syncs++; syncs != 4 { // now the new files end in .swap, and the old ones are gone
			return
		}
		d.listed = func() {
			d.listed = nil
			close(listed)
			<-replaced
		}
		go func() {
			all, err := raw.List(log)
			if err != nil {
				t.Error(err)
			}
			files <- all
		}()
		<-listed
	}
	if err := log.Replace(log.Segments()[:1], &cleaned, func() bool { return false }); err != nil {
		t.Fatal(err)
	}
	close(replaced)
	if all := <-files; !slices.ContainsFunc(all, func(f raw.File) bool { return f.Name == firstLog }) {
		t.Errorf("%s is not listed: %v", firstLog, all)
	}
}

// TestOpenAfterBrokersCleaner opens a file that a broker has replaced since its log was read.
func TestOpenAfterBrokersCleaner(t *testing.T) {
	own := testlog.NewDir(t.TempDir(), true).Open(t, naming.TopicPartition{Topic: "t"})
	content := oneRecord(t, own)
	log := testlog.NewDir(own.LogDir(), false).Open(t, naming.TopicPartition{Topic: "t"})
	path := own.Path(firstLog)
	if err := errors.Join(os.WriteFile(path+layout.SuffixSwap, content, 0o600), os.Rename(path+layout.SuffixSwap, path)); err != nil {
		t.Fatal(err)
	}
	r, err := raw.Open(log, firstLog)
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
}

// TestGrowingFileDeleted continues to read a log file that was growing when it was opened, and was
// deleted since.
func TestGrowingFileDeleted(t *testing.T) {
	log := testlog.NewDir(t.TempDir(), true).Open(t, naming.TopicPartition{Topic: "t"})
	if _, err := produce.New(log).Append(format.ProducerRecord{Value: []byte("a")}); err != nil {
		t.Fatal(err)
	}
	r, err := raw.Open(log, firstLog)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if err := log.Roll(); err != nil {
		t.Fatal(err)
	}
	if _, err := log.DeleteRecords(partition.HighWatermark); err != nil {
		t.Fatal(err)
	}
	if n, err := r.ReadAt(make([]byte, 100), 0); err != nil || int64(n) != r.Size() || n == 0 {
		t.Errorf("%d of %d bytes, %v", n, r.Size(), err)
	}
}
