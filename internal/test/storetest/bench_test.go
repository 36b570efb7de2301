package storetest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// benchLines returns n lines of about 98 bytes.
func benchLines(n int) []byte {
	var b bytes.Buffer
	for i := range n {
		fmt.Fprintf(&b, `{"order_id":%d,"customer":"c%05d","sku":"SKU-%04d","qty":%d,"price":%.2f,"ts":%d}`+"\n",
			i, i*619%100000, i*77%10000, i%8, float64(i%500)+0.25, 1750000000000+int64(i)*37)
	}
	return b.Bytes()
}

func benchTopic(b *testing.B, config map[string]string) *logstore.Partition {
	b.Helper()
	s, err := logstore.Open([]string{b.TempDir()}, logstore.Options{})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := s.Close(); err != nil {
			b.Error(err)
		}
	})
	return teststore.NewTopic(b, s, "t", config)
}

// BenchmarkAppend appends requests of many lines, like cat, and of one line, like echo.
func BenchmarkAppend(b *testing.B) {
	for _, lines := range []int{1, 10000} {
		for _, codec := range []string{"producer", "zstd"} {
			b.Run(fmt.Sprintf("lines=%d/compression.type=%s", lines, codec), func(b *testing.B) {
				p := benchTopic(b, map[string]string{"compression.type": codec, "segment.bytes": "67108864"})
				w, request := produce.NewLineWriter(p, format.Values), benchLines(lines)
				b.SetBytes(int64(len(request)))
				b.ReportAllocs()
				for b.Loop() {
					if _, err := w.Write(request); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// BenchmarkAppendFormat appends the lines of a view.
func BenchmarkAppendFormat(b *testing.B) {
	for _, f := range []format.Format{format.Values, format.TSV, format.JSONL} {
		b.Run("format="+f.String(), func(b *testing.B) {
			from := benchTopic(b, nil)
			if _, err := produce.NewLineWriter(from, format.Values).Write(benchLines(5000)); err != nil {
				b.Fatal(err)
			}
			w, request := produce.NewLineWriter(benchTopic(b, map[string]string{"segment.bytes": "67108864"}), f), []byte(teststore.Text(b, from, f))
			b.SetBytes(int64(len(request)))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := w.Write(request); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkKeys finds the newest record of a key in a compacted topic.
func BenchmarkKeys(b *testing.B) {
	for _, keys := range []int{1000, 1000000} {
		b.Run(fmt.Sprintf("keys=%d", keys), func(b *testing.B) {
			s := openStore(b, b.TempDir(), logstore.Options{})
			p := teststore.NewTopic(b, s, "t", map[string]string{"cleanup.policy": "compact"})
			w := produce.NewLineWriter(p, format.TSV)
			for i := range keys {
				if _, err := fmt.Fprintf(w, "key %d\tvalue\n", i); err != nil {
					b.Fatal(err)
				}
			}
			log := teststore.TopicLog(b, s, "t")
			begun := time.Now()
			if err := log.AwaitKeys(b.Context()); err != nil {
				b.Fatal(err)
			}
			read := time.Since(begun)
			for i := 0; b.Loop(); i++ {
				if _, _, err := log.FindKey(fmt.Appendf(nil, "key %d", i*7919%keys)); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(keys)/read.Seconds(), "keys-read/s")
		})
	}
}

// BenchmarkLocate finds records by offset. The time must not depend on the number of segments.
func BenchmarkLocate(b *testing.B) {
	for _, segments := range []int{1, 10, 1000} {
		b.Run(fmt.Sprintf("segments=%d", segments), func(b *testing.B) {
			const records = 200000
			request := benchLines(records)
			p := benchTopic(b, map[string]string{"segment.bytes": fmt.Sprint(len(request)*11/10/segments + 4096)})
			if _, err := produce.NewLineWriter(p, format.Values).Write(request); err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				if _, err := p.Locate(fixture.SharedRand.Int64N(records)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkOffsetForTime finds records by time.
func BenchmarkOffsetForTime(b *testing.B) {
	p := benchTopic(b, nil)
	w, request := produce.NewLineWriter(p, format.Values), benchLines(10000)
	for range 50 {
		if _, err := w.Write(request); err != nil {
			b.Fatal(err)
		}
	}
	first, err1 := p.Earliest()
	last, err2 := p.Latest()
	if err1 != nil || err2 != nil {
		b.Fatal(err1, err2)
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := p.OffsetForTime(first.Timestamp + fixture.SharedRand.Int64N(last.Timestamp-first.Timestamp+1)); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkValues reads a whole view.
func BenchmarkValues(b *testing.B) {
	for _, codec := range []string{"producer", "lz4", "zstd"} {
		b.Run("compression.type="+codec, func(b *testing.B) {
			p := benchTopic(b, map[string]string{"compression.type": codec})
			w, request := produce.NewLineWriter(p, format.Values), benchLines(10000)
			for range 20 {
				if _, err := w.Write(request); err != nil {
					b.Fatal(err)
				}
			}
			b.SetBytes(int64(20 * len(request)))
			b.ReportAllocs()
			for b.Loop() {
				r := p.View(format.Values).Open()
				for pos := int64(0); ; {
					got, err := r.Read(pos, 1<<20)
					if err != nil {
						b.Fatal(err)
					}
					if len(got.B) == 0 {
						break
					}
					pos += int64(len(got.B))
					got.Release()
				}
				r.Close()
			}
		})
	}
}

// BenchmarkRecovery opens a store after a crash that has removed all indexes. So it reads each byte
// and verifies the checksums.
func BenchmarkRecovery(b *testing.B) {
	for _, lines := range []int{1, 100, 8000} {
		for _, segments := range []int{1, 8} {
			b.Run(fmt.Sprintf("records=%d/segments=%d", lines, segments), func(b *testing.B) {
				benchmarkRecovery(b, lines, segments)
			})
		}
	}
}

func benchmarkRecovery(b *testing.B, lines, segments int) {
	const size = 512 << 20
	dir := b.TempDir()
	s := openStore(b, dir, logstore.Options{})
	p := teststore.NewTopic(b, s, "t", map[string]string{"segment.bytes": fmt.Sprint(size / segments)})
	w, request := produce.NewLineWriter(p, format.Values), benchLines(lines)
	for p.Bytes() < size-int64(2*len(request)) {
		if _, err := w.Write(request); err != nil {
			b.Fatal(err)
		}
	}
	b.SetBytes(p.Bytes())
	teststore.Close(b, s)
	b.ResetTimer()
	for b.Loop() {
		b.StopTimer()
		crash(b, dir)
		b.StartTimer()
		s, err := logstore.Open([]string{dir}, logstore.Options{})
		if err != nil {
			b.Fatal(err)
		}
		b.StopTimer()
		teststore.Close(b, s)
		b.StartTimer()
	}
}

// crash removes the files that recovery doesn't need.
func crash(b *testing.B, dir string) {
	b.Helper()
	names := []string{filepath.Join(dir, layout.RecoveryPointFile), filepath.Join(dir, layout.CleanShutdownFile)}
	for _, suffix := range []string{layout.SuffixOffset, layout.SuffixTime, layout.SuffixText} {
		found, err := filepath.Glob(filepath.Join(dir, "*", "*"+suffix))
		if err != nil {
			b.Fatal(err)
		}
		names = append(names, found...)
	}
	for _, name := range names {
		if err := os.Remove(name); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkRetention applies retention to many logs with nothing to delete.
func BenchmarkRetention(b *testing.B) {
	const logs, segments = 1000, 10
	s, err := logstore.Open([]string{"/logs"}, logstore.Options{Disk: memdisk.New(), IndexMemory: 1})
	if err != nil {
		b.Fatal(err)
	}
	defer s.Close()
	if err := s.CreateTopic("t", logs, map[string]string{"segment.bytes": "100"}); err != nil {
		b.Fatal(err)
	}
	for _, p := range s.Partitions() {
		for range segments {
			teststore.Produce(b, p, strings.Repeat("x", 20))
		}
	}
	b.ReportMetric(logs*segments, "segments")
	for b.Loop() {
		if _, err := s.ApplyRetentionToTopics(teststore.AllTopics); err != nil {
			b.Fatal(err)
		}
	}
}
