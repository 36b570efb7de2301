package registry_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema/registry"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

func largeBatches(compression string) map[string]string {
	return map[string]string{"max.message.bytes": "16777216", "compression.type": compression}
}

// TestLongText reads a small batch that has more than MaxBatchText of text. Many batches come before it, so that it is
// decoded ahead.
func TestLongText(t *testing.T) {
	s, name := newSite(t), strings.Repeat("n", 60_000)
	s.register(1, "a")
	s.register(2, name)
	var lines []string
	for n := range 42 {
		records := []format.ProducerRecord{value(1, name)}
		if lines = append(lines, line("a", name)); n == 40 {
			for i := range format.MaxBatchText/len(name) + 10 {
				records, lines = append(records, value(2, fmt.Sprint(i))), append(lines, line(name, fmt.Sprint(i)))
			}
		}
		s.add("t", records...)
	}
	must(t, compare(s.text("t"), strings.Join(lines, "")))
	checkReader(t, openView(t, s.view("t")), strings.Join(lines, ""))
	checkReader(t, openView(t, s.topic("t").Select(format.Decoded, view.From(42))), strings.Join(lines[42:], ""))
}

// TestLargeRecords reads records of more than MaxUnsplit bytes, whose text is longer or shorter, or that can't be decoded.
func TestLargeRecords(t *testing.T) {
	const n = format.MaxUnsplit + 1000
	s := newSite(t)
	p := teststore.NewTopic(t, s.Store, "t", largeBatches("zstd"))
	s.register(1, "a")
	s.add(registry.DefaultTopic, jsonRegistration(2))
	spaces := append(binary.BigEndian.AppendUint32([]byte{0}, 2), "["+strings.Repeat(" \n", n/2)+"]"...)
	s.add("t", value(1, "first"), value(1, strings.Repeat("\n", n)), format.ProducerRecord{Value: spaces}, value(1, "last"))
	want := line("a", "first") + line("a", strings.Repeat(`\n`, n)) + "[]\n" + line("a", "last")
	checkReader(t, openView(t, s.view("t")), want)

	s.add("t", value(3, strings.Repeat("x", n)))
	for _, f := range []format.Format{format.Decoded, format.JSONL} {
		text := readAll(t, p.View(f))
		checkCount(t, text, "schema 3: not found", 1)
		checkCount(t, text, "\n", 5)
		checkReader(t, openView(t, p.View(f)), text)
	}
}

// TestLargestPayload checks the limit for the size of a value. Within all limits, decoding one key or value takes up to about
// 160 MB.
func TestLargestPayload(t *testing.T) {
	fixture.Synctest(t, func(t *testing.T) {
		schemas := bubbleRegistry(t, registry.Options{}, func(context.Context) ([]format.ProducerRecord, error) {
			return []format.ProducerRecord{jsonRegistration(1)}, nil
		}).For(naming.TopicPartition{Topic: "t"})()
		for size, want := range map[int]string{16 << 20: "1", 16<<20 + 1: "can't be decoded with schema 1: it has more than 16 MiB"} {
			text, err := schemas.AppendValue(nil, &batch.Record{Value: []byte("\x00\x00\x00\x00\x01" + strings.Repeat(" ", size-1) + "1")})
			if err != nil {
				text = []byte(err.Error())
			}
			must(t, compare(string(text), want))
		}
	})
}

// jsonRegistration returns the record with which a registry stores a JSON Schema.
func jsonRegistration(id int) format.ProducerRecord {
	return format.ProducerRecord{Key: registration(id, "").Key, Value: fmt.Appendf(nil, `{"id":%d,"schemaType":"JSON","schema":"{}"}`, id)}
}

// TestSmallDecodeBudget checks that a reader that holds all memory for decoding can wait for a large batch of schemas.
func TestSmallDecodeBudget(t *testing.T) {
	s := open(t, t.TempDir(), logstore.Options{DecodeBudget: 4 << 20})
	teststore.NewTopic(t, s.Store, registry.DefaultTopic, largeBatches("zstd"))
	teststore.NewTopic(t, s.Store, "t", largeBatches("zstd"))
	large := strings.Repeat(" ", 3<<20)
	s.add(registry.DefaultTopic, registration(1, withField("a")+large))
	s.add("t", value(1, large))
	defer time.AfterFunc(time.Minute, s.registry.Close).Stop() // ends a deadlock
	must(t, compare(s.text("t"), line("a", large)))
}

// TestAnnounceWithSchemas checks which sizes are exact at the first look, and that tail finds the end with the others.
func TestAnnounceWithSchemas(t *testing.T) {
	const atOnce = 1600 << 10
	for _, c := range []struct {
		name     string
		format   format.Format
		id       int // 0 is none
		batches  int // of 10 KiB
		measured bool
	}{
		{"short", format.Decoded, 1, 9, true},
		{"short jsonl", format.JSONL, 1, 9, true},
		{"long", format.Decoded, 1, 11, false},
		{"long without IDs", format.Decoded, 0, 150, true},
		{"long jsonl", format.JSONL, 1, 150, false},
		{"long jsonl without IDs", format.JSONL, 0, 150, true},
		{"long jsonl without its schema", format.JSONL, 2, 150, true},
		{"long tsv", format.TSV, 1, 150, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			writer := open(t, dir, logstore.Options{})
			writer.register(1, strings.Repeat("n", 2000))
			for i := range c.batches {
				records := make([]format.ProducerRecord, 10)
				for j := range records {
					records[j] = value(c.id, fmt.Sprintf("%01000d", 10*i+j))
				}
				writer.add("t", records...)
			}
			// Nothing measures the text in the background of a read-only store.
			p := open(t, dir, logstore.Options{ReadOnly: true, MeasureAtOnce: atOnce}).topic("t")
			checkAnnounced(t, p.View(c.format), readAll(t, writer.topic("t").View(c.format)), c.measured)
		})
	}
}

// TestAnnounceOfMuchText checks that a look at a small log stops measuring if its schema makes much text, and that later
// looks go on from there.
func TestAnnounceOfMuchText(t *testing.T) {
	dir := t.TempDir()
	writer := open(t, dir, logstore.Options{})
	writer.register(1, strings.Repeat("n", 50_000))
	for range 8 {
		writer.add("t", value(1, "v"))
	}
	want := readAll(t, writer.topic("t").View(format.Decoded))
	v := open(t, dir, logstore.Options{ReadOnly: true, MeasureAtOnce: 1 << 20}).topic("t").View(format.Decoded)
	if size, err := v.Announce(t.Context()); err != nil || size.Exact || size.Bytes <= 2*int64(len(want)) {
		t.Errorf("%+v, %v for %d bytes", size, err, len(want))
	}
	checkAnnounced(t, v, want, true)
}

func checkAnnounced(t *testing.T, v *view.View, text string, exact bool) {
	t.Helper()
	size, err := v.Announce(t.Context())
	if n := int64(len(text)); err != nil || size.Exact != exact || exact && size.Bytes != n || !exact && size.Bytes <= 2*n {
		t.Fatalf("%+v, %v for %d bytes", size, err, n)
	}
	file := textfile.Open(v)
	defer file.Close()
	end, err := file.SizeContext(t.Context())
	must(t, err)
	for _, n := range []int{1, 5000, len(text) / 2} {
		tail, err := readFrom(file, end-int64(n))
		must(t, err)
		must(t, compare(tail, text[len(text)-n:]))
	}
}
