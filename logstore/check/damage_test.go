package check

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/layout"
)

// If one file is damaged, missing or replaced by something else, there is exactly one finding.
func TestCheckFindsWhatIsMissing(t *testing.T) {
	fixture.Long(t)
	const txnIndex = "txn-0/00000000000000000016.txnindex"
	const quorumSnapshot = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
	logs := fixture.Unpack(t, "logs")
	remove := func(t *testing.T, name string) {
		t.Helper()
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
	makeFIFO := func(t *testing.T, name string) {
		t.Helper()
		if err := unix.Mkfifo(name, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	fifo := func(t *testing.T, name string) { t.Helper(); remove(t, name); makeFIFO(t, name) }
	link := func(t *testing.T, name string) {
		t.Helper()
		remove(t, name)
		if err := os.Symlink("nowhere", name); err != nil {
			t.Fatal(err)
		}
	}
	edit := func(change func([]byte) []byte) func(*testing.T, string) {
		return func(t *testing.T, name string) { t.Helper(); fixture.EditFile(t, name, change) }
	}
	for _, c := range []struct {
		name, file string
		change     func(*testing.T, string)
		want       string
	}{
		{"first offset of a transaction", txnIndex, edit(fixture.Flip(17)), "begins at"},
		{"last stable offset", txnIndex, edit(fixture.Flip(33)), "last stable offset"},
		{"an entry", txnIndex, edit(func(b []byte) []byte { return b[34:] }), "lacks 1 aborted"},
		{"transaction index", txnIndex, remove, "lacks"},
		{"half a transaction index", txnIndex, edit(func(b []byte) []byte { return b[:len(b)-1] }), "33 bytes where 34"},
		{"quorum state", "__cluster_metadata-0/quorum-state", edit(fixture.Flip(0)), "not valid JSON"},
		{"metadata snapshot", quorumSnapshot, edit(fixture.Flip(90)), "CRC"},
		{"half a metadata snapshot", quorumSnapshot, edit(func(b []byte) []byte { return b[:len(b)-3] }), "are not a record batch"},
		{"epochs beyond the end", "epochs-0/leader-epoch-checkpoint", edit(func(b []byte) []byte {
			return append(bytes.Replace(b, []byte("\n5\n"), []byte("\n6\n"), 1), "99 999999\n"...)
		}), "the log ends at"},
		{"log starts", "log-start-offset-checkpoint", remove, "leader epochs begin at"},
		{"meta.properties", "meta.properties", fifo, "not a regular file"},
		{"checkpoint", "recovery-point-offset-checkpoint", fifo, "not a regular file"},
		{"an index", "codec-none-0/00000000000000000000.index", fifo, "not a regular file"},
		{"a time index", "codec-none-0/00000000000000000000.timeindex", link, "not a regular file"},
		{"a transaction index", txnIndex, link, "not a regular file"},
		{"producers", "codec-none-0/00000000000000000371.snapshot", fifo, "not a regular file"},
		{"epochs", "codec-none-0/leader-epoch-checkpoint", fifo, "not a regular file"},
		{"metadata", "codec-none-0/partition.metadata", link, "not a regular file"},
		{"quorum state, a FIFO", "__cluster_metadata-0/quorum-state", fifo, "not a regular file"},
		{"metadata snapshot, a link", quorumSnapshot, link, "not a regular file"},
		{"bootstrap, a FIFO", "bootstrap.checkpoint", makeFIFO, "not a regular file"},
		{"no metadata snapshot", quorumSnapshot, edit(func([]byte) []byte { return nil }), "no record batch"},
		{"metadata snapshot without its end", quorumSnapshot, edit(func(b []byte) []byte { return b[:419] }), "no footer"},
		{"quorum state, no object", "__cluster_metadata-0/quorum-state", edit(func([]byte) []byte { return []byte("3") }), "data_version"},
		{"quorum state, no version", "__cluster_metadata-0/quorum-state", edit(func([]byte) []byte { return []byte("{}") }), "data_version"},
		{"bootstrap", "bootstrap.checkpoint", func(t *testing.T, name string) { fixture.WriteFile(t, name, make([]byte, 300)) }, "are not a record batch"},
		{"highest schema ID", "klogfs-schemas.json", func(t *testing.T, name string) { fixture.WriteFile(t, name, []byte(`{"version":1,`)) }, "end of JSON"},
		{"a log", "codec-none-1/00000000000000000000.log", fifo, "not a regular file"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := fixture.Copy(t, logs)
			c.change(t, filepath.Join(dir, c.file))
			found := damageIn(t, dir)
			name := filepath.Join(dir, c.file)
			if c.file == "codec-none-1/00000000000000000000.log" {
				delete(found, filepath.Join(dir, "recovery-point-offset-checkpoint")) // the log is gone
				delete(found, filepath.Join(dir, "codec-none-1"))                     // it has another first segment
			}
			if len(found) != 1 || !strings.Contains(found[name], c.want) || strings.Count(found[name], "\n") != 1 {
				t.Errorf("found %v", found)
			}
		})
	}
}

// damageIn returns the problems that are damage, by path.
func damageIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	all, _ := checked(t, dir)
	found := map[string]string{}
	for _, f := range all {
		if f.Damage {
			found[f.Path()] += f.Problem + "\n"
		}
	}
	return found
}

// A missing segment leaves a gap between offsets, and its indexes. Gaps are no damage in a log that was
// cleaned.
func TestCheckFindsAMissingSegment(t *testing.T) {
	dir := testbatch.Broker(t, map[int64][]byte{0: testbatch.Log(t, 0, 3, "value"), 6: testbatch.Log(t, 6, 9, "value"), 9: testbatch.Log(t, 9, 10, "value")})
	first := filepath.Join(dir, "p-0", layout.SegmentFile(0, layout.SuffixLog))
	if found := damageIn(t, dir); len(found) != 1 || !strings.Contains(found[first], "ends at offset 3, but the next segment begins at 6") {
		t.Errorf("found %v", found)
	}
	orphan := filepath.Join(dir, "p-0", layout.SegmentFile(3, layout.SuffixOffset))
	fixture.WriteFile(t, orphan, nil)
	if found := damageIn(t, dir); len(found) != 2 || !strings.Contains(found[orphan], "00003.log is missing") {
		t.Errorf("with its index left, found %v", found)
	}
	if err := os.Remove(orphan); err != nil {
		t.Fatal(err)
	}
	fixture.WriteFile(t, filepath.Join(dir, layout.CleanerFile), []byte("0\n1\np 0 9\n"))
	if found := damageIn(t, dir); len(found) != 0 {
		t.Errorf("of a cleaned log, found %v", found)
	}
}
