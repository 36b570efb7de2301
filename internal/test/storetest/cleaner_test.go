package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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

// TestReadDuringCleaning reads a log while records are appended and the log is cleaned repeatedly.
// The reader gets each record at most once, in order, and the newest of each key. It gets no error.
func TestReadDuringCleaning(t *testing.T) {
	t.Parallel()
	s := openStore(t, t.TempDir(), logstore.Options{MaxOpenFiles: 2, Config: config.Server{"log.cleaner.enable": "false"}})
	p := teststore.NewTopic(t, s, "t", teststore.Compacted("index.interval.bytes", "100"))
	const records, keys = 3000, 7
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := range records {
			key := fmt.Append(nil, i%keys)
			if _, err := p.Append(format.ProducerRecord{Timestamp: -1, Key: key, Value: fmt.Appendf(nil, "%08d", i)}); err != nil {
				t.Error(err)
				return
			}
			if i%100 == 99 {
				if _, err := p.Compact(t.Context()); err != nil {
					t.Error(err)
					return
				}
			}
		}
	}()
	view := p.View(format.Values).Open()
	defer view.Close()
	pos, last, tail := int64(0), int64(-1), map[int64]bool{}
	for last < records-1 && !t.Failed() {
		b, err := view.Read(pos, 9*10)
		if err != nil {
			t.Fatalf("read at %d: %v", pos, err)
		}
		pos += int64(len(b.B))
		for line := range strings.Lines(string(b.B)) {
			var n int64
			if _, err := fmt.Sscanf(line, "%08d\n", &n); err != nil || n <= last {
				t.Fatalf("%q after %d: %v", line, last, err)
			}
			if last = n; n >= records-keys {
				tail[n] = true
			}
		}
		b.Release()
		if l, err := p.Latest(); err != nil && !errors.Is(err, layout.ErrNoRecord) {
			t.Fatal(err)
		} else if err == nil {
			if _, err := l.ReadRecord(); err != nil && !errors.Is(err, layout.ErrDeleted) { // the segment may have been replaced
				t.Fatal(err)
			}
		}
	}
	<-done
	if len(tail) != keys {
		t.Errorf("read only these of the newest records: %v", tail)
	}
}

// TestCleanAndDelete deletes the first records of a log while the log is cleaned. The remaining
// records are undamaged.
func TestCleanAndDelete(t *testing.T) {
	t.Parallel()
	const dir = "/logs"
	d := memdisk.New()
	s := openStore(t, dir, logstore.Options{Disk: d, Config: config.Server{"log.cleaner.enable": "false"}})
	p := teststore.NewTopic(t, s, "t", teststore.Compacted("cleanup.policy", "compact,delete", "segment.bytes", "600"))
	const records, keys = 2000, 20
	done := make(chan struct{})
	go func() {
		defer close(done)
		for p.EndOffset() < records && !t.Failed() {
			if _, err := p.DeleteRecords(p.EndOffset() / 2); err != nil {
				t.Error(err)
			}
		}
	}()
	for i := range records {
		teststore.Put(t, p, fmt.Sprint("k", i%keys), fmt.Sprint("v", i))
		if i%20 == 0 {
			if _, err := p.Compact(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	<-done
	if err := p.Uncleanable(); err != nil {
		t.Error(err)
	}
	if _, err := p.Compact(t.Context()); err != nil {
		t.Fatal(err)
	}
	latest, n := latestOf(t, p)
	for i := records - keys; i < records; i++ {
		if got := latest[fmt.Sprint("k", i%keys)]; got != fmt.Sprint("v", i) {
			t.Errorf("k%d is %q", i%keys, got)
		}
	}
	if n > 3*keys || p.LogStartOffset() < records/4 {
		t.Errorf("%d records are left, from %d on", n, p.LogStartOffset())
	}
	start := p.LogStartOffset()
	teststore.Close(t, s)
	if _, err := check.Run(t.Context(), []string{dir}, check.Options{Disk: d, Found: func(f check.Finding) { t.Errorf("%+v", f) }}); err != nil {
		t.Error(err)
	}
	p = teststore.Partition(t, openStore(t, dir, logstore.Options{Disk: d}), "t-0")
	if st := p.Status(); st.CorruptBatches != 0 || st.Offline != "" || st.LogStartOffset != start || st.LogEndOffset != records {
		t.Errorf("after a restart, the log that started at %d is %+v", start, st)
	}
}

// TestCleanLegacy: messages of formats 0 and 1 are converted to record batches, with the same
// offsets, as by a broker's cleaner.
func TestCleanLegacy(t *testing.T) {
	t.Parallel()
	logs, truth := fixture.Unpack(t, "logs"), fixture.Unpack(t, "truth")
	for _, name := range []string{"legacy-v0-none", "legacy-v0-gzip", "legacy-v1-lz4", "legacy-v1-snappy"} {
		old, err := os.ReadFile(filepath.Join(logs, name+"-0", layout.SegmentFile(0, layout.SuffixLog)))
		if err != nil {
			t.Fatal(err)
		}
		newest, next := map[string]fixture.Record{}, int64(0)
		for _, r := range fixture.Lines[fixture.Record](t, filepath.Join(truth, name+"-0.jsonl")) {
			if key := fixture.Bytes(t, r.Key); key != nil {
				newest[string(key)] = r
			}
			next = r.Offset + 1
		}
		b := teststore.NewBroker(t, old)
		b.Write(next, testbatch.Values(t, next, 1400000000000, "new"))
		s, err := logstore.Open([]string{b.Dir},
			logstore.Options{Disk: new(faultDisk), Adopt: true, Config: config.Server{"log.cleaner.enable": "false", "log.cleanup.policy": "compact"}})
		if err != nil {
			t.Fatal(err)
		}
		p := teststore.Partition(t, s, "p-0")
		did, err := p.Compact(t.Context())
		if err != nil || did.KeptRecords != int64(len(newest)) || did.ReadRecords < did.KeptRecords {
			t.Errorf("%s: %+v, want %d kept: %v", name, did, len(newest), err)
		}
		for key, r := range newest {
			l, err := p.Locate(r.Offset)
			if err != nil {
				t.Fatalf("%s: the newest of key %q: %v", name, key, err)
			}
			got, err := l.ReadRecord()
			if err != nil || string(got.Key) != key || !bytes.Equal(got.Value, fixture.Bytes(t, r.Value)) || got.Timestamp != r.Timestamp {
				t.Errorf("%s: offset %d is %+v, %v", name, r.Offset, got, err)
			}
		}
		w := p.Views.Log.Segments()[0].Walk(0)
		for w.Next() {
			if w.Err != nil || w.Header.Magic != batch.Magic {
				t.Errorf("%s: %+v, %v", name, w.Header, w.Err)
			}
		}
		w.Close()
		teststore.Close(t, s)
	}
}

// TestCleanLogIsNotRead checks that after a start, the cleaner finds out which logs are clean
// without reading them.
func TestCleanLogIsNotRead(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		dir, d := t.TempDir(), &countingDisk{}
		s := openStore(t, dir, logstore.Options{ByHand: true})
		p := teststore.NewTopic(t, s, "t", teststore.Compacted("segment.bytes", "20000"))
		for i := range 2000 {
			teststore.Put(t, p, fmt.Sprint("k", i), "v")
		}
		compact(t, p)
		teststore.Close(t, s)
		s = openStore(t, dir, logstore.Options{Disk: d, Config: config.Server{config.CleanerBackoff: "10"}})
		before := d.read.Load()
		time.Sleep(50 * time.Millisecond) // enough to look for dirty logs several times
		synctest.Wait()
		if s.Cleaner().Passes.Load() > 0 {
			t.Error("a clean log is cleaned")
		}
		if read := d.read.Load() - before; read > 0 {
			t.Errorf("looking for dirty logs has read %d bytes", read)
		}
	})
}

// TestCleanerCheckpointBeyondLog: if the cleaner's checkpoint is beyond the end of a log, the next
// start corrects it and logs that once. New records are cleaned.
func TestCleanerCheckpointBeyondLog(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		dir := t.TempDir()
		s := openStore(t, dir, logstore.Options{ByHand: true})
		teststore.Put(t, teststore.NewTopic(t, s, "t", teststore.Compacted()), "k", "0")
		teststore.Close(t, s)
		fixture.WriteFile(t, filepath.Join(dir, layout.CleanerFile), []byte("0\n1\nt 0 20\n"))
		var log fixture.Buffer
		s = openStore(t, dir, logstore.Options{Log: log.Logger(), Config: config.Server{config.CleanerBackoff: "1"}})
		fixture.Eventually(t, func() bool { return strings.Contains(log.String(), "checkpoint is beyond the log") })
		time.Sleep(20 * time.Millisecond) // enough to look for dirty logs several times
		synctest.Wait()
		log.CheckCounts(t, map[string]int{"checkpoint is beyond the log": 1})
		p := teststore.Partition(t, s, "t-0")
		for i := range 30 {
			teststore.Put(t, p, "k", fmt.Sprint(i))
		}
		compact(t, p)
		if got := teststore.Text(t, p, format.Values); got != "29\n" {
			t.Errorf("after a pass of the cleaner the log has %q", got)
		}
	})
}
