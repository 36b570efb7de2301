package logstore_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/base/system"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// exactCase is the machine's file system, which every build may write.
type exactCase struct {
	disk.OS
	system.Expendable
}

// anyCase keeps the case of names, but finds them in any case.
type anyCase struct{ exactCase }

// existing returns a path with the names of the files that exist.
func existing(path string) string {
	if _, err := os.Lstat(path); err == nil {
		return path
	}
	dir := existing(filepath.Dir(path))
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if strings.EqualFold(entry.Name(), filepath.Base(path)) {
			return filepath.Join(dir, entry.Name())
		}
	}
	return filepath.Join(dir, filepath.Base(path))
}

func (d anyCase) Open(name string) (disk.File, error)   { return d.OS.Open(existing(name)) }
func (d anyCase) Edit(name string) (disk.File, error)   { return d.OS.Edit(existing(name)) }
func (d anyCase) Create(name string) (disk.File, error) { return d.OS.Create(existing(name)) }
func (d anyCase) Mkdir(name string) error               { return d.OS.Mkdir(existing(name)) }
func (d anyCase) Rename(from, to string) error          { return d.OS.Rename(existing(from), existing(to)) }
func (d anyCase) Remove(name string) error              { return d.OS.Remove(existing(name)) }
func (d anyCase) List(name string) ([]disk.Info, error) { return d.OS.List(existing(name)) }
func (d anyCase) Stat(name string) (disk.Info, error)   { return d.OS.Stat(existing(name)) }
func (d anyCase) SyncDir(name string) error             { return d.OS.SyncDir(existing(name)) }
func (d anyCase) Lock(name string) (io.Closer, error)   { return d.OS.Lock(existing(name)) }

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("%v, want an error with %q", err, text)
	}
}

// TestCaseIgnored checks that a topic in another case can't be created, read or deleted, until the first one is deleted.
func TestCaseIgnored(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}})
	p := teststore.NewTopic(t, s, "orders", nil) // while it is empty, it looks like what a crash has left of Orders
	for _, err := range []error{
		s.CheckNewTopic("Orders", nil), s.CreateTopic("Orders", 2, nil), s.AddPartition(layout.TopicPartition{Topic: "ORDERS"}),
		s.CreateTopic("__Consumer_Offsets", 1, nil),
	} {
		wantError(t, err, "only in case")
		if !errors.Is(err, logstore.ErrInvalidTopic) {
			t.Errorf("%v is no ErrInvalidTopic", err)
		}
	}
	teststore.Produce(t, p, "tea")
	if err := s.DeleteTopic("Orders"); !errors.Is(err, logstore.ErrUnknownTopic) {
		t.Errorf("deleting Orders: %v", err)
	}
	reader := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true})
	for _, s := range []*logstore.Store{s, reader} {
		if _, err := s.Partition(layout.TopicPartition{Topic: "Orders"}); !errors.Is(err, logstore.ErrUnknownTopic) {
			t.Errorf("reading Orders: %v", err)
		}
		if got := teststore.Text(t, teststore.Partition(t, s, "orders-0"), format.Values); got != "tea\n" {
			t.Errorf("orders has %q", got)
		}
	}
	if err := s.DeleteTopic("orders"); err != nil {
		t.Fatal(err)
	}
	teststore.Produce(t, teststore.NewTopic(t, s, "Orders", nil), "coffee")
	if _, err := reader.Partition(layout.TopicPartition{Topic: "orders"}); !errors.Is(err, logstore.ErrUnknownTopic) {
		t.Errorf("reading the deleted topic: %v", err)
	}
	if got := teststore.Text(t, teststore.Partition(t, reader, "Orders-0"), format.Values); got != "coffee\n" {
		t.Errorf("Orders has %q", got)
	}
}

// TestCaseMergedInStore checks that both topics work where case counts, and that a copy that has merged them isn't opened.
func TestCaseMergedInStore(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{Disk: exactCase{}})
	for _, name := range []string{"orders", "Orders", "logs"} {
		teststore.Produce(t, teststore.NewTopic(t, s, name, nil), name)
	}
	teststore.Close(t, s)
	s = teststore.Open(t, dir, logstore.Options{ReadOnly: true})
	if got := teststore.Text(t, teststore.Partition(t, s, "Orders-0"), format.Values); got != "Orders\n" {
		t.Errorf("Orders has %q", got)
	}
	if err := os.RemoveAll(filepath.Join(dir, "Orders-0")); err != nil {
		t.Fatal(err)
	}
	for _, readOnly := range []bool{true, false} {
		_, err := logstore.Open([]string{dir}, logstore.Options{Disk: anyCase{}, ReadOnly: readOnly})
		wantError(t, err, "Orders-0 and orders-0 share a directory")
	}
	onlyLogs := func(name string) bool { return name == "logs" }
	s = teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true, Topics: onlyLogs})
	if got := teststore.Text(t, teststore.Partition(t, s, "logs-0"), format.Values); got != "logs\n" {
		t.Errorf("logs has %q", got)
	}
}

// TestCaseMergedInBroker checks that a broker's checkpoint gives a merged directory away, and that the rest opens without it.
func TestCaseMergedInBroker(t *testing.T) {
	dir := teststore.NewBroker(t, testbatch.Values(t, 0, 5, "a")).Dir
	fixture.WriteFile(t, filepath.Join(dir, layout.RecoveryPointFile), []byte("0\n2\np 0 0\nP 0 0\n"))
	opts := logstore.Options{Disk: anyCase{}, ReadOnly: true}
	_, err := logstore.Open([]string{dir}, opts)
	wantError(t, err, "P-0 and p-0 share a directory")
	if err := os.Rename(filepath.Join(dir, "p-0"), filepath.Join(dir, "other-0")); err != nil {
		t.Fatal(err)
	}
	teststore.Partition(t, teststore.Open(t, dir, opts), "other-0")
}

// TestCaseMergedLater checks a broker's directory that gets a twin while it is read, and that it can't be adopted then.
func TestCaseMergedLater(t *testing.T) {
	dir := teststore.NewBroker(t, testbatch.Values(t, 0, 5, "a")).Dir
	s := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true})
	teststore.Partition(t, s, "p-0")
	next := filepath.Join(dir, "next")
	fixture.WriteFile(t, next, []byte("0\n2\np 0 0\nP 0 0\n"))
	if err := os.Rename(next, filepath.Join(dir, layout.RecoveryPointFile)); err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool {
		_, err := s.Partition(layout.TopicPartition{Topic: "p"})
		return err != nil
	})
	_, err := logstore.Open([]string{dir}, logstore.Options{Disk: anyCase{}, Adopt: true})
	wantError(t, err, "P-0 and p-0 share a directory")
}

// TestCaseMergedRecently checks the signs of a twin that is newer than the checkpoint of recovery points.
func TestCaseMergedRecently(t *testing.T) {
	for name, change := range map[string]func(brokerFiles){
		"high watermarks": func(f brokerFiles) {
			delete(f, metadataLog)
			f[layout.HighWatermarkFile] = []byte("0\n2\np 0 0\nP 0 0\n")
		},
		"topic ID": func(brokerFiles) {},
	} {
		t.Run(name, func(t *testing.T) {
			dir, files := t.TempDir(), newBrokerFiles(t)
			files[layout.RecoveryPointFile] = []byte("0\n1\nP 0 0\n")
			change(files)
			files.writeTo(t, exactCase{}, dir)
			if err := os.Rename(filepath.Join(dir, "p-0"), filepath.Join(dir, "P-0")); err != nil {
				t.Fatal(err)
			}
			for _, topics := range []func(string) bool{nil, func(name string) bool { return name == "p" }} {
				_, err := logstore.Open([]string{dir}, logstore.Options{Disk: anyCase{}, ReadOnly: true, Topics: topics})
				wantError(t, err, "P-0 and p-0 share a directory")
			}
			teststore.Partition(t, teststore.Open(t, dir, logstore.Options{ReadOnly: true}), "P-0")
		})
	}
}

const (
	onlyP      = "0\n1\np 0 0\n" // a checkpoint
	twinsID    = "AAAAAAAAAAAAAAAAAAAAAg"
	mayBeTwins = "nothing rules it out for these partitions"
)

// addTwin appends the topic P to the metadata log of newBrokerFiles.
func addTwin(t *testing.T, f brokerFiles) {
	value, err := coordinator.EncodeMetadata(&coordinator.TopicRecord{Name: "P", TopicID: twinsID})
	if err != nil {
		t.Fatal(err)
	}
	f[metadataLog] = append(f[metadataLog], testbatch.Values(t, 3, 1, string(value))...)
}

// TestCaseMayBeMerged checks that a copy gets a warning, unless a complete metadata log or a stopped broker's checkpoint rules a twin out.
func TestCaseMayBeMerged(t *testing.T) {
	type step func(*testing.T, brokerFiles)
	noMetadata := func(_ *testing.T, f brokerFiles) { delete(f, metadataLog) }
	damagedMetadata := func(_ *testing.T, f brokerFiles) { f[metadataLog][len(f[metadataLog])*2/3-2] ^= 1 }
	lostSegment := func(t *testing.T, f brokerFiles) {
		value, err := coordinator.EncodeMetadata(&coordinator.ProducerIDsRecord{NextProducerID: 2000})
		if err != nil {
			t.Fatal(err)
		}
		f["__cluster_metadata-0/"+layout.SegmentFile(9, layout.SuffixLog)] = testbatch.Values(t, 9, 1, string(value))
	}
	unknownID := func(_ *testing.T, f brokerFiles) {
		f["p-0/partition.metadata"] = layout.EncodePartitionMetadata(twinsID)
	}
	lostID := func(_ *testing.T, f brokerFiles) { f["p-0/partition.metadata"] = nil }
	stopped := func(_ *testing.T, f brokerFiles) { f[layout.CleanShutdownFile] = nil }
	listed := func(_ *testing.T, f brokerFiles) { f[layout.HighWatermarkFile] = []byte(onlyP) }
	damagedCheckpoint := func(_ *testing.T, f brokerFiles) { f[layout.HighWatermarkFile] = []byte("0\n2\np 0 0\nP") }
	for name, c := range map[string]struct {
		steps []step
		warns bool
		cause string
	}{
		"metadata log":            {},
		"stopped":                 {steps: []step{noMetadata, stopped, listed}},
		"stopped, twin elsewhere": {steps: []step{addTwin, stopped, listed}},
		"running":                 {steps: []step{noMetadata, listed}, warns: true},
		"running, twin":           {steps: []step{addTwin, listed}, warns: true},
		"unknown topic ID":        {steps: []step{unknownID, listed}, warns: true},
		"lost segment":            {steps: []step{lostSegment, listed}, warns: true, cause: "lacks the records from offset 3"},
		"lost topic ID":           {steps: []step{lostID, listed}, warns: true},
		"no checkpoint":           {steps: []step{noMetadata, stopped}, warns: true},
		"damaged checkpoint":      {steps: []step{noMetadata, stopped, damagedCheckpoint}, warns: true, cause: "ignoring the checkpoint"},
		"damaged metadata log":    {steps: []step{damagedMetadata, listed}, warns: true, cause: "metadata log can't be read"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, files := t.TempDir(), newBrokerFiles(t)
			for _, step := range c.steps {
				step(t, files)
			}
			files.writeTo(t, exactCase{}, dir)
			// The files were written in any order.
			if err := layout.IgnoreMissing(os.Chtimes(filepath.Join(dir, layout.CleanShutdownFile), time.Time{}, time.Now())); err != nil {
				t.Fatal(err)
			}
			var log fixture.Buffer
			s := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true, Log: log.Logger()})
			teststore.Partition(t, s, "p-0")
			times := strings.Count(log.String(), mayBeTwins)
			if times > 1 || (times == 1) != c.warns || (len(s.AdoptionWarnings()) == 1) != c.warns || !strings.Contains(log.String(), c.cause) {
				t.Errorf("warnings %q, log:\n%s", s.AdoptionWarnings(), log.String())
			}
			if warnings := teststore.Open(t, dir, logstore.Options{ReadOnly: true}).AdoptionWarnings(); warnings != nil {
				t.Errorf("where case counts: %q", warnings)
			}
		})
	}
}

// TestCaseTwinWhileOpen checks that a copy that is kept up to date gets a warning once a twin exists, and hides the partition
// once it has the twin's files. The log directory itself doesn't change.
func TestCaseTwinWhileOpen(t *testing.T) {
	dir, files := t.TempDir(), newBrokerFiles(t)
	files.writeTo(t, exactCase{}, dir)
	if err := os.Chtimes(dir, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	var log fixture.Buffer
	onlyTopic := func(name string) bool { return name == "p" }
	s := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true, ByHand: true, Topics: onlyTopic, Log: log.Logger()})
	teststore.Partition(t, s, "p-0")
	update := func(name string, content []byte) { brokerFiles{name: content}.writeTo(t, exactCase{}, dir) }

	addTwin(t, files)
	update(metadataLog, files[metadataLog])
	fixture.Eventually(t, func() bool {
		teststore.Partition(t, s, "p-0")
		return strings.Contains(log.String(), mayBeTwins)
	})

	update("p-0/"+layout.PartitionMetadataFile, layout.EncodePartitionMetadata(twinsID))
	fixture.Eventually(t, func() bool {
		_, err := s.Partition(layout.TopicPartition{Topic: "p"})
		return err != nil && strings.Contains(log.String(), "P-0 and p-0 share a directory")
	})
	if strings.Contains(log.String(), "resolved") {
		t.Errorf("log:\n%s", log.String())
	}
}

// TestCaseAfterRestart checks that the file of a clean shutdown doesn't count if a checkpoint is newer.
func TestCaseAfterRestart(t *testing.T) {
	dir := teststore.NewBroker(t, testbatch.Values(t, 0, 5, "a")).Dir
	brokerFiles{layout.HighWatermarkFile: []byte(onlyP), layout.CleanShutdownFile: nil}.writeTo(t, exactCase{}, dir)
	if err := os.Chtimes(filepath.Join(dir, layout.CleanShutdownFile), time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	if warnings := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true}).AdoptionWarnings(); len(warnings) != 1 {
		t.Errorf("warnings: %q", warnings)
	}
}

// TestCaseOnlyPartitions checks the warning for a copy of partitions without the files beside them.
func TestCaseOnlyPartitions(t *testing.T) {
	dir := teststore.NewBroker(t, testbatch.Values(t, 0, 5, "a")).Dir
	if err := os.Symlink("elsewhere", filepath.Join(dir, "Archive")); err != nil {
		t.Fatal(err)
	}
	warns := func(d disk.FS) bool {
		var log fixture.Buffer
		teststore.Partition(t, teststore.Open(t, dir, logstore.Options{Disk: d, ReadOnly: true, Log: log.Logger()}), "p-0")
		return strings.Contains(log.String(), mayBeTwins+": p-0")
	}
	if !warns(anyCase{}) || warns(exactCase{}) {
		t.Error("want a warning only where case is ignored")
	}
}
