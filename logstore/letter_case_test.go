package logstore_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/internal/base/system"
	"klogfs/internal/kafka/naming"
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
		s.CheckNewTopic("Orders", nil), s.CreateTopic("Orders", 2, nil), s.AddPartition(naming.TopicPartition{Topic: "ORDERS"}),
		s.CreateTopic("__Consumer_Offsets", 1, nil),
	} {
		wantError(t, err, "only in case")
		if !errors.Is(err, layout.ErrInvalidTopic) {
			t.Errorf("%v is no ErrInvalidTopic", err)
		}
	}
	teststore.Produce(t, p, "tea")
	if err := s.DeleteTopic("Orders"); !errors.Is(err, logstore.ErrUnknownTopic) {
		t.Errorf("deleting Orders: %v", err)
	}
	reader := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true})
	for _, s := range []*logstore.Store{s, reader} {
		if _, err := s.Partition(naming.TopicPartition{Topic: "Orders"}); !errors.Is(err, logstore.ErrUnknownTopic) {
			t.Errorf("reading Orders: %v", err)
		}
		if got := teststore.Text(t, teststore.Partition(t, s, "orders-0"), format.Values); got != "tea\n" {
			t.Errorf("orders has %q", got)
		}
	}
	fixture.AwaitTick()
	if err := s.DeleteTopic("orders"); err != nil {
		t.Fatal(err)
	}
	teststore.Produce(t, teststore.NewTopic(t, s, "Orders", nil), "coffee")
	if _, err := reader.Partition(naming.TopicPartition{Topic: "orders"}); !errors.Is(err, logstore.ErrUnknownTopic) {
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
		_, err := s.Partition(naming.TopicPartition{Topic: "p"})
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

const mayBeTwins = "a copy may have merged topics"

// TestCaseMayBeMerged checks that each copy gets one warning. Even that of a stopped broker, with a whole metadata log, may have
// the segments of a twin that was deleted before the copy's last update.
func TestCaseMayBeMerged(t *testing.T) {
	for name, c := range map[string]struct {
		change func(brokerFiles)
		cause  string
	}{
		"stopped": {change: func(f brokerFiles) {
			f[layout.CleanShutdownFile] = nil
			f[layout.HighWatermarkFile] = []byte("0\n1\np 0 0\n")
		}},
		"no metadata log":    {change: func(f brokerFiles) { delete(f, metadataLog) }},
		"damaged checkpoint": {func(f brokerFiles) { f[layout.HighWatermarkFile] = []byte("0\n2\np 0 0\nP") }, "ignoring the checkpoint"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, files := t.TempDir(), newBrokerFiles(t)
			c.change(files)
			files.writeTo(t, exactCase{}, dir)
			var log fixture.Buffer
			s := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true, Log: log.Logger()})
			teststore.Partition(t, s, "p-0")
			if strings.Count(log.String(), mayBeTwins) != 1 || len(s.AdoptionWarnings()) != 1 || !strings.Contains(log.String(), c.cause) {
				t.Errorf("warnings %q, log:\n%s", s.AdoptionWarnings(), log.String())
			}
			if warnings := teststore.Open(t, dir, logstore.Options{ReadOnly: true}).AdoptionWarnings(); warnings != nil {
				t.Errorf("where case counts: %q", warnings)
			}
		})
	}
}

// TestCaseMayBeMergedInStore checks that a store gets the warning only if it has topics that others have written.
func TestCaseMayBeMergedInStore(t *testing.T) {
	dir := t.TempDir()
	var writerLog, readerLog fixture.Buffer
	writer := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, Log: writerLog.Logger()})
	reader := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true, Log: readerLog.Logger()})
	if strings.Contains(readerLog.String(), mayBeTwins) {
		t.Errorf("the log of an empty store:\n%s", readerLog.String())
	}
	for _, name := range []string{"orders", "logs"} {
		fixture.AwaitTick()
		teststore.Produce(t, teststore.NewTopic(t, writer, name, nil), name)
		teststore.Partition(t, reader, name+"-0")
	}
	if strings.Contains(writerLog.String(), mayBeTwins) || strings.Count(readerLog.String(), mayBeTwins) != 1 {
		t.Errorf("the writer's log:\n%s\nthe reader's log:\n%s", writerLog.String(), readerLog.String())
	}
	teststore.Close(t, writer)
	if warnings := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}}).AdoptionWarnings(); len(warnings) != 1 {
		t.Errorf("warnings at the next start: %q", warnings)
	}
}

// TestCaseCopiedIntoStore checks the warning for a partition that a store's marker file doesn't have.
func TestCaseCopiedIntoStore(t *testing.T) {
	dir := t.TempDir()
	teststore.Close(t, teststore.Open(t, dir, logstore.Options{Disk: anyCase{}}))
	broker := teststore.NewBroker(t, testbatch.Values(t, 0, 5, "a")).Dir
	if err := os.Rename(filepath.Join(broker, "p-0"), filepath.Join(dir, "p-0")); err != nil {
		t.Fatal(err)
	}
	warnings := teststore.Open(t, dir, logstore.Options{Disk: anyCase{}, ReadOnly: true}).AdoptionWarnings()
	if len(warnings) != 1 || !strings.Contains(warnings[0], mayBeTwins) {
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
		return strings.Contains(log.String(), mayBeTwins)
	}
	if !warns(anyCase{}) || warns(exactCase{}) {
		t.Error("want a warning only where case is ignored")
	}
}
