// Package testbatch builds record batches for tests.
package testbatch

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/batch"
)

// New returns a batch as a producer sends it. add adds its records.
func New(tb testing.TB, opts batch.BuilderOptions, add func(*batch.Builder)) []byte {
	tb.Helper()
	var b batch.Builder
	b.Begin(nil, opts)
	add(&b)
	raw, err := b.Finish()
	if err != nil {
		tb.Fatal(err)
	}
	return raw
}

// Keyed adds values with the key "key". The timestamp rises by one with each value.
func Keyed(timestamp int64, values ...string) func(*batch.Builder) {
	return func(b *batch.Builder) {
		for i, v := range values {
			b.Append(timestamp+int64(i), []byte("key"), []byte(v), nil)
		}
	}
}

// At is like New, but the batch is as a log has it at an offset.
func At(tb testing.TB, base int64, opts batch.BuilderOptions, add func(*batch.Builder)) []byte {
	tb.Helper()
	return place(New(tb, opts, add), base)
}

func place(raw []byte, base int64) []byte {
	batch.SetBaseOffset(raw, base)
	batch.SetPartitionLeaderEpoch(raw, 0)
	return raw
}

// Values returns a batch of values at an offset. The timestamp rises by one with each value.
func Values(tb testing.TB, base, timestamp int64, values ...string) []byte {
	tb.Helper()
	return At(tb, base, batch.BuilderOptions{}, func(b *batch.Builder) {
		for i, v := range values {
			b.AppendValue(timestamp+int64(i), []byte(v))
		}
	})
}

// Emptied returns a batch as a cleaner keeps it without its records.
func Emptied(tb testing.TB, b []byte) []byte {
	tb.Helper()
	h, err := batch.ParseHeader(b)
	if err != nil {
		tb.Fatal(err)
	}
	return batch.AppendEmpty(nil, &h)
}

// Cleaned is like Values, but the batch has lost records at its end, so that its last offset delta is
// lastDelta.
func Cleaned(tb testing.TB, base, timestamp int64, lastDelta int32, values ...string) []byte {
	tb.Helper()
	raw := Values(tb, base, timestamp, values...)
	batch.SetLastOffsetDelta(raw, lastDelta)
	return raw
}

// Log returns batches of one record each. Each value is the prefix and the offset.
func Log(tb testing.TB, from, to int64, prefix string) []byte {
	tb.Helper()
	var log []byte
	for i := from; i < to; i++ {
		log = append(log, Values(tb, i, 1000+i, fmt.Sprint(prefix, i))...)
	}
	return log
}

// Lines returns the values of Log, a line each.
func Lines(from, to int64, prefix string) string {
	var s strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&s, "%s%d\n", prefix, i)
	}
	return s.String()
}
