package search_test

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/format"
)

// clocks return the timestamp of a record, given that of the one before it in any partition.
var clocks = map[string]func(rng *rand.Rand, last int64) int64{
	"own times":  func(_ *rand.Rand, last int64) int64 { return last + 37 },
	"one time":   func(_ *rand.Rand, last int64) int64 { return last },
	"late":       func(rng *rand.Rand, last int64) int64 { return last + rng.Int64N(21) - 9 },
	"bursts":     func(rng *rand.Rand, last int64) int64 { return last + rng.Int64N(3000)/2999*1e9 + rng.Int64N(50)/49 },
	"huge steps": func(rng *rand.Rand, last int64) int64 { return last + rng.Int64N(1<<rng.IntN(52)) },
	"no order":   func(rng *rand.Rand, _ int64) int64 { return rng.Int64N(math.MaxInt64-1)>>rng.IntN(64) - 1 },
}

// timedLogs returns partitions of very different sizes. Each value has its partition and offset.
func timedLogs(t *testing.T, rng *rand.Rand, partitions int, clock func(*rand.Rand, int64) int64) (logs []testLog) {
	const records, perBatch = 12_000, 3000
	times := make([][]int64, partitions)
	last := int64(1e12)
	for range records {
		last = clock(rng, last)
		p := rng.IntN(1 + rng.IntN(partitions))
		times[p] = append(times[p], last)
	}
	for p, rest := range times {
		var batches [][]byte
		for base := 0; base < len(rest); {
			some := rest[base:min(base+1+rng.IntN(perBatch), len(rest))]
			batches = append(batches, testbatch.At(t, int64(base), batch.BuilderOptions{}, func(b *batch.Builder) {
				for i, timestamp := range some {
					b.Append(timestamp, nil, fmt.Appendf(nil, "%d %d %s", p, base+i, strings.Repeat("x", rng.IntN(150))), nil)
				}
			}))
			base += len(some)
		}
		logs = append(logs, newLog(p, batches...))
	}
	return logs
}

// TestManyStretches compares the order of more lines than a stretch takes with that of a naive merge.
func TestManyStretches(t *testing.T) {
	for name, clock := range clocks {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(1, 2))
			for _, partitions := range []int{2, 40} {
				logs := timedLogs(t, rng, partitions, clock)
				q := query{Options: allValues()}
				q.check(t, newFake(logs...), logs)
				q.Limit = 9001
				q.Format = format.TSV
				q.check(t, newFake(logs...), logs)
			}
		})
	}
}

// announcements is a search.Tracker that records the partition, offset and size of each line.
type announcements []string

func (*announcements) Start(context.Context, map[naming.TopicPartition]int64) error { return nil }

func (a *announcements) Track(tp naming.TopicPartition) func(int, int64) {
	return func(size int, next int64) {
		if size > 0 {
			*a = append(*a, fmt.Sprint(tp.Partition, next-1, size))
		}
	}
}

// A group commits by the sizes and offsets that its tracker is told, so they must be those of the lines, in their order.
func TestTrackerGetsEachLine(t *testing.T) {
	logs := timedLogs(t, rand.New(rand.NewPCG(1, 2)), 9, clocks["late"])
	var got announcements
	q := query{Options: allValues()}
	q.Group = &search.Group{Name: "g", Tracker: &got}
	text, _ := q.merge(logs)
	if printed := run(t, newFake(logs...), q.Options); printed.text != text || printed.err != nil {
		t.Fatal(difference(printed.text, text), printed.err)
	}
	var want []string
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		want = append(want, fmt.Sprint(fields[0], " ", fields[1], " ", len(line)))
	}
	if got, want := strings.Join(got, "\n"), strings.Join(want, "\n"); got != want {
		t.Error(difference(got, want))
	}
}
