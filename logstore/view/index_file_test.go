package view

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/disk"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// TestCacheDir checks that the text indexes of a broker's log are saved in the cache directory, and used until the log
// changes.
func TestCacheDir(t *testing.T) {
	for _, isolation := range []txn.Isolation{txn.ReadUncommitted, txn.ReadCommitted} {
		t.Run(isolation.String(), func(t *testing.T) { checkCacheDir(t, isolation) })
	}
}

func checkCacheDir(t *testing.T, isolation txn.Isolation) {
	d := memdisk.New()
	first, firstText := testbatch.Log(t, 0, 1000, "a"), testbatch.Lines(0, 1000, "a")
	second, secondText := testbatch.Log(t, 1000, 1200, "b"), testbatch.Lines(1000, 1200, "b")
	writeFile(t, d, segmentPath(0), first)
	writeFile(t, d, segmentPath(1000), second)
	open := func() *testLog {
		s := newStore(d)
		s.opts.CacheDir, s.env.Isolation = "/cache", isolation
		return s.open(t, "t", false, nil)
	}
	for range 2 {
		l := open()
		if got := readAll(t, l.View(format.Values), 1000); got != firstText+secondText {
			t.Fatalf("the text has %d bytes, want %d", len(got), len(firstText+secondText))
		}
		l.close(t)
	}
	saved := filesBelow(t, d, "/cache", layout.SuffixText)
	if len(saved) != 2 {
		t.Fatalf("the cache has %v", saved)
	}
	if others := filesBelow(t, d, "/log", "text"); len(others) > 0 {
		t.Fatalf("the log directory has %v", others)
	}

	l := open()
	text := l.texts.get(l.Log.Segments()[0], l.Formatter(format.Values))
	if text.load(); text.index.Covered() != text.seg.Size() {
		t.Errorf("the saved index covers %d bytes of %d", text.index.Covered(), text.seg.Size())
	}
	l.close(t)

	other, otherText := testbatch.Log(t, 0, 1000, "other"), testbatch.Lines(0, 1000, "other")
	writeFile(t, d, segmentPath(0), other)
	l = open()
	if got := readAll(t, l.View(format.Values), 1000); got != otherText+secondText {
		t.Errorf("the index of another log is used")
	}
	l.close(t)
	for _, name := range saved {
		writeFile(t, d, name, []byte("damaged"))
	}
	l = open()
	if got := readAll(t, l.View(format.Values), 1000); got != otherText+secondText {
		t.Errorf("a damaged index is used")
	}
	l.close(t)
}

// checkExact checks that a view's announced size is exact, and the length of what can be read.
func checkExact(t *testing.T, v *View) {
	t.Helper()
	size, err := v.Announce(t.Context())
	if err != nil || !size.Exact {
		t.Fatalf("%+v is announced, %v", size, err)
	}
	r := v.Open()
	defer r.Close()
	if end, err := readUntil(r, 0, 1000); end != size.Bytes || err != nil {
		t.Errorf("the announced size is %d, but the text has %d bytes, %v", size.Bytes, end, err)
	}
}

// ownLog returns the content of a log with some batches, each of which has the same value.
func ownLog(t *testing.T, batches int, value string) []byte {
	t.Helper()
	d := memdisk.New()
	l := newStore(d).open(t, "t", true, nil)
	for range batches {
		l.append(t, value)
	}
	l.close(t)
	content, err := layout.ReadFile(d, segmentPath(0))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

// measureBroker opens a broker's log with this content, checks its text, and saves the text indexes. It returns
// how many bytes were measured.
func measureBroker(t *testing.T, d *memdisk.Disk, content []byte) int64 {
	t.Helper()
	writeFile(t, d, segmentPath(0), content)
	s := newStore(d)
	s.opts.CacheDir = "/cache"
	l := s.open(t, "t", false, nil)
	checkExact(t, l.View(format.JSONL))
	l.close(t)
	return s.opts.Measured.Load()
}

// TestIndexOfRecreatedLog creates a broker's log again, with more batches of the same size. The text index of
// the old log must not be used.
func TestIndexOfRecreatedLog(t *testing.T) {
	d := memdisk.New()
	for _, content := range [][]byte{ownLog(t, 1000, strings.Repeat("a", 100)), ownLog(t, 1500, strings.Repeat(`"`, 100))} {
		measureBroker(t, d, content)
	}
}

// TestIndexOfTruncatedLog truncates our own log and appends batches of the same size. The text index that was
// saved before must not be used.
func TestIndexOfTruncatedLog(t *testing.T) {
	d := memdisk.New()
	for _, value := range []string{"a", `"`} {
		l := newStore(d).open(t, "t", true, nil)
		if _, err := l.Log.TruncateTo(500); err != nil {
			t.Fatal(err)
		}
		for range 1000 {
			l.append(t, strings.Repeat(value, 100))
		}
		checkExact(t, l.View(format.JSONL))
		l.close(t)
	}
}

// TestIndexOfRenamedLog renames a partition. The text of records.jsonl has its name, but that of values
// doesn't.
func TestIndexOfRenamedLog(t *testing.T) {
	d := memdisk.New()
	l := newStore(d).open(t, "t", true, nil)
	l.append(t, "value")
	for f := range format.Count {
		checkExact(t, l.View(f))
	}
	l.close(t)
	if err := d.Rename("/log/t-0", "/log/archive-0"); err != nil {
		t.Fatal(err)
	}
	s := newStore(d)
	l = s.open(t, "archive", true, nil)
	checkExact(t, l.View(format.Values))
	if n := s.opts.Measured.Load(); n > 0 {
		t.Errorf("%d bytes were measured again for values", n)
	}
	checkExact(t, l.View(format.JSONL))
	l.close(t)
}

// TestIndexOfGrownLog checks that only new batches are measured after a broker's log has grown.
func TestIndexOfGrownLog(t *testing.T) {
	d := memdisk.New()
	content, measured := testbatch.Log(t, 0, 1000, "a"), int64(0)
	for range 2 {
		n := measureBroker(t, d, content)
		if n != int64(len(content))-measured {
			t.Errorf("%d bytes were measured of %d, and %d before", n, len(content), measured)
		}
		measured = int64(len(content))
		content = append(content, testbatch.Log(t, 1000, 1100, "b")...)
	}
}

// TestIndexIsSavedAgain checks that an index that couldn't be written is saved later. Meanwhile, a mount only logs a warning,
// but SaveTexts fails, and so does klogfs warm --sizes.
func TestIndexIsSavedAgain(t *testing.T) {
	d := memdisk.New()
	s := newStore(d)
	s.opts.CacheDir = "/cache"
	writeFile(t, d, segmentPath(0), testbatch.Log(t, 0, 1000, "a"))
	writeFile(t, d, segmentPath(1000), testbatch.Log(t, 1000, 1100, "a"))
	full := errors.New("disk full")
	d.Fail(func(op memdisk.Op) error {
		if strings.HasPrefix(op.Path, "/cache") {
			return full
		}
		return nil
	})
	l := s.open(t, "t", false, nil)
	checkExact(t, l.View(format.Values))
	if err := l.SaveTexts(); !errors.Is(err, full) {
		t.Errorf("the disk is full, but SaveTexts returns %v", err)
	}
	d.Fail(nil)
	l.close(t)
	if saved := filesBelow(t, d, "/cache", layout.SuffixText); len(saved) != 2 {
		t.Errorf("2 segments have the text indexes %v", saved)
	}
}

// TestCommittedIndexOfOwnLog checks that the text of committed records isn't measured again by the next start
// of our own store.
func TestCommittedIndexOfOwnLog(t *testing.T) {
	d := memdisk.New()
	open := func() (*testStore, *testLog) {
		s := newStore(d)
		s.opts.CacheDir, s.env.Isolation = "/cache", txn.ReadCommitted
		return s, s.open(t, "t", true, map[string]string{"segment.bytes": "200"})
	}
	_, l := open()
	for i, kind := range []batch.ControlType{batch.ControlCommit, batch.ControlAbort} {
		l.append(t, "before")
		for _, raw := range [][]byte{inTxn(t, 1, int32(i), "in it"), testbatch.Marker(t, 0, 1, kind)} {
			if _, err := l.producer.AppendBatch(raw); err != nil {
				t.Fatal(err)
			}
		}
	}
	const want = "before\nin it\nbefore\n"
	if got := readAll(t, l.View(format.Values), 1000); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	l.close(t)
	s, l := open()
	checkExact(t, l.View(format.Values))
	if got := readAll(t, l.View(format.Values), 1000); got != want {
		t.Errorf("got %q after a restart, want %q", got, want)
	}
	if n := s.opts.Measured.Load(); n > 0 {
		t.Errorf("%d bytes were measured again", n)
	}
	l.close(t)
}

// TestIndexUpToOpenTransaction checks that the text before an open transaction isn't measured again, even if
// that transaction was aborted meanwhile.
func TestIndexUpToOpenTransaction(t *testing.T) {
	d := memdisk.New()
	settled, text := testbatch.Log(t, 0, 1000, "a"), int64(len(testbatch.Lines(0, 1000, "a")))
	content := slices.Concat(settled, testbatch.Txn(t, 1000, 7, 5))
	for i, more := range [][]byte{nil, testbatch.Marker(t, 1005, 7, batch.ControlAbort)} {
		content = append(content, more...)
		writeFile(t, d, segmentPath(0), content)
		s := newStore(d)
		s.opts.CacheDir, s.env.Isolation = "/cache", txn.ReadCommitted
		l := s.open(t, "t", false, nil)
		if size, err := l.View(format.Values).SizeContext(t.Context()); size != text || err != nil {
			t.Errorf("the text has %d bytes, want %d, %v", size, text, err)
		}
		if n := s.opts.Measured.Load(); i > 0 && n > int64(len(content)-len(settled)) {
			t.Errorf("%d bytes were measured, but only %d are new", n, len(content)-len(settled))
		}
		l.close(t)
	}
}

// TestIndexAfterTruncatedMarker truncates the marker of a transaction whose records are in an older segment,
// and then aborts the transaction. The text index of that segment still has the records.
func TestIndexAfterTruncatedMarker(t *testing.T) {
	d := memdisk.New()
	before, after := testbatch.Lines(0, 10, "a"), testbatch.Lines(16, 20, "b")
	writeFile(t, d, segmentPath(0), slices.Concat(testbatch.Log(t, 0, 10, "a"), testbatch.Txn(t, 10, 7, 5)))
	for _, step := range []struct {
		newest []byte // the newest segment
		want   string
	}{
		{slices.Concat(testbatch.Marker(t, 15, 7, batch.ControlCommit), testbatch.Log(t, 16, 20, "b")), before + "v10\nv11\nv12\nv13\nv14\n" + after},
		{nil, before},
		{slices.Concat(testbatch.Marker(t, 15, 7, batch.ControlAbort), testbatch.Log(t, 16, 20, "b")), before + after},
	} {
		writeFile(t, d, segmentPath(15), step.newest)
		s := newStore(d)
		s.opts.CacheDir, s.env.Isolation = "/cache", txn.ReadCommitted
		l := s.open(t, "t", false, nil)
		checkExact(t, l.View(format.Values))
		if got := readAll(t, l.View(format.Values), 1000); got != step.want {
			t.Errorf("got %q, want %q", got, step.want)
		}
		l.close(t)
	}
}

// filesBelow returns the paths of all files in a directory, and in the directories in it, whose names
// have a suffix.
func filesBelow(t *testing.T, d disk.FS, dir, suffix string) []string {
	t.Helper()
	infos, err := d.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, info := range infos {
		switch path := dir + "/" + info.Name; {
		case info.Kind == disk.KindDir:
			found = append(found, filesBelow(t, d, path, suffix)...)
		case strings.HasSuffix(path, suffix):
			found = append(found, path)
		}
	}
	return found
}

// blockedDisk makes reads of logs wait while gate is set. Reads of fewer bytes than least don't wait.
type blockedDisk struct {
	*memdisk.Disk
	least   int
	gate    atomic.Pointer[chan struct{}]
	waiting chan struct{}
}

func (d *blockedDisk) Edit(name string) (disk.File, error) {
	f, err := d.Disk.Edit(name)
	if err != nil || !strings.HasSuffix(name, layout.SuffixLog) {
		return f, err
	}
	return blockedFile{f, d}, nil
}

type blockedFile struct {
	disk.File
	d *blockedDisk
}

func (f blockedFile) ReadAt(b []byte, off int64) (int, error) {
	if gate := f.d.gate.Load(); gate != nil && len(b) >= f.d.least {
		select {
		case f.d.waiting <- struct{}{}:
		default:
		}
		<-*gate
	}
	return f.File.ReadAt(b, off)
}

// TestAppendWhileMeasuring checks that appends don't wait for a reader that measures the text of the
// same segment. Afterwards, all text indexes are saved.
func TestAppendWhileMeasuring(t *testing.T) {
	d := &blockedDisk{Disk: memdisk.New(), waiting: make(chan struct{}, 1)}
	line := strings.Repeat("x", 99)
	settings := map[string]string{"segment.bytes": "20000"}
	l := newStore(d).open(t, "t", true, settings)
	for range 100 {
		l.append(t, line)
	}
	l.close(t)
	for _, name := range filesBelow(t, d, "/log", layout.SuffixText) { // as if the process had been killed
		if err := d.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	l = newStore(d).open(t, "t", true, settings)
	l.append(t, line)
	gate := make(chan struct{})
	d.gate.Store(&gate)
	measured := make(chan error, 1)
	go func() {
		_, err := l.View(format.Values).SizeContext(t.Context())
		measured <- err
	}()
	<-d.waiting
	finishes(t, "an append while a reader measures", func() {
		for range 300 {
			l.append(t, line)
		}
	})
	d.gate.Store(nil)
	close(gate)
	if err := <-measured; err != nil {
		t.Error(err)
	}
	const size = 401 * 100
	if n := len(readAll(t, l.View(format.Values), 1000)); n != size {
		t.Errorf("the text has %d bytes, want %d", n, size)
	}
	segments := len(l.Log.Segments())
	l.close(t)
	if saved := filesBelow(t, d, "/log", layout.SuffixText); len(saved) != segments || segments < 3 {
		t.Errorf("%d segments have %d text indexes", segments, len(saved))
	}
}
