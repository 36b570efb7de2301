package produce

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
)

// encoded returns the records of each partition as lines, and the number of its batches.
func encoded(t *testing.T, e *encodedLines) (lines []string, batches []int) {
	t.Helper()
	for _, enc := range e.encoders {
		var text []byte
		n := 0
		if enc != nil {
			d := batch.NewDecoding()
			at := 0
			for _, b := range enc.batches {
				if err := d.Decoder.Decode(enc.data[at:at+b.Size], &d.Records); err != nil {
					t.Fatal(err)
				}
				start := len(text)
				var r batch.Record
				for d.Records.Next(&r) {
					text = append(append(text, r.Value...), '\n')
				}
				if h := &d.Records.Header; int64(h.Count) != b.Records || h.MaxTimestamp != b.MaxTimestamp || int64(len(text)-start) != b.Text {
					t.Errorf("%+v describes a batch with %d records and %d bytes of text", b, h.Count, len(text)-start)
				}
				at += b.Size
				n++
			}
			if at != len(enc.data) {
				t.Errorf("%d bytes don't belong to a batch", len(enc.data)-at)
			}
			d.Release()
		}
		lines, batches = append(lines, string(text)), append(batches, n)
	}
	return lines, batches
}

// Lines become record batches for the partitions of their keys.
func TestEncodeLines(t *testing.T) {
	long := strings.Repeat("x", 100)
	for _, c := range []struct {
		name         string
		format       format.Format
		start, lines string
		config       map[string]string
		want         []string
		batches      []int
	}{
		{name: "values", lines: "a\n\nb\n", want: []string{"", "a\n\nb\n", ""}, batches: []int{0, 1, 0}},
		{name: "a line that begins earlier", start: "hel", lines: "lo\nworld\n", want: []string{"", "hello\nworld\n", ""}, batches: []int{0, 1, 0}},
		{name: "the end of a line", start: "hello", lines: "\n", want: []string{"", "hello\n", ""}, batches: []int{0, 1, 0}},
		{
			name: "keys", format: format.TSV, start: "1", lines: "\tone\n2\ttwo\n3\tthree\n1\tagain\n4\tfour\n",
			want: []string{"one\nagain\n", "four\n", "two\nthree\n"}, batches: []int{1, 1, 1},
		},
		{name: "JSON without a key", format: format.JSONL, lines: `{"value":"v"}` + "\n", want: []string{"", "v\n", ""}, batches: []int{0, 1, 0}},
		{
			name: "several batches", lines: strings.Repeat(long+"\n", 10), config: map[string]string{"max.message.bytes": "500"},
			want: []string{"", strings.Repeat(long+"\n", 10), ""}, batches: []int{0, 4, 0},
		},
		{
			name: "two goroutines", lines: strings.Repeat(long+"\n", 3000), config: map[string]string{"compression.type": "lz4"},
			want: []string{"", strings.Repeat(long+"\n", 3000), ""}, batches: []int{0, 6, 0},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			topic := config.NewTopic(nil, c.config, batch.CodecNone)
			e, err := encodeLines(&format.Syntax{Format: c.format}, []byte(c.start), []byte(c.lines), destination{Encoding{Config: &topic, Now: testNow}, 3, 1, false, nil})
			if err != nil {
				t.Fatal(err)
			}
			defer e.release()
			lines, batches := encoded(t, e)
			if diff := cmp.Diff(c.want, lines); diff != "" {
				t.Error(diff)
			}
			if fmt.Sprint(batches) != fmt.Sprint(c.batches) {
				t.Errorf("%v batches, want %v", batches, c.batches)
			}
		})
	}
}

// The error for an invalid line contains the position after it.
func TestEncodeInvalidLines(t *testing.T) {
	for _, c := range []struct {
		name         string
		format       format.Format
		start, lines string
		end          int
		want         error
	}{
		{"no key", format.TSV, "", "k\tv\nbad\nk\tv\n", 8, format.ErrInvalidLine},
		{"a line that begins earlier", format.TSV, "ba", "d\nk\tv\n", 2, format.ErrInvalidLine},
		{"too large", format.Values, "", "a\n" + strings.Repeat("x", 1000) + "\nb\n", 1003, ErrTooLarge},
	} {
		t.Run(c.name, func(t *testing.T) {
			topic := config.NewTopic(nil, map[string]string{"max.message.bytes": "500"}, batch.CodecNone)
			_, err := encodeLines(&format.Syntax{Format: c.format}, []byte(c.start), []byte(c.lines), destination{Encoding{Config: &topic, Now: testNow}, 1, 0, false, nil})
			var input *inputError
			if !errors.As(err, &input) || input.end != c.end || !errors.Is(err, c.want) {
				t.Errorf("%+v, want %v at %d", err, c.want, c.end)
			}
		})
	}
}
