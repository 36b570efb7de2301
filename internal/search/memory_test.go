package search_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// evenLog returns a log whose values are all the same. The timestamp rises by one with each record.
func evenLog(tb testing.TB, n, batches, perBatch int, clock int64, value string) testLog {
	tb.Helper()
	var all [][]byte
	for offset := int64(0); len(all) < batches; offset += int64(perBatch) {
		all = append(all, testbatch.At(tb, offset, batch.BuilderOptions{}, func(b *batch.Builder) {
			for i := range int64(perBatch) {
				b.AppendValue(clock+offset+i, []byte(value))
			}
		}))
	}
	return newLog(n, all...)
}

// TestMemoryLimit has a reader so slow that the search is always as far ahead as it can be.
func TestMemoryLimit(t *testing.T) {
	const limit, outputBuffer = 1 << 20, 64 << 10
	for _, c := range []struct {
		name                          string
		partitions, batches, perBatch int
		apart                         int64 // the difference between the clocks of two partitions
		value                         string
		growth                        int // how many bytes of a line a byte of the value becomes
	}{
		{"one partition", 1, 80, 50, 0, strings.Repeat("x", 1000), 1},
		{"clocks far apart", 8, 20, 50, -1e9, strings.Repeat("x", 1000), 1},
		{"many partitions", 1000, 1, 5, 0, strings.Repeat("x", 1000), 1},
		{"large batches", 3, 1, 2000, 0, strings.Repeat("x", 1000), 1},
		{"records above the limit", 4, 1, 2, 0, strings.Repeat("x", 2*limit), 1},
		{"lines longer than records", 40, 1, 2, 0, strings.Repeat("\x01", 12_000), 4},
		{"binary values as TSV", 1, 1, 100, 0, strings.Repeat("\xff", 3000), 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			var logs []testLog
			for n := range c.partitions {
				logs = append(logs, evenLog(t, n, c.batches, c.perBatch, 1e12+int64(n)*c.apart, c.value))
			}
			synctest.Test(t, func(t *testing.T) {
				opts, line := allValues(), int64(c.growth*len(c.value)+1)
				opts.Memory, opts.Printer.Escape = limit, c.value[0] == 1
				if c.value[0] == 0xff {
					opts.Format = format.TSV
					line += int64(len(`\N` + "\t"))
				}
				var s *search.Search
				var written, most int64
				s = search.New(newFake(logs...), opts, writerFunc(func(b []byte) error {
					synctest.Wait()
					most = max(most, s.Progress().Found*line-written)
					written += int64(len(b))
					return nil
				}))
				found, err := s.Run(t.Context())
				if err != nil || found != int64(c.partitions*c.batches*c.perBatch) || written != found*line || s.Progress().Found != found {
					t.Errorf("%d records, %d bytes, %+v, %v", found, written, s.Progress(), err)
				}
				if most > limit+line+outputBuffer || s.MemoryInUse() != 0 {
					t.Errorf("up to %d bytes of lines were held, and %d are still in use", most, s.MemoryInUse())
				}
			})
		})
	}
}

// A partition must not be read further when it has enough records, however long the other ones take.
func TestLimitEndsReading(t *testing.T) {
	var logs []testLog
	for n := range 4 {
		logs = append(logs, evenLog(t, n, 200, 10, 1000, strings.Repeat("x", 1000)))
	}
	synctest.Test(t, func(t *testing.T) {
		src, opts := newFake(logs...), allValues()
		opts.Limit = 1
		found, err := search.New(src, opts, writerFunc(func([]byte) error { return nil })).Run(t.Context())
		if read := src.bytes.Load(); err != nil || found != 1 || read > 4*100_000 {
			t.Errorf("%d records, %d bytes read, %v", found, read, err)
		}
	})
}

// With Grace, a line doesn't wait for partitions that have no match. It is enough that they were searched up to Grace beyond
// the line's timestamp. If timestamps are further out of order, the order across partitions can differ from run to run.
func TestGraceEndsWaiting(t *testing.T) {
	const size = 20_000_000
	logs := []testLog{evenLog(t, 0, 1, 1, 1000, "match"), evenLog(t, 1, 2000, 10, 1000, strings.Repeat("x", 1000))}
	for _, c := range []struct {
		grace       *time.Duration
		least, most int64
	}{{nil, size, 2 * size}, {new(100 * time.Millisecond), 1, size / 2}} {
		synctest.Test(t, func(t *testing.T) {
			fake, opts := newFake(logs...), allValues()
			opts.Limit, opts.Grace, opts.Filter.Value = 1, c.grace, compile(t, "match")
			slow := &wrapper{Source: fake, read: func(ctx context.Context, log source.Reader, only view.Selection, size int) (source.Part, error) {
				<-time.After(time.Millisecond) // the clock moves only when the merge has nothing to do
				return log.Read(ctx, only, size)
			}}
			run(t, slow, opts).check(t, "match\n", nil)
			if read := fake.bytes.Load(); read < c.least || read > c.most {
				t.Errorf("grace %v: %d bytes read", c.grace, read)
			}
		})
	}
}

// A marker has the broker's time, although the records may have old timestamps.
func TestGraceIgnoresMarkers(t *testing.T) {
	marker := testbatch.Ended(t, batch.ControlCommit, 1, 0, 0, 1e12)
	batch.SetBaseOffset(marker, 1)
	dir := writeDir(t, newLog(0, testbatch.Values(t, 0, 100, "a"), marker, testbatch.Values(t, 2, 101, "b")))
	opts := allValues()
	opts.Until, opts.Grace = 200, new(time.Second)
	run(t, openDirs(t, dir, logstore.Options{}), opts).check(t, "a\nb\n", nil)
}

// countingDisk counts the bytes that are read.
type countingDisk struct {
	disk.OS
	bytes *atomic.Int64
}

type countingFile struct {
	disk.File
	bytes *atomic.Int64
}

func (d countingDisk) Open(name string) (disk.File, error) {
	f, err := d.OS.Open(name)
	return countingFile{f, d.bytes}, err
}

func (f countingFile) ReadAt(b []byte, at int64) (int, error) {
	n, err := f.File.ReadAt(b, at)
	f.bytes.Add(int64(n))
	return n, err
}

// oneReader reads one part at a time. Each further reader may read another part beyond the last one that is needed.
type oneReader struct{ source.Source }

func (oneReader) Info() source.Info { return source.Info{Readers: 1} }

func TestBytesRead(t *testing.T) {
	const records, size = 20_000, 20_000_000
	dir := t.TempDir()
	store := teststore.Open(t, dir, logstore.Options{})
	p, now := teststore.NewTopic(t, store, "t", map[string]string{"segment.bytes": "1048576"}), time.Now().UnixMilli()-records
	for i := int64(0); i < records; i += 20 {
		some := make([]format.ProducerRecord, 20)
		for j := range some {
			some[j] = format.ProducerRecord{Timestamp: now + i + int64(j), Value: bytes.Repeat([]byte("x"), size/records)}
		}
		_, err := p.Append(some...)
		must(t, err)
	}
	for _, c := range []struct {
		change             func(*search.Options)
		found, least, most int64
	}{
		{func(*search.Options) {}, records, size, size * 5 / 4},
		{func(o *search.Options) { o.Until = now + 100 }, 100, size, size * 5 / 4},
		{func(o *search.Options) { o.Limit = 1 }, 1, 1, size / 50},
		{func(o *search.Options) { o.Since = now + records - 100 }, 100, 1, size / 20},
		{func(o *search.Options) { o.Until, o.Grace = now+100, new(100*time.Millisecond) }, 100, 1, size / 5},
	} {
		t.Run(fmt.Sprint(c.found), func(t *testing.T) {
			read, opts := new(atomic.Int64), allValues()
			src := local.New(teststore.Open(t, dir, logstore.Options{ReadOnly: true, Disk: countingDisk{bytes: read}}))
			read.Store(0) // opening reads the active segment
			c.change(&opts)
			found, err := search.New(oneReader{src}, opts, io.Discard).Run(t.Context())
			if err != nil || found != c.found || read.Load() < c.least || read.Load() > c.most {
				t.Errorf("%d records, %d bytes read, %v", found, read.Load(), err)
			}
		})
	}
}
