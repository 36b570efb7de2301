package search_test

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/search/where"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// TestSelectionModel compares Partitions, Offsets, Latest, Where and Tail with a naive search.
func TestSelectionModel(t *testing.T) {
	eachSeed(t, 80, func(t *testing.T, rng *rand.Rand) {
		logs, isOrdered := randomLogs(t, rng, batch.CodecNone), rng.IntN(3) > 0
		for i := range logs {
			for tp := logs[i].TopicPartition; isOrdered && disorder(logs[i]) > 0; logs[i].TopicPartition = tp {
				logs[i] = randomLog(t, rng, []batch.Codec{batch.CodecNone})
			}
		}
		dirs, fake := openDirs(t, writeDir(t, logs...), logstore.Options{Config: pick(rng, nil, denseIndexes())}), newFake(logs...)
		for _, l := range fake.logs {
			l.odd = true
		}
		for range 8 {
			randomSelection(t, rng, logs, isOrdered).check(t, pick(rng, dirs, withParts(dirs, 1<<rng.IntN(12))), logs)
		}
		synctest.Test(t, func(t *testing.T) {
			for range 12 {
				fake.readers = 1 + rng.IntN(8)
				randomSelection(t, rng, logs, isOrdered).check(t, fake, logs)
			}
		})
	})
}

type selection struct {
	query
	isOrdered bool
}

// everyThird fails for one of three offsets, and selects another one.
const everyThird = `if .offset % 3 == 0 then error("no") else .offset % 3 == 1 end`

func randomSelection(t *testing.T, rng *rand.Rand, logs []testLog, isOrdered bool) selection {
	t.Helper()
	s := selection{pick(rng, randomQuery(rng), randomQuery(rng), query{Options: allValues()}), isOrdered}
	s.Format, s.Latest = format.JSONL, rng.IntN(3) == 0
	if !isOrdered {
		s.Grace, s.Limit = nil, 0
	}
	if rng.IntN(3) == 0 {
		last := logs[rng.IntN(len(logs))].Partition
		s.Partitions = search.Partitions{{First: rng.Int32N(last + 1), Last: last}, {}}[:1+rng.IntN(2)]
	}
	from := pick[int64](rng, 0, 0, 1000) + rng.Int64N(40)
	to := from + rng.Int64N(80)
	s.Offsets = pick(rng, search.Offsets{}, search.Offsets{}, search.Offsets{}, search.Offsets{From: &from}, search.Offsets{To: &to},
		search.Offsets{From: &from, To: &to}, search.Offsets{Last: new(rng.Int64N(40))})
	s.Tail = pick(rng, nil, new(rng.Int64N(4)), new(rng.Int64N(30)), new(rng.Int64N(300)), pick(rng, nil, new(int64(math.MaxInt64))))
	if rng.IntN(3) == 0 {
		s.Filter.Where = compileWhere(t, everyThird)
	}
	return s
}

func compileWhere(tb testing.TB, expression string) *where.Condition {
	tb.Helper()
	c, err := where.Compile(expression)
	must(tb, err)
	return c
}

func (s selection) check(t *testing.T, src source.Source, logs []testLog) {
	t.Helper()
	s.Filter.Value, s.Filter.Key = compile(t, s.value), compile(t, s.key)
	if s.header != "" {
		s.Filter.Headers = []search.Header{{Name: "h", Value: compile(t, s.header)}}
	}
	selected, failed := s.selectAll(logs)
	got := run(t, src, s.Options)
	if s.Tail != nil && !s.isOrdered && s.Printer != nil { // any ends of the partitions will do
		selected = keepEnds(selected, logs, got.text)
	}
	lines := mergeLines(selected, logs)
	if s.Tail != nil {
		lines = lines[int64(len(lines))-min(int64(len(lines)), *s.Tail):]
		if all, _ := s.selectAll(logs); int64(len(lines)) != min(int64(len(slices.Concat(all...))), *s.Tail) {
			t.Errorf("only %d lines", len(lines))
		}
	}
	if s.Limit > 0 {
		lines = lines[:min(int64(len(lines)), s.Limit)]
	}
	reports := strings.Join(got.reports, "\n")
	var wantErr error
	if strings.Contains(reports, "--where failed") {
		wantErr = search.ErrIncomplete
	}
	if got.found != int64(len(lines)) || !errors.Is(got.err, wantErr) {
		t.Errorf("found %d, want %d; %v", got.found, len(lines), got.err)
	}
	if diff := difference(got.text, strings.Join(lines, "")); diff != "" && s.Printer != nil {
		t.Error(diff)
	}
	if s.Tail == nil && s.Limit == 0 && (failed > 0) != strings.Contains(reports, fmt.Sprintf("failed on %d record", failed)) {
		t.Errorf("%d records have failed, but the reports are %q", failed, reports)
	}
	if t.Failed() {
		t.Fatalf("%+v", s)
	}
}

// selectAll returns the selected records of each log, and how many have failed.
func (s selection) selectAll(logs []testLog) (selected [][]record, failed int) {
	selected = make([][]record, len(logs))
	newest, o := s.newest(logs), s.Offsets
	for i, l := range logs {
		if !s.reads(l) {
			continue
		}
		end := newFake(l).logs[0].end()
		for _, r := range s.filter(l) {
			switch {
			case o.From != nil && r.Offset < *o.From, o.To != nil && r.Offset >= *o.To, o.Last != nil && r.Offset < end-*o.Last:
			case s.Latest && newest[l.Topic+"/"+string(r.Key)] != recordPlace{l.TopicPartition, r.Offset}:
			case s.Filter.Where != nil && r.Offset%3 == 0:
				failed++
			case s.Filter.Where == nil || r.Offset%3 == 1:
				selected[i] = append(selected[i], r)
			}
		}
	}
	return selected, failed
}

func (s selection) reads(l testLog) bool {
	has := func(r search.PartitionRange) bool { return r.First <= l.Partition && l.Partition <= r.Last }
	return len(s.Partitions) == 0 || slices.ContainsFunc(s.Partitions, has)
}

type recordPlace struct {
	naming.TopicPartition
	offset int64
}

// newest returns the newest record of each topic and key that has a value. Among partitions, the time decides, and then the key.
func (s selection) newest(logs []testLog) map[string]recordPlace {
	all, counts, times := map[string]recordPlace{}, map[string]int{}, map[string]int64{}
	for _, l := range logs {
		counts[l.Topic]++
	}
	state := query{Options: allValues()}
	state.Until = s.Until
	for _, l := range logs {
		last := map[string]record{}
		for _, r := range state.filter(l) {
			if s.reads(l) && r.Key != nil && (s.Offsets.To == nil || r.Offset < *s.Offsets.To) {
				last[string(r.Key)] = r
			}
		}
		for key, r := range last {
			name := l.Topic + "/" + key
			best, exists := times[name]
			if exists && (r.Timestamp < best || r.Timestamp == best && produce.PartitionForKey(r.Key, counts[l.Topic]) != int(l.Partition)) {
				continue
			}
			if times[name], all[name] = r.Timestamp, (recordPlace{l.TopicPartition, r.Offset}); r.Value == nil {
				delete(all, name)
			}
		}
	}
	return all
}

func jsonLine(l testLog, r record) string {
	return string(format.Formatter{Format: format.JSONL, TopicPartition: l.TopicPartition}.AppendRecord(nil, r.header, &r.Record))
}

// keepEnds leaves of each log the records from the first one that is in a text.
func keepEnds(selected [][]record, logs []testLog, text string) [][]record {
	for i, l := range logs {
		for len(selected[i]) > 0 && !strings.Contains(text, jsonLine(l, selected[i][0])) {
			selected[i] = selected[i][1:]
		}
	}
	return selected
}

func mergeLines(selected [][]record, logs []testLog) (lines []string) {
	for {
		first := -1
		for i, records := range selected {
			if len(records) > 0 && (first < 0 || records[0].Timestamp < selected[first][0].Timestamp) {
				first = i
			}
		}
		if first < 0 {
			return lines
		}
		lines, selected[first] = append(lines, jsonLine(logs[first], selected[first][0])), selected[first][1:]
	}
}
