package storetest

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// TestCopyByText writes the text of a broker's records to another partition. Only the offsets
// differ.
func TestCopyByText(t *testing.T) {
	fixture.Long(t)
	t.Parallel()
	from := openStore(t, fixture.Unpack(t, "logs"), logstore.Options{})
	config := map[string]string{"max.message.bytes": "10000000", "message.timestamp.after.max.ms": "9223372036854775807", "retention.ms": "-1"}
	for _, f := range []format.Format{format.JSONL, format.TSV} {
		to := openStore(t, filepath.Join(t.TempDir(), "copy"), logstore.Options{})
		copied := 0
		for i, p := range from.Partitions() {
			if p.TopicPartition().Topic == "__cluster_metadata" {
				continue // its batches are not from producers
			}
			copied += copyByText(t, p, teststore.NewTopic(t, to, fmt.Sprintf("copy%d", i), config), f)
		}
		if copied < 10_000 {
			t.Errorf("%v: only %d records were copied", f, copied)
		}
	}
}

// copyByText copies a partition and compares the records. It returns their number.
func copyByText(t *testing.T, from, to *logstore.Partition, f format.Format) int {
	t.Helper()
	r := from.View(f).Open()
	defer r.Close()
	w := produce.NewLineWriter(to, f)
	for pos := int64(0); ; {
		b, err := r.Read(pos, 100_003)
		if err != nil {
			t.Fatal(err)
		}
		if len(b.B) == 0 {
			break
		}
		if n, err := w.Write(b.B); n != len(b.B) || err != nil {
			t.Fatalf("%s: %d of %d bytes: %v", from.Name(), n, len(b.B), err)
		}
		pos += int64(len(b.B))
		b.Release()
	}
	if w.Pending() {
		t.Errorf("%s: the last line has no end", from.Name())
	}
	want, got := withoutPlaces(teststore.Text(t, from, f)), withoutPlaces(teststore.Text(t, to, f))
	if want != got {
		t.Errorf("%s has changed: %.2000s", from.Name(), cmp.Diff(want, got))
	}
	return strings.Count(want, "\n")
}

// withoutPlaces removes the offsets and leader epochs of records from their text.
func withoutPlaces(text string) string { return places.ReplaceAllString(text, "") }

var places = regexp.MustCompile(`(?m)^{"topic":"[^"]*","partition":\d+,"offset":\d+|"timestampType":"\w+","leaderEpoch":-?\d+|(,"decoded":.*)?}$`)

// TestReplayedLogs writes the batches that a broker has received to a new store. The segments with
// their indexes, aborted transactions and producers must be equal to the broker's files.
//
// Transactional batches and markers move the last stable offset, and an aborted transaction gets an entry in .txnindex. A new
// segment, a clean stop and a recovery each write a snapshot of the producers. klogfs keeps the same snapshots as Kafka.
func TestReplayedLogs(t *testing.T) {
	t.Parallel()
	logs, own, files := fixture.Unpack(t, "logs"), t.TempDir(), 0
	s := openStore(t, own, logstore.Options{})
	topics := map[string][2]int{ // segment.bytes and index.interval.bytes
		"txn-0": {16384, 512}, "times-0": {8192, 512}, "edge-0": {1 << 30, 4096},
		"codec-none-0": {32768, 1024}, "codec-gzip-0": {32768, 1024}, "codec-snappy-1": {32768, 1024}, "codec-lz4-0": {32768, 1024}, "codec-zstd-1": {32768, 1024},
	}
	for name, config := range topics {
		p := teststore.NewTopic(t, s, name, map[string]string{
			"segment.bytes": fmt.Sprint(config[0]), "index.interval.bytes": fmt.Sprint(config[1]),
			"message.timestamp.after.max.ms": fmt.Sprint(math.MaxInt64), "max.message.bytes": "10000000",
		})
		w := p.NewBatchWriter()
		for raw := range brokerBatches(t, filepath.Join(logs, name)) {
			if _, err := w.Write(raw); err != nil {
				t.Fatalf("%s at %d: %v", name, p.EndOffset(), err)
			}
		}
	}
	teststore.Close(t, s)
	for name := range topics {
		list, err := os.ReadDir(filepath.Join(logs, name))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range list {
			if _, _, ok := layout.ParseSegmentFile(f.Name()); !ok {
				continue
			}
			want, err1 := os.ReadFile(filepath.Join(logs, name, f.Name()))
			got, err2 := os.ReadFile(filepath.Join(own, name+"-0", f.Name()))
			if err1 != nil || err2 != nil || !bytes.Equal(got, want) {
				t.Errorf("%s/%s: %d bytes, the broker's has %d: %v, %v", name, f.Name(), len(got), len(want), err1, err2)
			}
			files++
		}
		ownFiles, err := filepath.Glob(filepath.Join(own, name+"-0", "0*"))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range ownFiles {
			if _, err := os.Stat(filepath.Join(logs, name, filepath.Base(f))); err != nil && !strings.HasSuffix(f, layout.SuffixText) {
				t.Errorf("the broker has no %s/%s", name, filepath.Base(f))
			}
		}
	}
	t.Logf("%d files are the same", files)
}

// brokerBatches returns the batches of a broker's partition in order.
func brokerBatches(t testing.TB, dir string) func(func([]byte) bool) {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*"+layout.SuffixLog))
	if err != nil || len(names) == 0 {
		t.Fatalf("no segments in %s: %v", dir, err)
	}
	return func(yield func([]byte) bool) {
		for _, name := range names {
			file, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			for len(file) > 0 {
				h, err := batch.ParseHeader(file)
				if err != nil {
					t.Fatal(err)
				}
				if !yield(file[:h.Size()]) {
					return
				}
				file = file[h.Size():]
			}
		}
	}
}
