package mirror

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// TestUploadRebuildsIndexes: no aborted record becomes visible in the bucket because the directory has lost a file.
func TestUploadRebuildsIndexes(t *testing.T) {
	remove := func(t *testing.T, name string) {
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	edit := func(change func([]byte) []byte) func(*testing.T, string) {
		return func(t *testing.T, name string) { fixture.EditFile(t, name, change) }
	}
	tests := map[string]struct {
		suffix string
		change func(*testing.T, string)
	}{
		"lost transaction index":  {layout.SuffixTxn, remove},
		"short transaction index": {layout.SuffixTxn, edit(func(b []byte) []byte { return b[:len(b)/2] })},
		"wrong offset index":      {layout.SuffixOffset, edit(func([]byte) []byte { return []byte{0, 0, 0, 1, 0, 0, 0, 1} })},
		"lost producers":          {layout.SuffixProducers, remove},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "mirror")
			simulateBucket(t, func(w *bucketWorld) {
				l := w.create("txn")
				kinds := []batch.ControlType{batch.ControlAbort, batch.ControlCommit, batch.ControlAbort}
				if test.suffix == layout.SuffixProducers { // so that no other file records the transactions
					kinds = []batch.ControlType{batch.ControlCommit}
				}
				for producer, kind := range kinds {
					w.begin(l, int64(producer))
					w.end(l, int64(producer), kind)
				}
				w.begin(l, 7)
				w.mirrorTo(dir)
				want := w.committedOffsets(dir, logstore.Options{})
				files, _ := filepath.Glob(filepath.Join(dir, "txn-0", "*"+test.suffix))
				if len(files) == 0 || len(want) == 0 {
					t.Fatalf("the mirror has the files %q and the offsets %v", files, want)
				}
				for _, file := range files {
					test.change(t, file)
				}
				check := func(s *state) {
					if got := w.committedOffsets(s.disk.Dir(), logstore.Options{Disk: s.disk}); !slices.Equal(got, want) {
						t.Errorf("the committed offsets are %v, not %v", got, want)
					}
					w.checkFiles(s)
				}
				_, _, err := w.upload(dir)
				w.must(err)
				w.readNewest(check)
				w.end(l, 7, batch.ControlAbort)
				w.must(w.once())
				w.readNewest(check)
			})
		})
	}
}

func (w *world) committedOffsets(dir string, opts logstore.Options) (offsets []int64) {
	w.t.Helper()
	opts.ByHand = true
	opts.Isolation = txn.ReadCommitted
	s, err := logstore.Open([]string{dir}, opts)
	w.must(err)
	defer s.Close()
	p, err := s.FindPartition(naming.TopicPartition{Topic: "txn"})
	w.must(err)
	for r, err := range p.Records(0) {
		w.must(err)
		offsets = append(offsets, r.Offset)
	}
	return offsets
}

func TestUploadRefusesDamagedRecords(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mirror")
	simulateBucket(t, func(w *bucketWorld) {
		w.fill(w.create("a"), 10, 100, 0)
		w.mirrorTo(dir)
		fixture.EditFile(t, filepath.Join(dir, "a-0", layout.SegmentFile(0, layout.SuffixLog)), func(b []byte) []byte {
			b[100]++
			return b
		})
		w.checkRefuses(dir, "is damaged, so it was not uploaded")
	})
}

func TestUploadRefusesMissingSegment(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "mirror")
	simulateBucket(t, func(w *bucketWorld) {
		w.fill(w.create("a", "segment.bytes", "10000"), 50, 900, 0)
		w.mirrorTo(dir)
		logs, _ := filepath.Glob(filepath.Join(dir, "a-0", "*"+layout.SuffixLog))
		files, _ := filepath.Glob(strings.TrimSuffix(logs[1], layout.SuffixLog) + ".*")
		for _, file := range files {
			w.must(os.Remove(file))
		}
		w.checkRefuses(dir, "is damaged, so it was not uploaded")
	})
}
