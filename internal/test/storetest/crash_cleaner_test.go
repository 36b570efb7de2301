package storetest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/check"
	"klogfs/logstore/config"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
)

// latestOf returns the newest value of each key in a log, and the number of records.
func latestOf(t testing.TB, p *logstore.Partition) (map[string]string, int) {
	t.Helper()
	latest, count := map[string]string{}, 0
	for r, err := range p.Records(p.LogStartOffset()) {
		if err != nil {
			t.Fatal(err)
		}
		latest[string(r.Key)] = string(r.Value)
		count++
	}
	return latest, count
}

// unattended returns the options of a store without a background cleaner.
func unattended(d *memdisk.Disk) logstore.Options {
	return logstore.Options{Disk: d, Config: config.Server{"log.cleaner.enable": "false"}}
}

func openUnattended(t testing.TB, d *memdisk.Disk) *logstore.Store {
	t.Helper()
	return mustOpen(t, "/logs", unattended(d))
}

// afterStarts starts a store several times, and interrupts each start at a random call. The last
// start ends with a power failure, the others with that or a killed process. It returns the
// resulting disk.
func afterStarts(t testing.TB, d *memdisk.Disk, rng *rand.Rand, starts int) *memdisk.Disk {
	t.Helper()
	const calls = 50 // about the number of calls of a start
	for i := range starts {
		stopAt(d, 1+rng.IntN(calls), rng.IntN(2) == 0)
		s, err := logstore.Open([]string{"/logs"}, unattended(d))
		if err != nil && !errors.Is(err, memdisk.ErrStopped) && !errors.Is(err, memdisk.ErrShort) {
			t.Fatalf("interrupted start: %v", err)
		}
		left := d.Kill()
		if i == starts-1 || rng.IntN(2) == 0 {
			left = d.Crash(rng)
		}
		if err == nil {
			_ = s.Close() // its disk isn't used any more
		}
		d = left
	}
	return d
}

// eachRecovery interrupts a pass over t-0 at each of its calls, and then up to two of the following
// starts. It calls verify with each resulting disk.
func eachRecovery(t *testing.T, make func(d *memdisk.Disk) *logstore.Store, verify func(name string, d *memdisk.Disk)) {
	t.Helper()
	const recoveries = 8 // so that each kind of stop comes before 0, 1 and 2 interrupted starts
	ended := false
	for stop := 1; !ended; stop++ {
		d := memdisk.New()
		s := make(d)
		stopAt(d, d.Ops()+stop, stop%2 == 0)
		_, err := teststore.Partition(t, s, "t-0").Compact(context.Background())
		ended = err == nil
		killed := d.Kill()
		first, step := fixture.Size(stop%4, 0), fixture.Size(4, 1)
		for round := first; round < recoveries; round += step {
			rng := rand.New(rand.NewPCG(uint64(stop), uint64(round)+fixture.Seed()))
			left, starts := killed.Kill(), min(round/2, 1+round%2)
			if round%3 == 1 {
				left = killed.Crash(rng)
			}
			verify(fmt.Sprintf("stopped at call %d, round %d with %d stopped starts", stop, round, starts), afterStarts(t, left, rng, starts))
		}
		_ = s.Close() // its disk isn't used any more
	}
}

// TestCrashInCleaning interrupts a pass at each of its calls, and the following starts. No key loses its newest value, and
// the next pass finishes the work. If the pass was replacing segments, the next start finishes that.
func TestCrashInCleaning(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	const records, keys = 60, 5
	want := map[string]string{}
	eachRecovery(t, func(d *memdisk.Disk) *logstore.Store {
		s := openUnattended(t, d)
		p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "1000", "compression.type", "none"))
		for i := range records {
			key, value := fmt.Sprint("k", i%keys), fmt.Sprint("v", i)
			teststore.Put(t, p, key, value)
			want[key] = value
		}
		teststore.Roll(t, p)
		// A failed pass could not remove this file. Since then, the log start offset has changed.
		left := p.Views.Log.Path(layout.SegmentFile(1, layout.SuffixLog) + layout.SuffixCleaned)
		if err := errors.Join(p.Sync(), layout.WriteFile(d, left, nil, true), d.SyncDir(p.Views.Log.Env.Dir)); err != nil {
			t.Fatal(err)
		}
		return s
	}, func(name string, d *memdisk.Disk) {
		s := openUnattended(t, d)
		p := teststore.Partition(t, s, "t-0")
		if got, n := latestOf(t, p); fmt.Sprint(got) != fmt.Sprint(want) || p.EndOffset() != records {
			t.Fatalf("%s: %d records up to %d, with %v, want %v", name, n, p.EndOffset(), got, want)
		}
		if _, err := p.Compact(t.Context()); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got, n := latestOf(t, p); n != keys || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("%s: after another pass there are %d records, with %v", name, n, got)
		}
		checkLeft(t, d, name)
		teststore.Close(t, s)
	})
}

// checkLeft checks that a store has no damage and no leftover files.
func checkLeft(t testing.TB, d *memdisk.Disk, name string) {
	t.Helper()
	_, err := check.Run(t.Context(), []string{"/logs"}, check.Options{Disk: d, Found: func(f check.Finding) {
		t.Errorf("%s: %+v", name, f)
	}})
	if err != nil {
		t.Errorf("%s: %v", name, err)
	}
	files, err := d.List("/logs/t-0")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if _, suffix, ok := layout.ParseSegmentFile(f.Name); ok && (strings.HasSuffix(suffix, layout.SuffixCleaned) || strings.HasSuffix(suffix, layout.SuffixSwap) || strings.HasSuffix(suffix, layout.SuffixDeleted)) {
			t.Errorf("%s: %s is left", name, f.Name)
		}
	}
}

// TestCrashAfterCleaning checks that if a cleaned log loses unsynced records in a power failure, no
// later ones remain.
func TestCrashAfterCleaning(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	for round := range 200 {
		d := memdisk.New()
		s := openStore(t, "/logs", logstore.Options{Disk: d, Config: config.Server{"log.cleaner.enable": "false"}})
		p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "500"))
		for i := range 50 {
			teststore.Put(t, p, "k", fmt.Sprint(i))
		}
		compact(t, p)
		from := p.EndOffset()
		for i := range 60 {
			teststore.Put(t, p, fmt.Sprint("tail", i), "v")
		}
		twin := d.Crash(rand.New(rand.NewPCG(uint64(round), fixture.Seed())))
		_ = s.Close() // as above
		s = openStore(t, "/logs", logstore.Options{Disk: twin, Config: config.Server{"log.cleaner.enable": "false"}})
		p = teststore.Partition(t, s, "t-0")
		for offset := from; offset < p.EndOffset(); offset++ {
			if _, err := p.Locate(offset); err != nil {
				t.Fatalf("round %d: the log ends at %d, but offset %d is missing: %v", round, p.EndOffset(), offset, err)
			}
		}
		if _, err := p.Locate(from - 1); err != nil {
			t.Fatalf("round %d: the last cleaned record: %v", round, err)
		}
		teststore.Close(t, s)
	}
}

// TestCleanedWithoutCheckpoints: after a crash, the gaps of a cleaned log don't count as lost
// records, even if the checkpoints are missing.
func TestCleanedWithoutCheckpoints(t *testing.T) {
	t.Parallel()
	for _, lost := range [][]string{{layout.CleanerFile}, {layout.RecoveryPointFile}, {layout.CleanerFile, layout.RecoveryPointFile}} {
		d := memdisk.New()
		s := openStore(t, "/logs", logstore.Options{Disk: d})
		p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "500"))
		for i := range 50 {
			teststore.Put(t, p, fmt.Sprint("k", i), "old")
			teststore.Put(t, p, "gap", "v")
		}
		for i := range 50 {
			if i%2 == 0 {
				teststore.Put(t, p, fmt.Sprint("k", i), "new")
			}
		}
		compact(t, p)
		teststore.Put(t, p, "last", "v")
		want, _ := latestOf(t, p)
		twin := d.Kill()
		for _, name := range lost {
			if err := twin.Remove("/logs/" + name); err != nil {
				t.Fatal(err)
			}
		}
		_ = s.Close() // its disk isn't used any more
		s = openStore(t, "/logs", logstore.Options{Disk: twin})
		if got, _ := latestOf(t, teststore.Partition(t, s, "t-0")); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("without %v there are %d keys, want %d", lost, len(got), len(want))
		}
	}
}

// TestLossBesideCleanedPartition: if a crash loses the end of a segment but not the next one, the log is
// cut off at the gap. It doesn't matter that another partition of the topic was cleaned.
func TestLossBesideCleanedPartition(t *testing.T) {
	t.Parallel()
	d := memdisk.New()
	s := openUnattended(t, d)
	if err := s.CreateTopic("t", 2, teststore.Compacted("segment.bytes", "200")); err != nil {
		t.Fatal(err)
	}
	for i := range 20 {
		teststore.Put(t, teststore.Partition(t, s, "t-1"), "key", fmt.Sprint(i))
	}
	if did := compact(t, teststore.Partition(t, s, "t-1")); did.KeptRecords == did.ReadRecords {
		t.Fatal("nothing was cleaned")
	}
	p := teststore.Partition(t, s, "t-0")
	for i := range 9 {
		teststore.Put(t, p, "key", fmt.Sprint(i))
	}
	seg := p.Views.Log.Segments()[1]
	w := seg.Walk(0)
	defer w.Close()
	if !w.Next() || w.Stop >= seg.Size() {
		t.Fatal("the segment has only one batch")
	}
	crashed := d.Kill()
	f, err := crashed.Edit(seg.Path(layout.SuffixLog))
	if err == nil {
		err = f.Truncate(w.Stop)
	}
	if err == nil { // the segment may have been synced in the background
		err = layout.IgnoreMissing(crashed.Remove(filepath.Join("/logs", layout.RecoveryPointFile)))
	}
	if err != nil {
		t.Fatal(err)
	}
	if end := teststore.Partition(t, openUnattended(t, crashed), "t-0").EndOffset(); end != w.Header.NextOffset() {
		t.Errorf("the log ends at offset %d, but %d was lost", end, w.Header.NextOffset())
	}
}

// TestCleanOverflowedSegment: a segment of an old broker can have offsets that need more than 31
// bits relative to its base offset. A pass splits it, completely or not at all, even if the pass
// and the following starts are interrupted.
func TestCleanOverflowedSegment(t *testing.T) {
	t.Parallel()
	const far = 1 << 31
	keyed := func(at int64, key, value string) []byte {
		raw := testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(1000, []byte(key), []byte(value), nil) })
		batch.SetBaseOffset(raw, at)
		batch.SetPartitionLeaderEpoch(raw, 0)
		return raw
	}
	first := slices.Concat(keyed(0, "near", "v"), keyed(5, "k", "old"), keyed(far, "k", "new"), keyed(far+1, "far", "v"))
	eachRecovery(t, func(d *memdisk.Disk) *logstore.Store {
		s := openUnattended(t, d)
		teststore.NewTopic(t, s, "t", teststore.Compacted())
		teststore.Close(t, s)
		for name, content := range map[string][]byte{
			layout.MarkerFile: []byte(`{"version":1}`), // so that the logs count as a broker's
			"t-0/" + layout.SegmentFile(0, layout.SuffixLog):     first,
			"t-0/" + layout.SegmentFile(far+2, layout.SuffixLog): keyed(far+2, "active", "v"),
		} {
			if err := errors.Join(layout.WriteFile(d, "/logs/"+name, content, true), d.SyncDir("/logs/t-0")); err != nil {
				t.Fatal(err)
			}
		}
		s = openUnattended(t, d)
		if err := s.AlterTopic("t", teststore.Compacted()); err != nil {
			t.Fatal(err)
		}
		return s
	}, func(name string, d *memdisk.Disk) {
		s := openUnattended(t, d)
		p := teststore.Partition(t, s, "t-0")
		if _, err := p.Compact(t.Context()); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := ""
		for _, s := range p.Views.Log.Segments() {
			got += fmt.Sprint(s.Base, " ")
		}
		if want := fmt.Sprint(0, " ", far, " ", far+2, " "); got != want || teststore.Text(t, p, format.TSV) != "near\tv\nk\tnew\nfar\tv\nactive\tv\n" {
			t.Fatalf("%s: segments %s, want %s, with %q", name, got, want, teststore.Text(t, p, format.TSV))
		}
		checkLeft(t, d, name)
		teststore.Close(t, s)
	})
}

// TestEpochsOfCleanedLog: if a pass has removed the first records, rebuilt leader epochs still
// begin at the log start offset. Otherwise a check would report a problem.
func TestEpochsOfCleanedLog(t *testing.T) {
	d := memdisk.New()
	s := openStore(t, "/logs", unattended(d))
	p := teststore.NewTopic(t, s, "t", teststore.Compacted())
	for range 20 {
		teststore.Put(t, p, "k", "v")
	}
	compact(t, p)
	teststore.Close(t, s)
	if err := d.Remove("/logs/t-0/" + layout.EpochFile); err != nil {
		t.Fatal(err)
	}
	s = openStore(t, "/logs", unattended(d))
	if epochs, err := teststore.Partition(t, s, "t-0").Views.Log.ReadEpochs(); err != nil || epochs[0].StartOffset != 0 {
		t.Errorf("the epochs are %v, %v", epochs, err)
	}
	checkLeft(t, d, "with rebuilt epochs")
}
