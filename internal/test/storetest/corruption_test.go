package storetest

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/disk/memdisk"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/txn"
)

// sample is the beginning of a log that a broker wrote.
type sample struct {
	log    []byte
	starts []int // of the batches, and the end
	lasts  []int64
	base   int64
	first  int64 // offset
	// isolation shows all records of the sample, which may end within a transaction.
	isolation txn.Isolation
}

func takeSample(t *testing.T, file string, batches, maxBytes int) sample {
	t.Helper()
	log, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	base, _, _ := layout.ParseSegmentFile(filepath.Base(file))
	s := sample{starts: []int{0}, base: base}
	sc := batch.NewScanner(bytes.NewReader(log), 0, int64(len(log)))
	for len(s.lasts) < batches && sc.Next() && sc.End() <= int64(maxBytes) {
		s.starts = append(s.starts, int(sc.End()))
		if len(s.lasts) == 0 {
			s.first = max(base, sc.Header().LeastOffset())
		}
		s.lasts = append(s.lasts, sc.Header().LastOffset())
		if sc.Header().Attributes.Transactional() {
			s.isolation = txn.ReadUncommitted
		}
	}
	if len(s.lasts) < 3 {
		t.Fatalf("%s has %d batches within %d bytes", file, len(s.lasts), maxBytes)
	}
	s.log = log[:s.starts[len(s.starts)-1]]
	return s
}

// batchOf returns the number of the batch with a byte.
func (s *sample) batchOf(at int) int { return sort.SearchInts(s.starts, at+1) - 1 }

func (s *sample) last() int64 { return s.lasts[len(s.lasts)-1] }

// batchWith returns the number of the batch with an offset.
func (s *sample) batchWith(offset int64) int {
	return sort.Search(len(s.lasts), func(i int) bool { return s.lasts[i] >= offset })
}

// contents returns the JSON of all records, or their errors, by offset. It also returns a view that
// skips damage.
func (s *sample) contents(t *testing.T, d *memdisk.Disk) (map[int64]string, string) {
	t.Helper()
	store := mustOpen(t, "/logs", logstore.Options{Disk: d, ReadOnly: true, SkipCorrupt: true, Isolation: s.isolation})
	defer teststore.Close(t, store)
	p := teststore.Partition(t, store, "p-0")
	all := map[int64]string{}
	for offset := s.first; offset <= s.last(); offset++ {
		l, err := p.Locate(offset)
		if errors.Is(err, layout.ErrNoRecord) {
			continue
		}
		var text []byte
		if err == nil {
			text, err = l.AppendJSON(nil)
		}
		if err != nil {
			all[offset] = "error: " + err.Error()
			if !batch.IsCorruption(err) {
				t.Fatalf("offset %d: %v", offset, err)
			}
			continue
		}
		all[offset] = string(text)
	}
	return all, teststore.Text(t, p, format.JSONL)
}

// samples returns a sample of each codec and message format.
func samples(t *testing.T) map[string]sample {
	logs := fixture.Unpack(t, "logs")
	all := map[string]sample{}
	for _, name := range []string{
		"codec-none-0", "codec-gzip-0", "codec-snappy-0", "codec-lz4-0", "codec-zstd-0", "txn-0", "append-time-0", "compacted-0",
		"legacy-v0-none-0", "legacy-v0-gzip-0", "legacy-v0-snappy-0", "legacy-v0-lz4-0",
		"legacy-v1-none-0", "legacy-v1-gzip-0", "legacy-v1-snappy-0", "legacy-v1-lz4-0",
	} {
		files, err := filepath.Glob(filepath.Join(logs, name, "*.log"))
		if err != nil || len(files) == 0 {
			t.Fatalf("%s has %d segments, %v", name, len(files), err)
		}
		all[name] = takeSample(t, files[0], 3, 2200)
	}
	return all
}

// positions returns the positions of all bytes in the headers of the batches, and of some other
// bytes. The other bytes of a batch are all alike: its checksum covers them. Short tests leave out
// most positions.
func (s *sample) positions() []int {
	const step = 11
	var all []int
	for at := range s.log {
		b := s.batchOf(at)
		header, last := at-s.starts[b] < batch.HeaderSize, at+1 == s.starts[b+1]
		if at%step == 0 || !testing.Short() && (header || last) {
			all = append(all, at)
		}
	}
	return all
}

// TestCorruptionMatrix changes bytes of a log. All records of the other batches can still be read. Each record of the batch
// itself can be read or is an error, unless the byte is in the base offset or the leader epoch, which no checksum covers.
// After the damage, reading resumes at the next batch whose checksum is right.
func TestCorruptionMatrix(t *testing.T) {
	for name, s := range samples(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for _, sealed := range []bool{false, true} {
				d := s.broker(t, sealed)
				whole, _ := s.contents(t, d)
				if len(whole) == 0 {
					t.Fatal("no record can be read in the undamaged log")
				}
				for _, at := range s.positions() {
					header := at-s.starts[s.batchOf(at)] < batch.HeaderSize
					if header || !sealed {
						s.checkChange(t, d, at, 1<<(at%8), sealed, whole)
					}
					if header {
						s.checkChange(t, d, at, 0xff, sealed, whole)
					}
				}
			}
		})
	}
}

// TestCutMatrix truncates a log at different positions. All complete batches can still be read.
func TestCutMatrix(t *testing.T) {
	for name, s := range samples(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := s.broker(t, false)
			whole, _ := s.contents(t, d)
			for _, cut := range s.positions() {
				writeSegment(t, d, s.base, layout.SuffixLog, s.log[:cut])
				got, view := s.contents(t, d)
				kept := ""
				for offset := s.first; offset <= s.last(); offset++ {
					want := whole[offset]
					if s.starts[s.batchWith(offset)+1] > cut {
						want = ""
					}
					kept += want
					if got[offset] != want {
						t.Fatalf("cut at %d: offset %d is %q, want %q", cut, offset, got[offset], want)
					}
				}
				if view != kept {
					t.Fatalf("cut at %d: the view has %d bytes, want %d", cut, len(view), len(kept))
				}
			}
		})
	}
}

// broker creates a broker's log directory in memory. The log is its only segment or, if sealed, the
// one before the last.
func (s *sample) broker(t *testing.T, sealed bool) *memdisk.Disk {
	t.Helper()
	segments := map[int64][]byte{s.base: s.log}
	if next := s.last() + 1; sealed {
		segments[next] = testbatch.Values(t, next, 1, "after")
	}
	return memBroker(t, segments)
}

func (s *sample) checkChange(t *testing.T, d *memdisk.Disk, at int, change byte, sealed bool, whole map[int64]string) {
	t.Helper()
	log := append([]byte{}, s.log...)
	log[at] ^= change
	writeSegment(t, d, s.base, layout.SuffixLog, log)
	got, view := s.contents(t, d)
	b := s.batchOf(at)
	within := at - s.starts[b]
	covered := within >= 8 && (within < 12 || within >= 16)
	where := fmt.Sprintf("byte %d (%d of batch %d), changed by %#x, sealed %t", at, within, b, change, sealed)
	before, after := "", ""
	for offset := s.first; offset <= s.last(); offset++ {
		want, is := whole[offset], got[offset]
		switch of := s.batchWith(offset); {
		case !covered && want == "":
			continue // no record belongs here, but one with a wrong base offset can appear
		case of < b:
			before += want
		case of > b:
			after += want
		case !covered, is == "" && want == "":
			continue
		case is == want && (within < 12 || within == 16):
			continue // the checksum shows the right length or format version
		case is == "" && b == len(s.lasts)-1 && !sealed:
			continue // it may be a batch that is being written
		case !strings.HasPrefix(is, "error: "):
			t.Fatalf("%s: offset %d of the batch is %q", where, offset, is)
		default:
			continue
		}
		if is != want {
			t.Fatalf("%s: offset %d is %q, want %q", where, offset, is, want)
		}
	}
	if !strings.HasPrefix(view, before) || !strings.HasSuffix(strings.TrimSuffix(view, afterLine(sealed, s)), after) {
		t.Fatalf("%s: records of other batches are missing in the view:\n%s", where, view)
	}
}

// afterLine returns the record that follows a sealed segment, as a line of the view.
func afterLine(sealed bool, s *sample) string {
	if !sealed {
		return ""
	}
	return fmt.Sprintf(`{"topic":"p","partition":0,"offset":%d,"timestamp":1,"timestampType":"CreateTime","leaderEpoch":0,"key":null,"value":"after","headers":[]}`+"\n", s.last()+1)
}
