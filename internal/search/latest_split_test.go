package search_test

import (
	"fmt"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
)

// keyedSource returns three partitions with records such as 0k=v, in the order of time. 0k is a tombstone in partition 0.
func keyedSource(t *testing.T, records string) *fakeSource {
	t.Helper()
	src := newFake(newLog(0), newLog(1), newLog(2))
	for i, text := range strings.Fields(records) {
		l := src.logs[text[0]-'0']
		key, value, isLive := strings.Cut(text[1:], "=")
		l.batches = append(l.batches, testbatch.At(t, l.end(), batch.BuilderOptions{}, func(b *batch.Builder) {
			if isLive {
				b.Append(int64(i), []byte(key), []byte(value), nil)
			} else {
				b.Append(int64(i), []byte(key), nil, nil)
			}
		}))
	}
	return src
}

// --latest warns of each value that it hides although compaction keeps it.
func TestLatestWarnsOfSplitKeys(t *testing.T) {
	for _, c := range []struct {
		records, key, want string
		warnings           []string
	}{
		{"0a=1 1a", "", "", []string{`1 key in several partitions, "a", with a tombstone in partition 1, but still a value in partition 0`}},
		{"0a=1 2a=2 1a=3 1b=4 2b=5", "", "3\n5\n", []string{`2 keys in several partitions, such as "a", with its newest value in partition 1, and another in partitions 0,2`}},
		{"0a=1 1a=2 0b=3 1b", "", "2\n", []string{`"b", with a tombstone`, `"a", with its newest value`}},
		{"0a=1 1a=2 0b=3 1b", "a", "2\n", []string{`"a", with its newest value`}},
		{"0\x1b\xff=1 1\x1b\xff", "", "", []string{`"\x1b\xff"`}},
		{"0a=1 1a=2 0a 1a", "", "", nil},
		{"0a=1 0a 1a=2", "", "2\n", nil},
	} {
		opts := allValues()
		opts.Latest = true
		opts.Filter.Key = compile(t, c.key)
		run(t, keyedSource(t, c.records), opts).check(t, c.want, nil, c.warnings...)
	}
}

func TestSplitKeysWithLittleMemory(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var records strings.Builder
	for n := range 1000 {
		fmt.Fprintf(&records, "0k%d=v 1k%[1]d ", n)
	}
	opts := allValues()
	opts.Latest = true
	opts.Memory = 1000
	opts.Printer = nil
	run(t, keyedSource(t, records.String()), opts).check(t, "", nil, `1000 keys in several partitions, such as "k0"`)
}
