package storetest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// TestMissingSegment removes a segment, or truncates its file. Readers get an error for the missing
// offsets, not the next record.
func TestMissingSegment(t *testing.T) {
	t.Parallel()
	for name, lose := range map[string]func(t *testing.T, log string){
		"removed": func(t *testing.T, log string) {
			for _, suffix := range []string{layout.SuffixLog, layout.SuffixOffset, layout.SuffixTime} {
				if err := os.Remove(strings.TrimSuffix(log, layout.SuffixLog) + suffix); err != nil {
					t.Fatal(err)
				}
			}
		},
		"empty": func(t *testing.T, log string) {
			if err := os.Truncate(log, 0); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir, logstore.Options{Config: config.Server{"log.segment.bytes": "1000"}})
			p := teststore.NewTopic(t, s, "p", nil)
			const lines = 100
			for i := range lines {
				teststore.Produce(t, p, fmt.Sprintf("line %03d", i))
			}
			segs := p.Views.Log.Segments()
			from, to := segs[2].Base, segs[3].Base
			log := segs[2].Path(layout.SuffixLog)
			teststore.Close(t, s)
			lose(t, log)

			s = openStore(t, dir, logstore.Options{})
			p = teststore.Partition(t, s, "p-0")
			for offset := range int64(lines) {
				_, err := p.Locate(offset)
				if missing := offset >= from && offset < to; batch.IsCorruption(err) != missing || !missing && err != nil {
					t.Errorf("offset %d: %v", offset, err)
				}
			}
			for _, tc := range []struct {
				only view.Selection
				want int64 // lines before the error
				fail bool
			}{
				{view.Everything(), from, true},
				{fromTo(from-2, from), 2, false},
				{fromTo(from-2, from+1), 2, true},
				{fromTo(to-1, lines), 0, true},
				{fromTo(to, lines), lines - to, false},
			} {
				r := p.Select(format.Values, tc.only).Open()
				length, err := readUntil(r, 0, 100)
				r.Close()
				if length != tc.want*int64(len("line 000\n")) || batch.IsCorruption(err) != tc.fail {
					t.Errorf("%+v: %d bytes, %v", tc.only, length, err)
				}
			}
			if n := p.Status().CorruptBatches; n != 1 {
				t.Errorf("the status has %d damaged batches", n)
			}

			// If a broker's cleaner has cleaned these offsets, it may have left the gap.
			cleaned := fixture.Copy(t, dir)
			fixture.WriteFile(t, filepath.Join(cleaned, layout.CleanerFile), []byte("0\n1\np 0 90\n"))
			other := openStore(t, cleaned, logstore.Options{})
			if n := int64(strings.Count(teststore.Text(t, teststore.Partition(t, other, "p-0"), format.Values), "\n")); n != lines-(to-from) {
				t.Errorf("%d lines of a log that was cleaned", n)
			}

			if _, err := p.DiscardCorrupt(); err != nil {
				t.Fatal(err)
			}
			teststore.Close(t, s)
			s = openStore(t, dir, logstore.Options{})
			if n := int64(strings.Count(teststore.Text(t, teststore.Partition(t, s, "p-0"), format.Values), "\n")); n != lines-(to-from) {
				t.Errorf("%d lines after the damage was discarded", n)
			}
			if found := damageIn(t, filepath.Clean(dir)); len(found) > 0 {
				t.Errorf("check finds %+v", found)
			}
		})
	}
}

func fromTo(from, to int64) view.Selection {
	only := view.Everything()
	only.From, only.To = from, to
	return only
}

// TestDamageAtSegmentEnds checks that a damaged batch at the end of a segment is counted once.
// Readers that start at the end of the log must not get its error.
func TestDamageAtSegmentEnds(t *testing.T) {
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{Config: config.Server{"log.segment.bytes": "1000"}})
	p := teststore.NewTopic(t, s, "p", nil)
	for i := range 100 {
		teststore.Produce(t, p, fmt.Sprintf("line %03d", i))
	}
	segs := p.Views.Log.Segments()
	sealed, active := segs[2], segs[len(segs)-1]
	w, last := active.Walk(0), int64(0)
	for w.Next() {
		last = w.Pos
	}
	w.Close()
	teststore.Close(t, s)
	fixture.EditFile(t, sealed.Path(layout.SuffixLog), fixture.Flip(int(sealed.Size())-3))
	const baseOffset = 3 // a byte of it
	fixture.EditFile(t, active.Path(layout.SuffixLog), fixture.Flip(int(last)+baseOffset))

	s = openStore(t, dir, logstore.Options{})
	p = teststore.Partition(t, s, "p-0")
	r := p.Select(format.Values, fromTo(0, active.Base)).Open()
	if _, err := readUntil(r, 0, 100); !batch.IsCorruption(err) {
		t.Errorf("read %v", err)
	}
	r.Close()
	if n := p.Status().CorruptBatches; n > 2 {
		t.Errorf("%d damaged batches", n)
	}
	r = p.Select(format.Values, view.From(p.EndOffset())).Open()
	if n, err := readUntil(r, 0, 100); n != 0 || err != nil {
		t.Errorf("after the end there are %d bytes, %v", n, err)
	}
	r.Close()
}

// TestLostRecords checks that a log that ends before its recovery point reports lost records.
//
// The log opens, and "lost" in its status has the missing offsets as "from" and "to". In a broker's directory, these offsets
// and the end of a view give ErrLost, which is EIO in a mount. A store logs an error, and appends new records at the log's
// end.
func TestLostRecords(t *testing.T) {
	b := teststore.NewBroker(t, testbatch.Log(t, 0, 10, "a"))
	fixture.WriteFile(t, filepath.Join(b.Dir, layout.RecoveryPointFile), []byte("0\n1\np 0 25\n"))
	s := openStore(t, b.Dir, logstore.Options{ReadOnly: true})
	st := teststore.Partition(t, s, "p-0").Status()
	if st.RecoveryPoint != 25 || st.Lost == nil || *st.Lost != (layout.OffsetRange{From: 10, To: 25}) {
		t.Errorf("status of a broker's log: %+v", st)
	}
	p := teststore.Partition(t, s, "p-0")
	if _, err := p.Locate(10); !errors.Is(err, partition.ErrLost) {
		t.Errorf("the first offset that is lost: %v", err)
	}
	if _, err := p.Locate(25); !errors.Is(err, layout.ErrNoRecord) {
		t.Errorf("an offset that was never used: %v", err)
	}
	r := p.View(format.Values).Open()
	size, err := r.SizeContext(t.Context())
	if pos, rerr := readUntil(r, 0, 1<<20); err != nil || pos != size || !errors.Is(rerr, partition.ErrLost) {
		t.Errorf("a view ends at %d of %d: %v, %v", pos, size, err, rerr)
	}
	r.Close()

	dir := t.TempDir()
	own := openStore(t, dir, logstore.Options{})
	teststore.Produce(t, teststore.NewTopic(t, own, "t", nil), "a", "b", "c")
	teststore.Close(t, own)
	if err := os.Truncate(filepath.Join(dir, "t-0", layout.SegmentFile(0, layout.SuffixLog)), 0); err != nil {
		t.Fatal(err)
	}
	log := &fixture.Buffer{}
	own = mustOpen(t, dir, logstore.Options{Log: log.Logger()})
	defer teststore.Close(t, own)
	st = teststore.Partition(t, own, "t-0").Status()
	if st.RecoveryPoint != 0 || st.Lost == nil || *st.Lost != (layout.OffsetRange{From: 0, To: 3}) || !strings.Contains(log.String(), "records are lost") {
		t.Errorf("status of a writable log: %+v\n%s", st, log.String())
	}
}

// TestStartWithoutRecords removes a partition's directory after a clean shutdown, or replaces it by
// an older copy. The lost records are reported, and groups that had read them must not skip the
// next ones.
func TestStartWithoutRecords(t *testing.T) {
	for name, left := range map[string]int64{"no directory": 0, "older copy": 2} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openStore(t, dir, logstore.Options{Config: teststore.FewOffsets})
			teststore.Produce(t, teststore.NewTopic(t, s, "p", nil), "0", "1")
			teststore.Close(t, s)
			older := fixture.Copy(t, dir)
			s = openStore(t, dir, logstore.Options{Config: teststore.FewOffsets})
			teststore.Produce(t, teststore.Partition(t, s, "p-0"), "2", "3")
			teststore.Commit(t, s, "g", "p-0", 4)
			teststore.Close(t, s)

			log := filepath.Join(dir, "p-0")
			if err := os.RemoveAll(log); err != nil {
				t.Fatal(err)
			}
			if left > 0 {
				if err := os.CopyFS(log, os.DirFS(filepath.Join(older, "p-0"))); err != nil {
					t.Fatal(err)
				}
			}
			if len(damageIn(t, dir)) == 0 {
				t.Error("check finds no damage")
			}
			s = openStore(t, dir, logstore.Options{Config: teststore.FewOffsets})
			if lost := teststore.Partition(t, s, "p-0").Lost(); lost == nil || *lost != (layout.OffsetRange{From: left, To: 4}) {
				t.Errorf("lost are %v", lost)
			}
			if err := s.AwaitGroups(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got, want := teststore.Committed(t, s), fmt.Sprint("g p-0 ", left); got != want {
				t.Errorf("committed %s, want %s", got, want)
			}
		})
	}
}

// TestLostFilesKeepOffsets checks that a log whose files were all removed continues at its log
// start offset.
func TestLostFilesKeepOffsets(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := openStore(t, dir, logstore.Options{})
	p := teststore.NewTopic(t, s, "t", nil)
	teststore.Produce(t, p, "a", "b", "c")
	if _, err := p.DeleteRecords(2); err != nil {
		t.Fatal(err)
	}
	teststore.Close(t, s)
	if err := os.RemoveAll(filepath.Join(dir, "t-0")); err != nil {
		t.Fatal(err)
	}
	fixture.MkdirAll(t, filepath.Join(dir, "t-0"))
	p = teststore.Partition(t, openStore(t, dir, logstore.Options{}), "t-0")
	teststore.Produce(t, p, "d")
	if got := teststore.Value(t, p, 2); got != "d" || p.LogStartOffset() != 2 {
		t.Errorf("%q, the log starts at %d", got, p.LogStartOffset())
	}
}
