package partition

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/layout"
)

// TestTornTailAtEveryByte truncates a log within its last batch. The log must end before that
// batch, even if the shutdown marker and the checkpoints are wrong.
//
// After a clean stop, a start checks only the end of the last segment, from its last index entry on. A file that ends early,
// as in an older copy, is not damaged: new records follow at its end. Unless the bytes that are cut off are zeros, klogfs
// keeps them as <segment>.log.cut-<position>. It keeps later segments as <segment>.log.unreachable.
func TestTornTailAtEveryByte(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, options{})
	p := s.log(t, "t-0")
	put(t, p, "first", "second")
	whole := p.active().Size()
	put(t, p, "third, the torn one")
	closeStore(t, s)
	log := filepath.Join(dir, "t-0", layout.SegmentFile(0, layout.SuffixLog))
	full, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	for cut := whole; cut < int64(len(full)); cut++ {
		fixture.WriteFile(t, log, full[:cut])
		fixture.WriteFile(t, filepath.Join(dir, layout.CleanShutdownFile), []byte(`{"version":0,"brokerEpoch":-1}`))
		fixture.WriteFile(t, filepath.Join(dir, layout.RecoveryPointFile), []byte("0\n1\nt 0 1003\n"))
		s := openStore(t, dir, options{})
		p := s.log(t, "t-0")
		if got := text(t, p); got != "first\nsecond\n" || p.EndOffset() != 2 {
			t.Fatalf("cut at %d: %q, end %d", cut, got, p.EndOffset())
		}
		for _, c := range p.Cuts() {
			if !c.Durable {
				t.Fatalf("cut at %d, below the recovery point: %+v", cut, c)
			}
		}
		put(t, p, "next")
		if got := value(t, p, 2); got != "next" {
			t.Fatalf("cut at %d: offset 2 is %q", cut, got)
		}
		kept, err := os.ReadFile(fmt.Sprintf("%s.cut-%d", log, whole))
		if !batch.AllZeros(full[whole:cut]) && (err != nil || string(kept) != string(full[whole:cut])) {
			t.Fatalf("cut at %d: kept %d bytes, %v", cut, len(kept), err)
		}
		closeStore(t, s)
		_ = os.Remove(fmt.Sprintf("%s.cut-%d", log, whole)) // it exists unless only zeros were cut
	}
}

// TestCutCopy opens copies of a log that lack its end. Their indexes have entries for batches that are
// missing or incomplete. All complete batches must be there, in a store and in a broker's directory.
func TestCutCopy(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, options{topic: map[string]string{"index.interval.bytes": "0"}})
	p := s.log(t, "t-0")
	var ends []int64
	for i := range 5 {
		put(t, p, fmt.Sprint("a", i))
		ends = append(ends, p.Segments()[0].Size())
	}
	closeStore(t, s)
	for _, own := range []bool{true, false} {
		for size := ends[4]; size >= 0; size -= 13 {
			whole := int64(0) // complete batches
			for whole < 5 && ends[whole] <= size {
				whole++
			}
			copied := fixture.Copy(t, dir)
			if err := os.Truncate(filepath.Join(copied, "t-0", layout.SegmentFile(0, layout.SuffixLog)), size); err != nil {
				t.Fatal(err)
			}
			if !own {
				fixture.WriteFile(t, filepath.Join(copied, layout.MetaPropertiesFile), nil)
			}
			s := openStore(t, copied, options{})
			if got, want := text(t, s.log(t, "t-0")), testbatch.Lines(0, whole, "a"); got != want {
				t.Fatalf("own: %t, %d bytes: %q, want %q", own, size, got, want)
			}
			closeStore(t, s)
		}
	}
}

// TestZeroTail checks that zeros at the end of a log are ignored, and other bytes are a torn tail.
func TestZeroTail(t *testing.T) {
	for _, tc := range []struct {
		name   string
		at     int // a byte that is not zero, −1 for none
		logged bool
	}{
		{"zeros", -1, false},
		{"a byte 1 KiB in", 1024, true},
		{"the last byte", 64<<10 - 1, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir, options{})
			put(t, s.log(t, "t-0"), "a", "b")
			closeStore(t, s)
			tail := make([]byte, 64<<10)
			if tc.at >= 0 {
				tail[tc.at] = 1
			}
			f, err := os.OpenFile(filepath.Join(dir, "t-0", layout.SegmentFile(0, layout.SuffixLog)), os.O_APPEND|os.O_WRONLY, 0)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.Write(tail); err != nil {
				t.Fatal(err)
			}
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
			s = openStore(t, dir, options{})
			p := s.log(t, "t-0")
			put(t, p, "c")
			if got := text(t, p); got != "a\nb\nc\n" {
				t.Errorf("%q", got)
			}
			if got := strings.Contains(s.output.String(), "incomplete end of the log"); got != tc.logged {
				t.Errorf("logged an incomplete end: %v\n%s", got, s.output.String())
			}
		})
	}
}

// TestRecoveredIndexes checks that indexes that are rebuilt after a crash are equal to those that
// appends have written.
func TestRecoveredIndexes(t *testing.T) {
	dir := t.TempDir()
	opts := options{topic: map[string]string{"segment.bytes": "10000", "index.interval.bytes": "100"}}
	s := openStore(t, dir, opts)
	p := s.log(t, "t-0")
	for i := range 400 {
		put(t, p, fmt.Sprintf("line %d", i))
	}
	closeStore(t, s)
	read := func() map[string]string {
		files := map[string]string{}
		names, _ := filepath.Glob(filepath.Join(dir, "t-0", "*index"))
		for _, name := range names {
			b, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			files[filepath.Base(name)] = string(b)
		}
		return files
	}
	want := read()
	if len(want) < 4 {
		t.Fatalf("%d index files", len(want))
	}
	for name := range want {
		fixture.WriteFile(t, filepath.Join(dir, "t-0", name), []byte("rotten"))
	}
	for _, name := range []string{layout.CleanShutdownFile, layout.RecoveryPointFile} {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	s = openStore(t, dir, opts)
	if got := s.log(t, "t-0").EndOffset(); got != 400 {
		t.Fatalf("end offset %d", got)
	}
	closeStore(t, s)
	if cuts, _ := filepath.Glob(filepath.Join(dir, "t-0", "*.cut-*")); len(cuts) > 0 {
		t.Errorf("cut off: %v", cuts)
	}
	for name, b := range read() {
		if b != want[name] {
			t.Errorf("%s differs: %d bytes, want %d", name, len(b), len(want[name]))
		}
	}
}

// TestDamageBelowTheRecoveryPoint damages different parts of a durable batch. Its offsets must
// return an error, and the records after it must stay.
func TestDamageBelowTheRecoveryPoint(t *testing.T) {
	const baseOffset, crc, lastDelta, body = 6, 20, 26, 65
	for _, at := range []int{baseOffset, crc, lastDelta, body} {
		for _, clean := range []bool{true, false} {
			t.Run(fmt.Sprintf("byte=%d,clean=%v", at, clean), func(t *testing.T) { damageBelow(t, at, clean) })
		}
	}
}

func damageBelow(t *testing.T, at int, clean bool) {
	dir := t.TempDir()
	s := openStore(t, dir, options{})
	p := s.log(t, "t-0")
	first := 0 // the position of offset 50
	for i := range 100 {
		if i == 50 {
			first = int(p.Bytes())
		}
		put(t, p, fmt.Sprint("record ", i))
	}
	closeStore(t, s)
	log := filepath.Join(dir, "t-0", layout.SegmentFile(0, layout.SuffixLog))
	b, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	b[first+at] ^= 1
	fixture.WriteFile(t, log, b)
	if !clean {
		if err := os.Remove(filepath.Join(dir, layout.CleanShutdownFile)); err != nil {
			t.Fatal(err)
		}
	}
	s = openStore(t, dir, options{})
	p = s.log(t, "t-0")
	for i := range int64(100) {
		loc, err := p.Locate(i)
		if i == 50 && !batch.IsCorruption(err) || i != 50 && (err != nil || loc.Offset != i) {
			t.Errorf("offset %d: %v", i, err)
		}
	}
	if p.EndOffset() != 100 {
		t.Errorf("the end is %d", p.EndOffset())
	}
	if info, err := os.Stat(log); err != nil || info.Size() != int64(len(b)) {
		t.Errorf("the log has changed: %v, %v", info, err)
	}
	put(t, p, "next")
	if got := value(t, p, 100); got != "next" {
		t.Errorf("offset 100 is %q", got)
	}
}

// TestStartWithOldRecoveryPoint checks that no records are lost if the recovery point is missing or
// older than the log, as after restoring a backup.
func TestStartWithOldRecoveryPoint(t *testing.T) {
	for name, old := range map[string]string{"none": "", "older": "0\n1\np 0 100\n", "of another directory": "0\n1\np 0 0\n"} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir, options{topic: map[string]string{"index.interval.bytes": "100", "segment.bytes": "20000"}})
			p := s.log(t, "p-0")
			var want strings.Builder
			for range 100 {
				lines := strings.Repeat("a line\n", 20)
				want.WriteString(lines)
				put(t, p, strings.Split(strings.TrimSpace(lines), "\n")...)
			}
			closeStore(t, s)
			point := filepath.Join(dir, layout.RecoveryPointFile)
			for range 3 {
				if err := os.Remove(point); err != nil && !errors.Is(err, fs.ErrNotExist) {
					t.Fatal(err)
				}
				if old != "" {
					fixture.WriteFile(t, point, []byte(old))
				}
				s := openStore(t, dir, options{})
				if got := text(t, s.log(t, "p-0")); got != want.String() {
					t.Fatalf("%d of %d bytes are left", len(got), want.Len())
				}
				closeStore(t, s)
			}
		})
	}
}

// TestStaleRecord simulates two power failures. The first one removes the end of a log, but the
// bytes stay in the last block of the disk. The second one occurs when the file has its new length,
// but not its new bytes. So the old record is complete again, at the position of a newer one. It
// must not come back.
func TestStaleRecord(t *testing.T) {
	d := memdisk.New()
	const log = "/log/t-0/00000000000000000000.log"
	s := openStore(t, "/log", options{disk: d})
	p := s.log(t, "t-0")
	put(t, p, "kept")
	if err := p.Sync(); err != nil {
		t.Fatal(err)
	}
	first := d.Kill()
	put(t, p, "lost")
	stale, err := layout.ReadFile(d, log)
	if err != nil {
		t.Fatal(err)
	}

	p = openStore(t, "/log", options{disk: first}).log(t, "t-0")
	written := false
	first.Fail(func(op memdisk.Op) error {
		if written {
			return memdisk.ErrStopped
		}
		written = strings.HasSuffix(op.Path, ".log")
		return nil
	})
	_ = tryPut(t, p, testNow, "next") // the machine may stop before it returns

	second := first.Kill()
	f, err := second.Edit(log)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(stale, 0); err != nil {
		t.Fatal(err)
	}
	if got := text(t, openStore(t, "/log", options{disk: second}).log(t, "t-0")); got != "kept\n" {
		t.Errorf("after the second power failure: %q", got)
	}
}

// TestIndexesAreRestored checks that a start rebuilds indexes that are missing or truncated, and
// the first use those with wrong content. They must be equal to those that appends have written.
func TestIndexesAreRestored(t *testing.T) {
	dir := t.TempDir()
	opts := options{topic: map[string]string{"segment.bytes": "20000", "index.interval.bytes": "100"}}
	s := openStore(t, dir, opts)
	p := s.log(t, "t-0")
	for i := range 900 {
		put(t, p, fmt.Sprintf("%0100d", i))
	}
	closeStore(t, s)
	names, err := filepath.Glob(filepath.Join(dir, "t-0", "*index"))
	if err != nil || len(names) < 8 {
		t.Fatal(names, err)
	}
	want := map[string][]byte{}
	for i, name := range names[:8] {
		if want[name], err = os.ReadFile(name); err != nil {
			t.Fatal(err)
		}
		switch i / 2 {
		case 0:
			err = os.Remove(name)
		case 1:
			err = os.Truncate(name, int64(len(want[name])-1))
		case 2:
			err = os.WriteFile(name, bytes.Repeat([]byte{7}, len(want[name])), 0o600)
		case 3:
			err = os.Truncate(name, 0)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	s = openStore(t, dir, opts)
	p = s.log(t, "t-0")
	same := func(names []string) {
		t.Helper()
		for _, name := range names {
			if got, err := os.ReadFile(name); !bytes.Equal(got, want[name]) || err != nil {
				t.Errorf("%s has %d bytes that are not the %d it had, %v", name, len(got), len(want[name]), err)
			}
		}
	}
	same(names[:4])
	same(names[6:8])
	for i := range int64(900) {
		if got := value(t, p, i); got != fmt.Sprintf("%0100d", i) {
			t.Fatalf("offset %d is %q", i, got)
		}
	}
	same(names[:8])
}

// TestLossAfterInterruptedCleaning simulates a crash after the cleaner has written its checkpoint
// for the first time, but before it has removed any record. Then offsets that are missing above the
// recovery point were lost, and the log must end there.
func TestLossAfterInterruptedCleaning(t *testing.T) {
	d := memdisk.New()
	p := openStore(t, "/log", options{disk: d, topic: map[string]string{"segment.bytes": "200"}}).log(t, "t-0")
	for i := range 9 {
		put(t, p, fmt.Sprint("record", i))
	}
	p.RecordCleaned(0)
	if err := p.Dir.WriteCleaned(); err != nil {
		t.Fatal(err)
	}
	s := p.Segments()[1]
	w := s.Walk(0)
	defer w.Close()
	if !w.Next() || w.Stop >= s.Size() {
		t.Fatal("the segment has only one batch")
	}
	lost := w.Header.NextOffset()
	crashed := d.Kill()
	f, err := crashed.Edit(s.Path(layout.SuffixLog))
	if err == nil {
		err = f.Truncate(w.Stop)
	}
	if err != nil {
		t.Fatal(err)
	}
	if end := openStore(t, "/log", options{disk: crashed}).log(t, "t-0").EndOffset(); end != lost {
		t.Errorf("the log ends at offset %d, but %d was lost", end, lost)
	}
}
