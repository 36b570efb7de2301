package produce

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/segment"
)

// spreadLog is a partition of a cluster. Its topic gives records without keys to the partitions in turn.
type spreadLog struct {
	config *config.Topic
	turn   *atomic.Int32
	// With err, the partition confirms only so many batches. If err is ErrUnconfirmed, it still stores all.
	err      error
	confirms int
	data     []byte
}

func (l *spreadLog) Encoding() Encoding {
	return Encoding{Config: l.config, Now: testNow, RequestBytes: 1 << 20}
}

func (l *spreadLog) CheckRoom(int64) error { return nil }

func (l *spreadLog) ChooseKeyless(_, partitions int) int { return int(l.turn.Add(1)) % partitions }

func (l *spreadLog) StoreBatches(_ context.Context, data []byte, batches []segment.Batch, _ int64) (int, error) {
	l.data = slices.Clone(data)
	if l.err == nil {
		return len(batches), nil
	}
	if !errors.Is(l.err, ErrUnconfirmed) {
		for _, b := range batches[l.confirms:] {
			l.data = l.data[:len(l.data)-b.Size]
		}
	}
	return l.confirms, l.err
}

func newSpreadLogs(partitions int, codec batch.Codec) (logs []Log) {
	topic := config.NewTopic(nil, nil, codec)
	turn := new(atomic.Int32)
	for range partitions {
		logs = append(logs, &spreadLog{config: &topic, turn: turn})
	}
	return logs
}

// storedValues returns the values in all partitions as sorted lines.
func storedValues(t *testing.T, logs []Log) []string {
	t.Helper()
	d := batch.NewDecoding()
	defer d.Release()
	var text []byte
	for _, l := range logs {
		for _, b := range batch.All(l.(*spreadLog).data) {
			err := d.Decoder.Decode(b, &d.Records)
			if err == nil {
				text, err = d.Records.AppendValues(text, 0)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	return slices.Sorted(strings.Lines(string(text)))
}

const spreadLineBytes = 100

// spreadLines returns different lines of spreadLineBytes, in sorted order.
func spreadLines(n int) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprintf("%0*d\n", spreadLineBytes-1, i))
	}
	return lines
}

// withKeys returns lines of TSV that have some different keys in turn.
func withKeys(values []string, keys int) (lines []string) {
	for i, value := range values {
		lines = append(lines, fmt.Sprintf("key%d\t%s", i%keys, value))
	}
	return lines
}

func mustEncode(t *testing.T, f format.Format, lines []string, logs []Log) *Encoded {
	t.Helper()
	e, err := Encode(&format.Syntax{Format: f}, []byte(strings.Join(lines, "")), logs, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(e.Release)
	return e
}

func TestSpreadKeyedLines(t *testing.T) {
	cores := runtime.GOMAXPROCS(0)
	for _, c := range []struct {
		name                          string
		codec                         batch.Codec
		partitions, keys, mostBatches int
	}{
		{"many keys", batch.CodecNone, 64, 1000, 1},
		{"many keys with zstd", batch.CodecZstd, 64, 1000, 1},
		{"a hot key", batch.CodecNone, 64, 1, 1},
		{"a hot key with zstd", batch.CodecZstd, 64, 1, cores},
		{"few partitions", batch.CodecNone, 3, 1000, cores},
	} {
		t.Run(c.name, func(t *testing.T) {
			lines := withKeys(spreadLines(8000), c.keys)
			want := make([][]string, c.partitions)
			for _, line := range lines {
				key, value, _ := strings.Cut(line, "\t")
				partition := PartitionForKey([]byte(key), c.partitions)
				want[partition] = append(want[partition], value)
			}
			e := mustEncode(t, format.TSV, lines, newSpreadLogs(c.partitions, c.codec))
			got, batches := encoded(t, e.lines)
			for i := range want {
				if got[i] != strings.Join(want[i], "") {
					t.Errorf("partition %d doesn't have its %d records in order", i, len(want[i]))
				}
			}
			if slices.Max(batches) > c.mostBatches {
				t.Errorf("the partitions have %v batches, want at most %d each", batches, c.mostBatches)
			}
		})
	}
}

func TestSpreadPlainLines(t *testing.T) {
	for _, c := range []struct {
		name                           string
		codec                          batch.Codec
		lines, partitions, least, most int
	}{
		{"one write", batch.CodecNone, (1 << 20) / spreadLineBytes, 64, 1, 1},
		{"one write with zstd", batch.CodecZstd, (1 << 20) / spreadLineBytes, 64, 1, 1},
		{"more", batch.CodecNone, 40_000, 64, 5, 5},
		{"more with zstd", batch.CodecZstd, 40_000, 64, 5, 64},
		{"more batches than partitions", batch.CodecZstd, 40_000, 2, 2, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			lines := spreadLines(c.lines)
			e := mustEncode(t, format.Values, lines, newSpreadLogs(c.partitions, c.codec))
			texts, _ := encoded(t, e.lines)
			texts = slices.DeleteFunc(texts, func(text string) bool { return text == "" })
			if len(texts) < c.least || len(texts) > c.most {
				t.Errorf("%d partitions have records, want %d to %d", len(texts), c.least, c.most)
			}
			for _, text := range texts {
				if !slices.IsSorted(slices.Collect(strings.Lines(text))) {
					t.Error("the records of a partition are out of order")
				}
			}
			got := slices.Sorted(strings.Lines(strings.Join(texts, "")))
			if !slices.Equal(got, lines) {
				t.Errorf("got %d records, want each of %d lines once", len(got), len(lines))
			}
		})
	}
}

func TestSpreadReportsBadLine(t *testing.T) {
	values := spreadLines(20_000)
	keyed := withKeys(values, 1000)
	long := strings.Repeat("x", 2<<20) + "\n"
	for _, c := range []struct {
		name   string
		format format.Format
		lines  []string
		bad    string
		want   error
	}{
		{"no key", format.TSV, keyed, "bad\n", format.ErrInvalidLine},
		{"large keyed line", format.TSV, keyed, "key\t" + long, ErrTooLarge},
		{"large plain line", format.Values, values, long, ErrTooLarge},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, at := range []int{0, 100, 200, 15_000, len(c.lines)} { // the first 16 KiB are a sample
				head := strings.Join(c.lines[:at], "") + c.bad
				text := head + strings.Join(c.lines[at:], "")
				_, err := Encode(&format.Syntax{Format: c.format}, []byte(text), newSpreadLogs(64, batch.CodecNone), 0)
				line, ok := errors.AsType[*LineError](err)
				if !ok || !errors.Is(err, c.want) {
					t.Fatalf("line %d: got %v, want %v", at, err, c.want)
				}
				if line.End != len(head) {
					t.Errorf("line %d is reported at %d, want %d", at, line.End, len(head))
				}
			}
		})
	}
}

func TestSpreadWithFailedPartition(t *testing.T) {
	const partitions = 3
	lines := spreadLines(50_000) // two batches for each partition
	for name, cause := range map[string]error{"refused": ErrTooLarge, "unconfirmed": ErrUnconfirmed} {
		for failed := range partitions {
			for confirms := range 2 {
				t.Run(fmt.Sprintf("batch %d of partition %d is %s", confirms, failed, name), func(t *testing.T) {
					logs := newSpreadLogs(partitions, batch.CodecNone)
					failing := logs[failed].(*spreadLog)
					failing.err = cause
					failing.confirms = confirms
					stored, reached, err := mustEncode(t, format.Values, lines, logs).Store(t.Context())
					if !errors.Is(err, cause) || stored == len(lines)*spreadLineBytes {
						t.Fatalf("%d bytes count as stored, with the error %v", stored, err)
					}
					checkStoredAndReached(t, lines, storedValues(t, logs), stored, reached)
				})
			}
		}
	}
}

// checkStoredAndReached compares the positions that Store has returned with the values that the partitions have.
func checkStoredAndReached(t *testing.T, lines, values []string, stored, reached int) {
	t.Helper()
	if stored > reached || stored%spreadLineBytes != 0 || reached%spreadLineBytes != 0 {
		t.Fatalf("%d to %d is no range of lines", stored, reached)
	}
	for i, line := range lines {
		_, isStored := slices.BinarySearch(values, line)
		if !isStored && i < stored/spreadLineBytes {
			t.Fatalf("line %d is missing, but stored is %d", i, stored)
		}
		if isStored && i >= reached/spreadLineBytes {
			t.Fatalf("line %d is stored, but reached is %d", i, reached)
		}
	}
}
