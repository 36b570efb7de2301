package logstore_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// TestCleanerRuns checks that a store cleans its logs in the background.
func TestCleanerRuns(t *testing.T) {
	t.Parallel()
	s := teststore.Open(t, "/logs", logstore.Options{Disk: memdisk.New(), Config: config.Server{"log.cleaner.backoff.ms": "1", "log.cleaner.threads": "2", "log.cleaner.io.max.bytes.per.second": "1000000"}})
	// A pass can run between any two appends. The ratio makes the remaining records enough for
	// another one.
	p := teststore.NewTopic(t, s, "t", teststore.Compacted("min.cleanable.dirty.ratio", "0"))
	for i := range 100 {
		teststore.Put(t, p, "k", fmt.Sprint(i))
	}
	teststore.Roll(t, p)
	fixture.Until(t, func() error {
		if text := teststore.Text(t, p, format.Values); text != "99\n" {
			return fmt.Errorf("the log has %q after %d passes; uncleanable: %w", text, s.Cleaner().Passes.Load(), p.Uncleanable())
		}
		return nil
	})
}

// TestCleanedGroupsAndKeys checks that cleaning removes neither the committed offsets of groups nor
// the newest values of keys.
func TestCleanedGroupsAndKeys(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	opts := logstore.Options{Config: config.Server{"log.cleaner.enable": "false", "offsets.topic.num.partitions": "1", "offsets.topic.segment.bytes": "1000"}}
	s := teststore.Open(t, dir, opts)
	p := teststore.NewTopic(t, s, "t", teststore.Compacted())
	for i := range 50 {
		teststore.Put(t, p, fmt.Sprint("k", i%3), fmt.Sprint("v", i))
		if err := s.CommitOffsets("g", map[naming.TopicPartition]int64{p.TopicPartition(): int64(i)}); err != nil {
			t.Fatal(err)
		}
	}
	check := func(when string) {
		t.Helper()
		committed, err := s.Group("g")
		if err != nil || committed[p.TopicPartition()].Offset != 49 {
			t.Errorf("%s: the group is at %+v, %v", when, committed, err)
		}
		log, err := s.TopicLog("t")
		if err != nil {
			t.Fatal(err)
		}
		if err := log.AwaitKeys(t.Context()); err != nil {
			t.Fatal(err)
		}
		for key, want := range map[string]string{"k0": "v48", "k1": "v49", "k2": "v47"} {
			_, l, err := log.FindKey([]byte(key))
			if err != nil {
				t.Fatalf("%s: %s: %v", when, key, err)
			}
			if got, err := l.ReadValue(nil); string(got) != want || err != nil {
				t.Errorf("%s: %s is %q, want %q: %v", when, key, got, want, err)
			}
		}
	}
	check("before")
	teststore.Roll(t, p)
	teststore.Roll(t, teststore.Partition(t, s, naming.GroupsTopic+"-0"))
	pass, err := s.CompactTopics(t.Context(), teststore.AllTopics)
	if err != nil || pass.Partitions != 2 || pass.KeptRecords != 4 || pass.ReadRecords != 100 {
		t.Errorf("%+v, %v", pass, err)
	}
	check("cleaned")
	teststore.Close(t, s)
	s = teststore.Open(t, dir, opts)
	check("opened again")
}

// TestCleaningOfDeletedTopic deletes a topic during a pass. The pass must neither create nor remove
// files of a new topic with the same name.
func TestCleaningOfDeletedTopic(t *testing.T) {
	d := memdisk.New()
	s, err := logstore.Open([]string{"/log"}, logstore.Options{Disk: d})
	if err != nil {
		t.Fatal(err)
	}
	defer teststore.Close(t, s)
	begin := func() partition.Replacement {
		if err := s.CreateTopic("t", 1, nil); err != nil {
			t.Fatal(err)
		}
		r := partition.Replacement{Log: teststore.Partition(t, s, "t-0").Views.Log}
		if err := r.Begin(0); err != nil {
			t.Fatal(err)
		}
		return r
	}
	old := begin()
	if err := s.DeleteTopic("t"); err != nil {
		t.Fatal(err)
	}
	begin()
	if err := old.Log.RemoveCleaned(); !errors.Is(err, layout.ErrDeleted) {
		t.Errorf("a pass over the deleted topic begins: %v", err)
	}
	if err := old.Discard(); err != nil {
		t.Error(err)
	}
	if _, err := d.Stat("/log/t-0/" + layout.SegmentFile(0, layout.SuffixLog+layout.SuffixCleaned)); err != nil {
		t.Errorf("the new topic's file is gone: %v", err)
	}
	if err := old.Begin(1); !errors.Is(err, layout.ErrDeleted) {
		t.Errorf("a file is created for the deleted topic: %v", err)
	}
}

// TestCompactAfterLoss checks that a pass cleans a log completely that replaces a lost one, although the
// cleaner's checkpoint has the offset of the lost one.
func TestCompactAfterLoss(t *testing.T) {
	for _, lost := range []string{"t-0", "t-0/*"} {
		dir := t.TempDir()
		opts := logstore.Options{ByHand: true}
		s := teststore.Open(t, dir, opts)
		p := teststore.NewTopic(t, s, "t", teststore.Compacted())
		fill := func(each int) {
			for i := range 2 * each {
				teststore.Put(t, p, fmt.Sprint("k", i/each), "v")
			}
			teststore.Roll(t, p)
			if _, err := p.Compact(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		fill(50)
		teststore.Close(t, s)
		files, err := filepath.Glob(filepath.Join(dir, lost))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			if err := os.RemoveAll(f); err != nil {
				t.Fatal(err)
			}
		}
		s = teststore.Open(t, dir, opts)
		p = teststore.Partition(t, s, "t-0")
		fill(100) // the second key begins at the checkpoint
		if got := teststore.Text(t, p, format.Values); got != "v\nv\n" {
			t.Errorf("without %s: %d of 2 records are left", lost, len(got)/2)
		}
	}
}

// TestCorrectedCheckpointIsDurable: the cleaner's checkpoint is beyond the log. Once it was corrected, a crash
// doesn't bring it back when the log has grown past it.
func TestCorrectedCheckpointIsDurable(t *testing.T) {
	d := memdisk.New()
	opts := logstore.Options{Disk: d, ByHand: true}
	s := teststore.Open(t, "/logs", opts)
	teststore.Put(t, teststore.NewTopic(t, s, "t", teststore.Compacted()), "k", "v")
	teststore.Close(t, s)
	if err := layout.ReplaceFile(d, "/logs/"+layout.CleanerFile, []byte("0\n1\nt 0 50\n")); err != nil {
		t.Fatal(err)
	}
	s, err := logstore.Open([]string{"/logs"}, opts)
	if err != nil {
		t.Fatal(err)
	}
	p := teststore.Partition(t, s, "t-0")
	for range 60 {
		teststore.Put(t, p, "k", "v")
	}
	opts.Disk = d.Kill()
	p = teststore.Partition(t, teststore.Open(t, "/logs", opts), "t-0")
	teststore.Roll(t, p)
	if r, err := p.Compact(t.Context()); err != nil || r.From != 0 {
		t.Errorf("the cleaner began at %d, %v", r.From, err)
	}
}
