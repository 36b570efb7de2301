package registry_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"klogfs/batch"
	"klogfs/internal/schema/registry"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/record"
	"klogfs/logstore/view"
)

// fill appends segments of values with an ID, and returns their text if the schema has the field "a".
func (s *site) fill(topic string, id, segments int) string {
	s.t.Helper()
	var text strings.Builder
	for i := range segments * 20 {
		if i%20 == 0 {
			teststore.Roll(s.t, s.topic(topic))
		}
		v := fmt.Sprintf("%04000d", i)
		s.add(topic, value(id, v), value(id, "b"))
		text.WriteString(line("a", v) + line("a", "b"))
	}
	return text.String()
}

// TestSamples decodes what Confluent's serializers have written, and writes the result to another topic. klogfs reads _schemas
// when a record first needs a schema, and its new records whenever an ID is unknown.
func TestSamples(t *testing.T) {
	s := newSite(t)
	write := func(topic, text string) {
		for line := range strings.Lines(text) {
			var r format.ProducerRecord
			must(t, new(format.Parser).Parse(format.JSONL, []byte(strings.TrimSuffix(line, "\n")), &r))
			s.add(topic, r)
		}
	}
	for _, topic := range []string{"_schemas", "payments", "shipments", "reviews"} {
		text, err := os.ReadFile(filepath.Join(fixture.Root(t), "examples/schemas", topic+".jsonl"))
		must(t, err)
		if write(topic, string(text)); topic == registry.DefaultTopic {
			continue
		}
		lines, records := strings.Count(string(text), "\n"), readAll(t, s.topic(topic).View(format.JSONL))
		checkCount(t, s.text(topic), `"customer":"`, lines)
		checkCount(t, records, `"customer":"`, lines)
		write("copy-"+topic, records)
		must(t, compare(s.text("copy-"+topic), s.text(topic)))
	}
	checkCount(t, readAll(t, s.topic("payments").View(format.JSONL)), `"decoded":{"key":{"id":1001},"value":{"id":1001,"customer":"anna","amount":"12.50",`, 1)
}

// TestOpenReaderKeepsText checks that a schema that appears changes the text only for new readers. An open file keeps its
// text, its size and its positions. If it has shown that a schema is missing, so do its later records with that ID.
func TestOpenReaderKeepsText(t *testing.T) {
	for name, viewOf := range map[string]func(*logstore.Partition) *view.View{
		"decoded":   func(p *logstore.Partition) *view.View { return p.View(format.Decoded) },
		"jsonl":     func(p *logstore.Partition) *view.View { return p.View(format.JSONL) },
		"selection": func(p *logstore.Partition) *view.View { return p.Select(format.Decoded, view.From(3)) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t)
			s.register(2, "other")
			decoded, p := s.fill("t", 1, 3), s.topic("t")
			early, old := openView(t, viewOf(p)), viewOf(p)
			_, err := early.Read(0, 10) // it has measured little when the schema appears
			must(t, err)
			s.register(1, "a")
			s.await("t", decoded)

			before, after := readAll(t, old), readAll(t, viewOf(p))
			checkCount(t, before, "schema 1: not found in the topic _schemas", strings.Count(before, "\n"))
			checkCount(t, after, `{"a":"`, strings.Count(before, "\n"))
			checkReader(t, early, before)
			checkReader(t, openView(t, viewOf(p)), after)
			if size, err := viewOf(p).Announce(t.Context()); err != nil || !size.Exact || size.Bytes != int64(len(after)) {
				t.Errorf("%+v, %v for %d bytes", size, err, len(after))
			}

			s.fill("t", 1, 1)
			more, err := readFrom(early, int64(len(before)))
			must(t, err)
			checkCount(t, more, "schema 1: not found", 40)
			checkCount(t, readAll(t, viewOf(p)), "not found", 0)
		})
	}
}

// TestOldReaderAfterCleaning checks that segments that the cleaner writes have the text of each reader's schemas.
func TestOldReaderAfterCleaning(t *testing.T) {
	s := newSite(t)
	p := teststore.NewTopic(t, s.Store, "t", teststore.Compacted())
	for i := range 60 {
		s.add("t", format.ProducerRecord{Key: []byte(strconv.Itoa(i % 40)), Value: encoded(1, strconv.Itoa(i))})
	}
	old := openView(t, s.view("t"))
	before, err := readFrom(old, 0)
	must(t, err)
	s.register(1, "a")
	fixture.Eventually(t, func() bool { return !strings.Contains(s.text("t"), "error") })
	teststore.Roll(t, p)
	_, err = s.CompactTopics(t.Context(), teststore.AllTopics)
	must(t, err)

	checkCount(t, s.text("t"), `{"a":`, 40)
	after, err := readFrom(old, 0)
	must(t, err)
	must(t, compare(after, strings.Join(strings.SplitAfter(before, "\n")[20:], "")))
}

// TestOpenReaderGetsNewID checks that tail -f decodes records whose schema was registered after it began.
func TestOpenReaderGetsNewID(t *testing.T) {
	dir := t.TempDir()
	writer := open(t, dir, logstore.Options{})
	writer.add("t", format.ProducerRecord{Value: []byte("1")})
	for i, s := range []*site{open(t, dir, logstore.Options{ReadOnly: true}), writer} {
		p, want := s.topic("t"), s.text("t")
		r := openView(t, p.View(format.Decoded))
		follower, err := p.Follow(format.Decoded)
		must(t, err)
		defer follower.Close()
		for id := 1 + 3*i; id <= 3+3*i; id++ {
			field := "f" + strconv.Itoa(id)
			fixture.AwaitTick()
			writer.register(id, field)
			writer.add("t", value(id, "v"))
			b, err := follower.Read(t.Context(), 1000)
			must(t, err)
			must(t, compare(string(b.B), line(field, "v")))
			want += line(field, "v")
			checkReader(t, r, want)
		}
	}
}

// TestOtherPartitionsKeepSizes checks that only the partitions that have missed a schema are measured again.
func TestOtherPartitionsKeepSizes(t *testing.T) {
	s := newSite(t)
	s.register(1, "a")
	s.fill("found", 1, 1)
	s.fill("missing", 3, 1)
	s.add("plain", format.ProducerRecord{Value: []byte("v")})
	want := s.fill("t", 2, 1)
	s.measure()
	s.register(2, "a")
	s.await("t", want)
	for _, topic := range []string{"found", "missing", "plain"} {
		if left, err := s.topic(topic).Remaining(t.Context()); left != 0 || err != nil {
			t.Errorf("%d bytes of %s must be measured again, %v", left, topic, err)
		}
	}
}

// TestOneWarningPerSchema checks the log for many records in several partitions, formats and editions. It gets one warning for
// each schema that is missing, and one for each that doesn't fit a record, up to 100 of each kind.
func TestOneWarningPerSchema(t *testing.T) {
	s := newSite(t)
	s.register(1, "a")
	s.add(registry.DefaultTopic, registration(2, "no schema"))
	short := format.ProducerRecord{Value: encoded(1, "abc")[:7]}
	for _, topic := range []string{"t", "u"} {
		s.add(topic, value(1, "v"), short, short, value(2, "v"), value(2, "v"), value(3, "v"), value(3, "v"), value(4, "v"))
	}
	s.measure()
	s.register(4, "a")
	fixture.Eventually(t, func() bool { return strings.HasSuffix(s.text("t"), line("a", "v")) })
	s.measure()
	s.log.CheckCounts(t, map[string]int{
		"records not decoded": 4, "can't be decoded with schema 1": 1, "schema 2 can't be used": 1, "schema 3: not found": 1, "schema 4: not found": 1,
	})
}

// TestRecordWithSchemas checks the JSON of single records, also of one that is read in pieces.
func TestRecordWithSchemas(t *testing.T) {
	s := newSite(t)
	p := teststore.NewTopic(t, s.Store, "t", largeBatches("zstd"))
	s.register(1, "a")
	s.add("t", value(1, "v"))
	s.add("t", value(1, strings.Repeat("\x01", format.MaxUnsplit+1)))
	offset := int64(0)
	for want := range strings.Lines(readAll(t, p.View(format.JSONL))) {
		l, err := p.Locate(offset)
		must(t, err)
		l = l.WithSchemas(p.Formatter(format.JSONL).Schemas)
		size, err := l.PartSize(record.PartJSON)
		must(t, err)
		text, err := l.AppendJSON(nil)
		must(t, err)
		if must(t, compare(string(text), want)); size != int64(len(want)) {
			t.Errorf("the size is %d, want %d", size, len(want))
		}
		checkCount(t, want, `"decoded":{"key":null,"value":{"a":"`, 1)
		offset++
	}
}

// TestModel runs readers while records are appended, often before their schemas. Whatever a reader has read, it must read
// again at the same position. Each ID has one answer for it, which is the schema if that came first.
func TestModel(t *testing.T) {
	const ids = 40
	s := open(t, t.TempDir(), logstore.Options{Compression: batch.CodecZstd})
	p, done := teststore.NewTopic(t, s.Store, "t", map[string]string{"segment.bytes": "2000"}), make(chan struct{})
	rounds := make(chan struct{}) // keeps the writer from running ahead
	var readers sync.WaitGroup
	for i := range 4 {
		readers.Go(func() {
			for random := rand.New(rand.NewPCG(1, uint64(i))); ; {
				if err := readTwice(t.Context(), p.Select([]format.Format{format.Decoded, format.JSONL}[i%2], view.From(int64(i/2))), random); err != nil {
					t.Error(err)
				}
				select {
				case rounds <- struct{}{}:
				case <-done:
					return
				}
			}
		})
	}
	var want strings.Builder
	for id := 1; id <= ids; id++ {
		field := "f" + strconv.Itoa(id)
		if id%2 == 0 {
			s.register(id, field)
		}
		for _, v := range []string{"x", strings.Repeat("y", 3000)} {
			s.add("t", value(id, v), value(id, v))
			want.WriteString(line(field, v) + line(field, v))
			<-rounds
		}
		if id%2 == 1 {
			s.register(id, field)
		}
	}
	close(done)
	readers.Wait()
	s.await("t", want.String())
}

func readTwice(ctx context.Context, v *view.View, random *rand.Rand) error {
	r := v.Open()
	defer r.Close()
	text, err := readFrom(r, 0)
	if err != nil {
		return err
	}
	for id := 1; id <= strings.Count(text, "\n")/4+1; id++ {
		if strings.Contains(text, fmt.Sprintf("schema %d:", id)) && (id%2 == 0 || strings.Contains(text, fmt.Sprintf(`"f%d"`, id))) {
			return fmt.Errorf("schema %d is missing, although it was there", id)
		}
	}
	if size, err := r.SizeContext(ctx); err != nil || size < int64(len(text)) {
		return fmt.Errorf("the size is %d, %v after %d bytes", size, err, len(text)) //nolint:errorlint // it may be nil
	}
	pos := random.IntN(len(text) + 1)
	again, err := readFrom(r, int64(pos))
	if err != nil {
		return err
	}
	return compare(again[:min(len(again), len(text)-pos)], text[pos:])
}
