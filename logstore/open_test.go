package logstore_test

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// TestSameDirTwice checks that a log directory can't be opened twice.
func TestSameDirTwice(t *testing.T) {
	broker := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a"))
	own := t.TempDir()
	teststore.Close(t, teststore.Open(t, own, logstore.Options{}))
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(own, link); err != nil {
		t.Fatal(err)
	}
	for _, dirs := range [][]string{{broker.Dir, broker.Dir + "/."}, {own, own}} {
		if _, err := logstore.Open(dirs, logstore.Options{}); !errors.Is(err, config.ErrInvalidConfig) {
			t.Errorf("%v: %v", dirs, err)
		}
	}
	if _, err := logstore.Open([]string{own, link}, logstore.Options{}); !errors.Is(err, disk.ErrLocked) {
		t.Errorf("with another path: %v", err)
	}
	teststore.Close(t, teststore.Open(t, own, logstore.Options{}))
}

// TestRefusedDirs checks that if one of the directories, or the cache directory, can't be used, no
// other one is created or changed.
func TestRefusedDirs(t *testing.T) {
	one, two := t.TempDir(), t.TempDir()
	whole, err := logstore.Open([]string{one, two}, logstore.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := whole.CreateTopic("t", 2, nil); err != nil {
		t.Fatal(err)
	}
	missing, empty := filepath.Join(t.TempDir(), "a", "b"), t.TempDir()
	refused := func(what string, want error, cache string, dirs ...string) {
		t.Helper()
		if s, err := logstore.Open(dirs, logstore.Options{CacheDir: cache}); !errors.Is(err, want) {
			t.Errorf("%s: %v, %v", what, s, err)
		}
		if _, err := os.Stat(filepath.Dir(missing)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: the missing directory was created: %v", what, err)
		}
		if files, err := os.ReadDir(empty); len(files) > 0 || err != nil {
			t.Errorf("%s: the empty directory has %v, %v", what, files, err)
		}
	}
	refused("locked", disk.ErrLocked, "", missing, empty, one)
	teststore.Close(t, whole)
	refused("one of two", logstore.ErrMissingDir, "", missing, empty, one)
	file := filepath.Join(t.TempDir(), "file")
	fixture.WriteFile(t, file, nil)
	refused("cache is a file", logstore.ErrCacheDir, file, missing, empty)
	refused("cache is below a file", logstore.ErrCacheDir, filepath.Join(file, "c"), missing, empty)
}

// TestCacheDirWithinLogDir checks that the cache directory can't be in a log directory.
func TestCacheDirWithinLogDir(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a"))
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(b.Dir, link); err != nil {
		t.Fatal(err)
	}
	other := teststore.NewBroker(t, nil).Dir
	for _, dir := range []string{filepath.Join(other, "cache"), b.Dir, filepath.Join(b.Dir, "cache"), filepath.Join(link, "cache"), filepath.Join(b.Dir, "p-0", "x", "y")} {
		if _, err := logstore.Open([]string{b.Dir}, logstore.Options{CacheDir: dir}); !errors.Is(err, config.ErrInvalidConfig) {
			t.Errorf("%s: %v", dir, err)
		}
	}
}

// TestMissingLogDir checks that a store can't be opened without one of its log directories, nor if
// two of them have the same log.
func TestMissingLogDir(t *testing.T) {
	a, b := filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")
	open := func(dirs ...string) (*logstore.Store, error) { return logstore.Open(dirs, logstore.Options{}) }
	s, err := open(a, b)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.CreateTopic("t", 2, nil); err != nil {
		t.Fatal(err)
	}
	teststore.Produce(t, teststore.Partition(t, s, "t-0"), "zero")
	teststore.Produce(t, teststore.Partition(t, s, "t-1"), "one")
	teststore.Close(t, s)
	if err := errors.Join(os.Rename(b, b+"-away"), os.Mkdir(b, 0o755)); err != nil {
		t.Fatal(err)
	}
	for _, dirs := range [][]string{{a}, {a, b}} {
		if _, err := open(dirs...); !errors.Is(err, logstore.ErrMissingDir) {
			t.Errorf("%v: %v", dirs, err)
		}
	}
	var logged strings.Builder
	teststore.Close(t, teststore.Open(t, a, logstore.Options{ReadOnly: true, Log: slog.New(slog.NewTextHandler(&logged, nil))}))
	if !strings.Contains(logged.String(), "t-1 is in a log directory that was not given") {
		t.Errorf("a read-only store without one of its directories logs %q", logged.String())
	}
	if err := errors.Join(os.RemoveAll(b), os.Rename(b+"-away", b)); err != nil {
		t.Fatal(err)
	}
	if s, err = open(b, a); err != nil {
		t.Fatal(err)
	}
	if got := teststore.Text(t, teststore.Partition(t, s, "t-0"), format.Values) + teststore.Text(t, teststore.Partition(t, s, "t-1"), format.Values); got != "zero\none\n" {
		t.Errorf("%q", got)
	}
	teststore.Close(t, s)
	// An empty directory with a partition's name is ignored: an interrupted creation of a topic
	// leaves one. The same log in two directories is an error, every time.
	for _, name := range []string{"t-0", "t-1"} {
		for _, dir := range []string{a, b} {
			fixture.MkdirAll(t, filepath.Join(dir, name))
		}
	}
	if s, err = open(a, b); err != nil {
		t.Fatal(err)
	}
	teststore.Close(t, s)
	for _, dir := range []string{a, b} {
		fixture.WriteFile(t, filepath.Join(dir, "t-0", layout.SegmentFile(1000, layout.SuffixLog)), nil)
	}
	for range 10 {
		if _, err := open(a, b); err == nil || !strings.Contains(err.Error(), "move one away") {
			t.Fatalf("with the same log twice: %v", err)
		}
	}
}

func TestMarkerIsChecked(t *testing.T) {
	for _, topics := range []string{
		`"../../evil":{"partitions":1}`, `"t":{"partitions":2147483647}`, `"t":{"partitions":-1}`,
		`"t":{"partitions":1,"config":{"segment.bytes":"abc"}}`, `"t":{"partitions":1,"dirs":["a","b"]}`,
	} {
		dir := t.TempDir()
		fixture.WriteFile(t, filepath.Join(dir, layout.MarkerFile), []byte(`{"version":1,"topics":{`+topics+`}}`))
		if s, err := logstore.Open([]string{dir}, logstore.Options{}); err == nil {
			teststore.Close(t, s)
			t.Errorf("%s was accepted", topics)
		}
	}
	dir := t.TempDir()
	fixture.WriteFile(t, filepath.Join(dir, layout.MarkerFile), []byte(`{"version":2}`))
	if _, err := logstore.Open([]string{dir}, logstore.Options{}); err == nil || !strings.Contains(err.Error(), "version 2") {
		t.Errorf("version 2: %v", err)
	}
}

// TestIgnored checks that ignored entries of log directories are reported, as long as they exist.
//
// These are entries that aren't partitions, symbolic links, and a partition that an earlier log directory already has.
// "ignored" in the root's status has the "logDir", "name" and "reason" of each.
func TestIgnored(t *testing.T) {
	first, second := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a")), teststore.NewBroker(t, testbatch.Log(t, 0, 20, "b"))
	if err := os.Symlink(filepath.Join(second.Dir, "p-0"), filepath.Join(first.Dir, "link-0")); err != nil {
		t.Fatal(err)
	}
	fixture.MkdirAll(t, filepath.Join(second.Dir, "lost+found"))
	s, err := logstore.Open([]string{first.Dir, second.Dir}, logstore.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer teststore.Close(t, s)
	want := []logstore.Ignored{
		{first.Dir, "link-0", "not a directory, and links are not followed"},
		{first.Dir, "p-0", "another directory has a replica that is at least as new"},
		{second.Dir, "lost+found", "not a topic-partition"},
	}
	if diff := cmp.Diff(want, s.Ignored()); diff != "" {
		t.Error(diff)
	}
	if end := teststore.Partition(t, s, "p-0").EndOffset(); end != 20 { // the first broker was down
		t.Errorf("the partition ends at %d", end)
	}

	// After a reassignment, the other replica is shown.
	fixture.AwaitTick()
	for _, name := range []string{filepath.Join(second.Dir, "p-0"), filepath.Join(first.Dir, "link-0"), filepath.Join(second.Dir, "lost+found")} {
		if err := os.RemoveAll(name); err != nil {
			t.Fatal(err)
		}
	}
	s.Partitions()
	s.Partitions()
	if end := teststore.Partition(t, s, "p-0").EndOffset(); end != 10 || len(s.Ignored()) > 0 {
		t.Errorf("without the other one, it ends at %d, and these are ignored: %v", end, s.Ignored())
	}
}

// TestForeignEntries checks that entries that are no partitions are ignored, and logged once each.
func TestForeignEntries(t *testing.T) {
	dir := teststore.NewBroker(t, testbatch.Values(t, 0, 5, "a")).Dir
	skipped := []string{
		"lost+found", "a-1-x", "-1", "t-00", "x." + strings.Repeat("0a", 16) + "-delete",
		"y-0." + strings.Repeat("0a", 16) + "-delete", "y-0." + strings.Repeat("0a", 16) + "-future", "y-0." + strings.Repeat("0a", 16) + "-stray",
	}
	for _, name := range append(skipped, "a-b-10", "a-1-0", "t--1") {
		if err := os.Mkdir(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("p-0", filepath.Join(dir, "link-0")); err != nil {
		t.Fatal(err)
	}
	var log fixture.Buffer
	s := teststore.Open(t, dir, logstore.Options{Log: log.Logger()})
	var got []string
	for range 2 {
		got = nil
		for _, p := range s.Partitions() {
			got = append(got, p.Name())
		}
	}
	if fmt.Sprint(got) != "[a-1-0 a-b-10 p-0 t--1]" {
		t.Errorf("partitions %v", got)
	}
	for _, name := range append(skipped, "link-0") {
		if n := strings.Count(log.String(), "name="+name+"\n"); n != 1 {
			t.Errorf("%s was logged %d times", name, n)
		}
	}
}

// TestForeignPartitions copies logs into our own log directory. They become partitions if their
// numbers are consecutive. Other directories don't change.
func TestForeignPartitions(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, s, "t", nil), "mine")
	teststore.Close(t, s)
	log := testbatch.Values(t, 0, 5, "put here")
	for name, content := range map[string][]byte{"backup-20240101": nil, "far-7": log, "new-0": log, "new-1": log, "new-3": log, "t-1": log} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
		if content != nil {
			fixture.WriteFile(t, filepath.Join(dir, name, layout.SegmentFile(0, layout.SuffixLog)), content)
		}
	}
	s = teststore.Open(t, dir, logstore.Options{})
	var got []string
	for _, p := range s.Partitions() {
		got = append(got, p.Name())
	}
	if fmt.Sprint(got) != "[new-0 new-1 t-0 t-1]" {
		t.Errorf("%v", got)
	}
	if infos, err := os.ReadDir(filepath.Join(dir, "backup-20240101")); err != nil || len(infos) != 0 {
		t.Errorf("%v, %v", infos, err)
	}
	if got := teststore.Text(t, teststore.Partition(t, s, "new-1"), format.Values); got != "put here\n" {
		t.Errorf("%q", got)
	}
}

// TestStartRestoresPartitionMetadata checks that a start writes partition.metadata again if it is
// missing or damaged.
func TestStartRestoresPartitionMetadata(t *testing.T) {
	dir := t.TempDir()
	s := teststore.Open(t, dir, logstore.Options{})
	if err := s.CreateTopic("t", 3, nil); err != nil {
		t.Fatal(err)
	}
	name := func(partition string) string { return filepath.Join(dir, partition, layout.PartitionMetadataFile) }
	want, err := os.ReadFile(name("t-0"))
	if err != nil {
		t.Fatal(err)
	}
	teststore.Close(t, s)
	fixture.WriteFile(t, name("t-1"), []byte("rotten"))
	if err := os.Remove(name("t-2")); err != nil {
		t.Fatal(err)
	}
	_, err = check.Run(t.Context(), []string{dir}, check.Options{Found: func(f check.Finding) {
		if f.Damage {
			t.Errorf("the check reports what a start repairs: %+v", f)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	teststore.Close(t, teststore.Open(t, dir, logstore.Options{}))
	for _, partition := range []string{"t-1", "t-2"} {
		if got, err := os.ReadFile(name(partition)); err != nil || string(got) != string(want) {
			t.Errorf("%s has %q, %v, want %q", partition, got, err, want)
		}
	}
}

// TestPreallocatedPartition: a partition that has only preallocated zeros was created here before a
// crash. It isn't adopted, so gaps between its offsets are lost records.
func TestPreallocatedPartition(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	teststore.Close(t, teststore.Open(t, dir, logstore.Options{}))
	for name, log := range map[string][]byte{"made": make([]byte, 1000), "found": testbatch.Values(t, 0, 5, "a")} {
		fixture.MkdirAll(t, filepath.Join(dir, name+"-0"))
		fixture.WriteFile(t, filepath.Join(dir, name+"-0", layout.SegmentFile(0, layout.SuffixLog)), log)
	}
	s := teststore.Open(t, dir, logstore.Options{})
	marker, err := s.RootFile(layout.MarkerFile)
	if err != nil {
		t.Fatal(err)
	}
	stored, err := layout.ParseStoreMetadata(marker.Content)
	if err != nil || stored.Topics["made"].Adopted || !stored.Topics["found"].Adopted {
		t.Errorf("%s, %v", marker.Content, err)
	}
}

// TestOpenNothing checks that a store needs a log directory.
func TestOpenNothing(t *testing.T) {
	if s, err := logstore.Open(nil, logstore.Options{}); !errors.Is(err, config.ErrInvalidConfig) {
		t.Errorf("Open returned %v, %v", s, err)
	}
}
