package search_test

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/format"
)

func TestPrinter(t *testing.T) {
	const timestamp = 1_800_000_000_123
	// In the wanted lines, « begins a match, and » ends a color.
	colors := strings.NewReplacer("«", "\x1b[01;31m", "»", "\x1b[m", "TIME", time.UnixMilli(timestamp).Format("2006-01-02T15:04:05.000"))
	type printer struct {
		search.Printer
		format format.Format
	}
	color := func(f format.Format, value string) printer {
		return printer{search.Printer{Color: true, Key: compile(t, "e"), Value: compile(t, value)}, f}
	}
	values := format.Values
	prefix, escape := printer{search.Printer{Prefix: true}, values}, printer{search.Printer{Escape: true}, values}
	for _, c := range []struct {
		name             string
		printer          printer
		topic, key, text string
		timestamp        int64
		// want is the output for FormatValues, and a part of it for the other formats.
		want string
	}{
		{name: "plain", text: "a\x1b\xff\nb", want: "a\x1b\xff\nb\n"},
		{name: "prefix", printer: prefix, text: "a", want: "TIME t-3 7 a\n"},
		{name: "prefix on each line", printer: prefix, text: "a\nb\n", want: "TIME t-3 7 a\nTIME t-3 7 b\nTIME t-3 7 \n"},
		{name: "no timestamp", printer: prefix, timestamp: -1, want: "- t-3 7 \n"},
		{name: "colored prefix", printer: printer{search.Printer{Prefix: true, Color: true}, values}, text: "a", want: "\x1b[36mTIME» \x1b[35mt-3» \x1b[32m7» a\n"},
		{name: "control characters", printer: escape, text: "\x1b[2J\r\x00\x7f\u009b\té\uFFFD", want: `\x1B[2J\x0D\x00\x7F\xC2\x9B` + "\té\uFFFD\n"},
		{name: "invalid UTF-8", printer: escape, text: "a\xff\xc3", want: `a\xFF\xC3` + "\n"},
		{name: "matches", printer: color(values, "b+"), text: "abbcb", want: "a«bb»c«b»\n"},
		{name: "empty match", printer: color(values, "x*"), text: "ab", want: "ab\n"},
		{name: "match over two lines", printer: color(values, `b\nc`), text: "ab\ncd", want: "a«b»\n«c»d\n"},
		{name: "match in binary", printer: color(values, "b"), text: "\xffb\xef", want: "\xff«b»\xef\n"},
		{name: "escaped match", printer: printer{search.Printer{Color: true, Escape: true, Value: compile(t, "\a")}, values}, text: "a\a", want: `a«\x07»` + "\n"},
		{name: "mark in the value", printer: color(values, "b"), key: "key", text: "\uFDD0b", want: "\uFDD0b\n"},
		{name: "mark in the key", printer: color(format.TSV, "b"), key: "\uFDD0", text: "b", want: "\uFDD0\t"},
		{name: "tsv", printer: color(format.TSV, "b\t"), key: "key", text: "ab\tc", want: "k«e»y\t" + `a«b\t»c`},
		{name: "json key", printer: color(format.JSONL, "b"), key: "key", want: `"k«e»y"`},
		{name: "json value", printer: color(format.JSONL, `"b`), text: `a"b`, want: `"a«\"b»"`},
		{name: "base64", printer: color(format.JSONL, "b"), text: "\xffb", want: `"/2I="`},
		{name: "decoded", printer: color(format.Decoded, `"a":1`), text: `{"a":1}`, want: `{«"a":1»}`},
		{name: "internal topic", printer: color(format.JSONL, "b"), topic: "__consumer_offsets", text: "abc", want: `"abc"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := newLog(3, testbatch.At(t, 7, batch.BuilderOptions{}, func(b *batch.Builder) {
				b.Append(cmp.Or(c.timestamp, timestamp), []byte(c.key), []byte(c.text), nil)
			}))
			l.Topic = cmp.Or(c.topic, l.Topic)
			opts := allValues()
			opts.Topics, opts.Printer, opts.Format = source.Topics{l.Topic}, &c.printer.Printer, c.printer.format
			r, want := run(t, newFake(l), opts), colors.Replace(c.want)
			if r.err != nil || r.text != want && (c.printer.format == values || !strings.Contains(r.text, want)) {
				t.Errorf("%q and %v, want %q", r.text, r.err, want)
			}
		})
	}
}
