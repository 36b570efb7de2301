package search_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// TestModel compares searches of log directories with a naive one.
func TestModel(t *testing.T) {
	eachSeed(t, 60, func(t *testing.T, rng *rand.Rand) {
		logs := randomLogs(t, rng, batch.CodecNone, batch.CodecNone, batch.CodecGzip, batch.CodecSnappy, batch.CodecLZ4, batch.CodecZstd)
		src := openDirs(t, writeDir(t, logs...), logstore.Options{Config: pick(rng, nil, denseIndexes())})
		for range 12 {
			randomQuery(rng).check(t, pick(rng, src, withParts(src, 1<<rng.IntN(12))), logs)
		}
	})
}

// TestModelWithOddParts is like TestModel, but parts end anywhere, and have records before and after their offsets.
func TestModelWithOddParts(t *testing.T) {
	eachSeed(t, 60, func(t *testing.T, rng *rand.Rand) {
		logs := randomLogs(t, rng, batch.CodecNone)
		src := newFake(logs...)
		for _, l := range src.logs {
			l.odd = true
		}
		synctest.Test(t, func(t *testing.T) {
			for range 12 {
				src.readers = 1 + rng.IntN(8)
				randomQuery(rng).check(t, src, logs)
			}
		})
	})
}

func eachSeed(t *testing.T, seeds int, test func(*testing.T, *rand.Rand)) {
	t.Helper()
	if testing.Short() {
		seeds /= 4
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, rand.New(rand.NewPCG(uint64(seed), fixture.Seed()))) })
	}
}

func pick[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func randomLogs(t *testing.T, rng *rand.Rand, codecs ...batch.Codec) (logs []testLog) {
	t.Helper()
	for _, topic := range []string{"a", "b"}[:1+rng.IntN(2)] {
		for n := range pick[int32](rng, 1, 2, 3, 11) {
			l := randomLog(t, rng, codecs)
			l.Topic, l.Partition = topic, n
			logs = append(logs, l)
		}
	}
	return logs
}

func randomLog(t *testing.T, rng *rand.Rand, codecs []batch.Codec) (l testLog) {
	t.Helper()
	first, clock, jitter := pick[int64](rng, 0, 0, 1000), pick[int64](rng, 100, 100, 300), pick[int64](rng, 1, 5, 100)
	offset, most, gaps := first, pick(rng, 1, 4, 20), rng.IntN(2)
	for range rng.IntN(4) {
		var batches [][]byte
		for range 1 + rng.IntN(6) {
			count := 1 + rng.IntN(most)
			b := testbatch.At(t, offset, batch.BuilderOptions{Codec: pick(rng, codecs...)}, func(b *batch.Builder) {
				for range count {
					clock += rng.Int64N(4)
					timestamp := clock - rng.Int64N(jitter)
					if jitter > 5 && rng.IntN(10) == 0 {
						timestamp = -1
					}
					headers := []batch.RecordHeader{{Key: []byte("h"), Value: randomText(rng)}, {Key: []byte(pick(rng, "h", "red")), Value: randomText(rng)}}
					b.Append(timestamp, randomText(rng), randomText(rng), headers[:rng.IntN(3)])
				}
			})
			if rng.IntN(10) == 0 {
				batch.SetLogAppendTime(b, clock)
			}
			batch.SetLastOffsetDelta(b, int32(count-1+gaps*rng.IntN(3)))
			offset, batches = header(b).NextOffset()+int64(gaps*rng.IntN(9)), append(batches, b)
			l.start = pick(rng, l.start, l.start, l.start, header(b).BaseOffset+rng.Int64N(int64(count)))
		}
		l.segments = append(l.segments, batches)
	}
	l.start = pick(rng, 0, 0, l.start)
	return l
}

// randomText returns null, an empty text, or some words.
func randomText(rng *rand.Rand) []byte {
	if rng.IntN(8) == 0 {
		return nil
	}
	text := []byte{}
	for range rng.IntN(4) {
		text = append(text, pick(rng, "red", "green", "blue", " ", "\n", "\t", "\"", "7", "\xff", "é", strings.Repeat("x", rng.IntN(200)))...)
	}
	return text
}

// A query has options, and the expressions of their filter. The empty one stands for no pattern.
type query struct {
	search.Options
	value, key, header string
}

func randomQuery(rng *rand.Rand) query {
	expression := func() string {
		return pick(rng, "", "", "", "", "", "", "red", "green|blue", "^red", "e$", `\d`, "^$", "r.*n", "x{90}", "absent")
	}
	q := query{allValues(), expression(), expression(), pick(rng, "", expression())}
	q.Filter.Invert = rng.IntN(5) == 0
	q.Since = pick(rng, math.MinInt64, math.MinInt64, rng.Int64N(400), pick[int64](rng, -1, 0, 120))
	if rng.IntN(3) == 0 {
		q.Until = max(q.Since, 80) + rng.Int64N(200)
	}
	q.Grace = pick(rng, nil, nil, nil, new(time.Duration(0)), new(20*time.Millisecond), new(time.Second))
	q.Limit = pick(rng, 0, 0, 0, 1, 1+rng.Int64N(100))
	q.Memory = pick(rng, 0, 1, 1+rng.Int64N(1000), 1+rng.Int64N(50_000))
	q.Printer = pick(rng, nil, q.Printer, q.Printer, q.Printer)
	q.Format = pick(rng, format.Values, format.JSONL, format.TSV, format.Decoded)
	return q
}

// check runs the query on a source with some logs.
func (q query) check(t *testing.T, src source.Source, logs []testLog) {
	t.Helper()
	q.Filter.Value, q.Filter.Key = compile(t, q.value), compile(t, q.key)
	if q.header != "" {
		q.Filter.Headers = []search.Header{{Name: "h", Value: compile(t, q.header)}}
	}
	inOrder := q.Grace == nil || !slices.ContainsFunc(logs, func(l testLog) bool { return disorder(l) > q.Grace.Milliseconds() })
	if !inOrder { // then only the records are certain
		q.Limit = 0
	}
	text, found := q.merge(logs)
	got := run(t, src, q.Options)
	if !inOrder {
		text, got.text = sortLines(text), sortLines(got.text)
	}
	got.check(t, text, nil)
	if p := got.progress; got.found != found || q.Limit == 0 && q.Grace == nil && (p.Found != found || p.Done != p.Total) {
		t.Errorf("found %d, want %d; %+v", got.found, found, p)
	}
	if t.Failed() {
		t.Fatalf("%+v, printer %+v", q, q.Printer)
	}
}

// disorder returns how much older a record of a log is than one before it, at most.
func disorder(l testLog) (most int64) {
	newest := int64(-1)
	for _, r := range decode(slices.Concat(l.segments...)) {
		newest = max(newest, r.Timestamp)
		most = max(most, newest-r.Timestamp)
	}
	return most
}

func sortLines(text string) string { return strings.Join(slices.Sorted(strings.Lines(text)), "") }

// merge is the naive search. The logs are sorted by topic and partition.
func (q query) merge(logs []testLog) (string, int64) {
	selected := make([][]record, len(logs))
	for i, l := range logs {
		selected[i] = q.filter(l)
	}
	var text []byte
	for found := int64(0); ; found++ {
		first := -1
		for i, records := range selected {
			if len(records) > 0 && (first < 0 || records[0].Timestamp < selected[first][0].Timestamp) {
				first = i
			}
		}
		if first < 0 || q.Limit > 0 && found == q.Limit {
			return string(text), found
		}
		if r := selected[first][0]; q.Printer != nil {
			text = format.Formatter{Format: q.Format, TopicPartition: logs[first].TopicPartition}.AppendRecord(text, r.header, &r.Record)
		}
		selected[first] = selected[first][1:]
	}
}

func (q query) filter(l testLog) (selected []record) {
	value, key, header := regexp.MustCompile("(?m)"+q.value), regexp.MustCompile("(?m)"+q.key), regexp.MustCompile("(?m)"+q.header)
	isHeader := func(h batch.RecordHeader) bool { return string(h.Key) == "h" && header.Match(h.Value) }
	for _, r := range decode(slices.Concat(l.segments...)) {
		if r.Offset < l.start {
			continue
		}
		if q.Grace != nil && r.Timestamp-q.Grace.Milliseconds() >= q.Until {
			break
		}
		matches := value.Match(r.Value) && key.Match(r.Key) && (q.header == "" || slices.ContainsFunc(r.AppendHeaders(nil), isHeader))
		if matches != q.Filter.Invert && r.Timestamp >= q.Since && r.Timestamp < q.Until {
			selected = append(selected, r)
		}
	}
	return selected
}
