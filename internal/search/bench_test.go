package search_test

import (
	"fmt"
	"io"
	"testing"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// orders returns logs with JSON values, and their size. The partitions take turns in time.
func orders(b *testing.B, partitions int) (logs []testLog, size int64) {
	b.Helper()
	const records, perBatch = 256_000, 100
	for n := range partitions {
		var batches [][]byte
		for base := 0; base < records/partitions; base += perBatch {
			raw := testbatch.At(b, int64(base), batch.BuilderOptions{}, func(w *batch.Builder) {
				for i := range perBatch {
					id := (base+i)*partitions + n
					value := fmt.Appendf(nil, `{"order":%d,"customer":"c%d","state":"%s","note":"%0100d"}`, id, id%50_000, []string{"paid", "open", "sent"}[id%3], id)
					w.Append(int64(id), fmt.Appendf(nil, "c%d", id%50_000), value, nil)
				}
			})
			batches, size = append(batches, raw), size+int64(len(raw))
		}
		logs = append(logs, newLog(n, batches...))
	}
	return logs, size
}

func BenchmarkSearch(b *testing.B) {
	for _, partitions := range []int{1, 64} {
		logs, size := orders(b, partitions)
		src := openDirs(b, writeDir(b, logs...), logstore.Options{})
		for _, c := range []struct {
			name, grep string
			format     format.Format
			found      int64
		}{
			{"rare", `"c4242"`, format.Values, 6},
			{"dense", "paid", format.Values, 85_334},
			{"values", "", format.Values, 256_000},
			{"jsonl", "", format.JSONL, 256_000},
		} {
			b.Run(fmt.Sprintf("%s/partitions=%d", c.name, partitions), func(b *testing.B) {
				opts := allValues()
				opts.Filter.Value, opts.Format = compile(b, c.grep), c.format
				b.SetBytes(size)
				b.ReportAllocs()
				for b.Loop() {
					if found, err := search.New(src, opts, io.Discard).Run(b.Context()); err != nil || found != c.found {
						b.Fatalf("%d records, %v", found, err)
					}
				}
			})
		}
	}
}
