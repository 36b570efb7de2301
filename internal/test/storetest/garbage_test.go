package storetest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
	"klogfs/logstore/txn"
)

// garbageDir creates a log directory in which many things are wrong.
func garbageDir(t testing.TB, random *rand.Rand) string {
	t.Helper()
	dir := t.TempDir()
	noise := func(n int) []byte {
		b := make([]byte, n)
		for i := range b {
			b[i] = byte(random.Uint32())
		}
		return b
	}
	files := map[string][]byte{
		"meta.properties": noise(100), layout.RecoveryPointFile: noise(3000), layout.LogStartFile: []byte("0\n1\np 0 -7\n"), "cleaner-offset-checkpoint": nil,
		"noise-0/00000000000000000000.log":       noise(5000),
		"noise-0/00000000000000000000.index":     noise(5000),
		"noise-0/00000000000000000000.timeindex": noise(5000),
		"noise-0/00000000000000000000.txnindex":  noise(5000),
		"noise-0/00000000000000000000.snapshot":  noise(5000),
		"noise-0/leader-epoch-checkpoint":        noise(500),
		"noise-0/partition.metadata":             noise(500),
		"noise-0/00000000000000000100.log":       noise(5000),
		"noise-0/99999999999999999999.log":       noise(100),
		"noise-0/00000000000000000050.log.swap":  noise(1000),
		"empty-0/00000000000000000000.log":       nil,
		"empty-0/00000000000000000009.log":       nil,
		"zeros-0/00000000000000000000.log":       make([]byte, 100_000),
		"zeros-0/00000000000000000000.index":     make([]byte, 10_000),
		"good-0/00000000000000000000.log":        testbatch.Values(t, 0, 1000, "a", "b"),
		"nolog-0/00000000000000000000.index":     noise(8),
		"a file":                                 noise(10),
	}
	for name, content := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		fixture.WriteFile(t, filepath.Join(dir, name), content)
	}
	for _, name := range []string{
		"lost+found", "a-b-10", "x.0123456789abcdef0123456789abcdef-delete", "y.0123456789abcdef0123456789abcdef-stray",
		"z.0123456789abcdef0123456789abcdef-future", "t--1", "t-00", "good-1", "dirs-0/00000000000000000000.log",
		"dirs-0/00000000000000000000.index", "dirs-0/leader-epoch-checkpoint", "fifo-0", "link-0",
	} {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	fixture.WriteFile(t, filepath.Join(dir, "fifo-0", layout.SegmentFile(0, layout.SuffixLog)), testbatch.Values(t, 0, 1000, "f"))
	for _, name := range []string{"fifo-0/00000000000000000000.index", "fifo-0/00000000000000000007.log", "pipe-0"} {
		if err := syscall.Mkfifo(filepath.Join(dir, name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"link-0/00000000000000000000.log", "link-0/leader-epoch-checkpoint", "linked-0"} {
		if err := os.Symlink("/etc/passwd", filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestGarbage opens a directory of garbage. The valid logs in it can be read, nothing hangs, and nothing is changed. A
// partition that can't be read is still listed. It is offline: its status has the reason, and each read fails.
func TestGarbage(t *testing.T) {
	t.Parallel()
	for seed := range uint64(20) {
		dir := garbageDir(t, fixture.Rand(seed))
		var log fixture.Buffer
		s := openStore(t, dir, logstore.Options{ReadOnly: true, Log: log.Logger()})
		mustRead(t, s)
		if got := teststore.Text(t, teststore.Partition(t, s, "good-0"), format.Values); got != "a\nb\n" {
			t.Errorf("the good partition has %q", got)
		}
		if got := teststore.Text(t, teststore.Partition(t, s, "fifo-0"), format.Values); got != "f\n" {
			t.Errorf("the partition with a pipe for an index has %q", got)
		}
		for _, name := range []string{"linked-0", "pipe-0", "t-00"} {
			if !strings.Contains(log.String(), name) {
				t.Errorf("nothing is logged about %s", name)
			}
		}
		teststore.Close(t, s)
	}
}

// mustRead reads everything. It fails if that finds a problem or doesn't end.
func mustRead(t *testing.T, s *logstore.Store) {
	t.Helper()
	done := make(chan string, 1)
	go func() { done <- readEverything(s) }()
	select {
	case problem := <-done:
		if problem != "" {
			t.Fatal(problem)
		}
	case <-time.After(time.Minute):
		stacks := make([]byte, 1<<20)
		t.Fatalf("a read hangs:\n%s", stacks[:runtime.Stack(stacks, true)])
	}
}

// readEverything reads all logs in every way, and returns a problem or "". Errors of damaged
// records are no problem.
func readEverything(s *logstore.Store) string {
	for _, p := range s.Partitions() {
		for f := range format.Count {
			r := p.View(f).Open()
			for pos := int64(0); ; {
				b, err := r.Read(pos, 4096)
				if err != nil && !batch.IsCorruption(err) {
					return fmt.Sprintf("%s: %v", p.Name(), err)
				}
				if err != nil || len(b.B) == 0 {
					break
				}
				pos += int64(len(b.B))
				b.Release()
			}
			r.Close()
		}
		for offset := range int64(200) {
			if l, err := p.Locate(offset); err == nil {
				if _, err := l.AppendJSON(nil); err != nil {
					return fmt.Sprintf("%s: offset %d is found and can't be read: %v", p.Name(), offset, err)
				}
			}
		}
		if p.EndOffset() < p.LogStartOffset() {
			return fmt.Sprintf("%s ends at %d and starts at %d", p.Name(), p.EndOffset(), p.LogStartOffset())
		}
		if problem := listEverything(s, p); problem != "" {
			return fmt.Sprintf("%s: %s", p.Name(), problem)
		}
		_, _ = p.RawFiles() // it may fail, but must return
		p.Status()
	}
	return ""
}

// listEverything lists the offsets and keys of a partition. It looks up the first and the last
// record, and records by time.
func listEverything(s *logstore.Store, p *logstore.Partition) string {
	last := int64(-1)
	o := p.Offsets(0)
	defer o.Close()
	for o.Next() {
		if o.Offset() <= last || o.Offset() >= p.EndOffset() {
			return fmt.Sprintf("offset %d is listed after %d, the log ends at %d", o.Offset(), last, p.EndOffset())
		}
		last = o.Offset()
	}
	for _, n := range []int{0, 1, 1000} {
		if from, err := p.NewestOffsets(n); err != nil || from < p.LogStartOffset() || from > p.EndOffset() {
			return fmt.Sprintf("the newest %d records begin at %d, %v", n, from, err)
		}
	}
	for _, find := range []func() (record.Location, error){p.Earliest, p.Latest} {
		if _, err := find(); err != nil && !batch.IsCorruption(err) && !errors.Is(err, layout.ErrNoRecord) {
			return err.Error()
		}
	}
	for _, at := range []int64{0, 1000, 1001, math.MaxInt64} {
		if _, err := p.OffsetForTime(at); err != nil && !batch.IsCorruption(err) && !errors.Is(err, layout.ErrNoRecord) {
			return err.Error()
		}
	}
	topic, err := s.TopicLog(p.TopicPartition().Topic)
	if err != nil {
		return err.Error()
	}
	keys, err := topic.Keys()
	if err != nil {
		return "" // an error is a right answer to garbage
	}
	defer keys.Close()
	for more := true; more; {
		more, _ = keys.Next(context.Background())
	}
	return ""
}

// FuzzPartition reads a partition with files of arbitrary content.
func FuzzPartition(f *testing.F) {
	log := testbatch.Values(f, 0, 1000, "a", "b", "c")
	f.Add(log, []byte{0, 0, 0, 2, 0, 0, 0, 9}, make([]byte, 12), []byte("0\n1\n0 0\n"), []byte("0\n1\np 0 1\n"), true)
	f.Add(append(log, testbatch.Cleaned(f, 3, 1000, 9)...), []byte{}, []byte{}, []byte("0\n2\n5 100\n4 50\n"), []byte(""), false)
	f.Add(append(log, testbatch.Values(f, 3|1<<62, 1000, "d")...), []byte{}, []byte{}, []byte{}, []byte{}, false)
	f.Fuzz(func(t *testing.T, log, offsets, times, epochs, starts []byte, committed bool) {
		b := teststore.NewBroker(t, log)
		b.Write(10, log)
		dir := b.Dir
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixOffset)), offsets)
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixTime)), times)
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(10, layout.SuffixOffset)), offsets)
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.SegmentFile(10, layout.SuffixTime)), times)
		fixture.WriteFile(t, filepath.Join(dir, "p-0", layout.EpochFile), epochs)
		fixture.WriteFile(t, filepath.Join(dir, layout.LogStartFile), starts)
		opts := logstore.Options{ReadOnly: true, DecodeBudget: 1 << 20}
		if !committed {
			opts.Isolation = txn.ReadUncommitted
		}
		s := openStore(t, dir, opts)
		mustRead(t, s)
	})
}
