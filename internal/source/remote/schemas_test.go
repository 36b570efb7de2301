package remote_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/remote"
	"klogfs/internal/test/fixture"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/record"
	"klogfs/logstore/view"
)

// site is a cluster with a registry. The topic t has both the schemas and the records that use them.
type site struct {
	remote.FakeCluster
	t        *testing.T
	p        source.Partition
	registry *registry.Registry
}

func newSite(t *testing.T, opts source.Options, finders ...registry.Finder) *site {
	schemas := registry.New(registry.Options{Log: slog.New(slog.DiscardHandler), Topic: "t", Finders: finders})
	s := &site{FakeCluster: remote.NewFakeCluster(t), t: t, registry: schemas}
	opts.Schemas = s.registry
	store := s.Open(opts)
	s.registry.ReadFrom(source.Schemas(store))
	t.Cleanup(s.registry.Close)
	var err error
	s.p, err = store.Partition(t.Context(), naming.TopicPartition{Topic: "t"})
	s.must(err)
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// register adds an Avro schema of a record with one string, and returns the line of its own record.
func (s *site) register(id int, field string) string {
	text := fmt.Sprintf(`{"id":%d,"schema":%q}`, id, `{"type":"record","name":"R","fields":[{"name":"`+field+`","type":"string"}]}`)
	s.Add(format.ProducerRecord{Key: fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"s%d","version":1}`, id), Value: []byte(text)})
	return text + "\n"
}

// value returns a record with a string in Avro.
func value(id int, s string) format.ProducerRecord {
	return format.ProducerRecord{Value: append(binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), int64(len(s))), s...)}
}

func line(field, s string) string { return `{"` + field + `":"` + s + `"}` + "\n" }

// open opens the text from an offset on.
func (s *site) open(f format.Format, from int64) source.TextReader {
	only := view.Everything()
	only.From = from
	r := s.p.Select(f, only).Open()
	s.t.Cleanup(r.Close)
	return r
}

func (s *site) read(r source.TextReader, pos int64, size int) string {
	s.t.Helper()
	text, buf, err := r.ReadText(s.t.Context(), pos, size)
	s.must(err)
	defer buf.Release()
	return string(text)
}

// check checks the size of a text, its end, and all of it.
func (s *site) check(r source.TextReader, want string) {
	s.t.Helper()
	size, err := r.SizeContext(s.t.Context())
	if s.must(err); size != int64(len(want)) {
		s.t.Fatalf("the size is %d, want %d", size, len(want))
	}
	for _, pos := range []int{len(want) - 5, len(want) / 2} {
		if got := s.read(r, int64(pos), 100); got != want[pos:min(pos+100, len(want))] {
			s.t.Fatalf("at %d of %d: %q", pos, len(want), got)
		}
	}
	if got := s.read(r, 0, len(want)+1); got != want {
		s.t.Fatalf("%d bytes, want %d: %.200q", len(got), len(want), got)
	}
}

// TestSchemaAppears checks that only new readers get a schema that was missing, and all get one with a new ID.
func TestSchemaAppears(t *testing.T) {
	s := newSite(t, source.Options{CacheBytes: 1 << 20})
	s.Add(value(1, "v"))
	old, missing := s.open(format.Decoded, 0), `{"base64":"AAAAAAECdg==","error":"schema 1: not found in the topic t"}`+"\n"
	s.check(old, missing)
	rest := s.register(1, "a") + s.register(2, "b") + line("b", "v")
	s.Add(value(2, "v"))
	fixture.Eventually(t, func() bool { return s.p.Formatter(format.Decoded).Edition() > 1 })
	s.check(s.open(format.Decoded, 0), line("a", "v")+rest)
	s.check(old, missing+rest)

	r, err := s.p.Locate(t.Context(), 0)
	s.must(err)
	r, err = r.WithSchemas(t.Context(), s.p.Formatter(format.JSONL).Schemas)
	s.must(err)
	text, err := r.ReadPart(t.Context(), record.PartJSON)
	s.must(err)
	if size, err := r.PartSize(record.PartJSON); !strings.HasSuffix(string(text), `"decoded":{"key":null,"value":{"a":"v"},"valueSchema":{"id":1}}}`+"\n") || size != int64(len(text)) {
		t.Errorf("%q has the size %d, %v", text, size, err)
	}
}

// TestRegistryIsAway checks that the format decoded has neither a line nor a size for a record whose schema may come later.
func TestRegistryIsAway(t *testing.T) {
	away := func(context.Context, schema.ID, naming.TopicPartition) (*schema.Schema, error) {
		return nil, schema.Unavailable(errors.New("no answer"))
	}
	s := newSite(t, source.Options{CacheBytes: 1 << 20}, away)
	s.Add(value(1, "v"))
	s.Add(format.ProducerRecord{Value: []byte("123456789")})
	r := s.open(format.Decoded, 0)
	if size, err := r.SizeContext(t.Context()); !errors.Is(err, format.ErrUnavailable) {
		t.Errorf("the size is %d, %v", size, err)
	}
	if text, _, err := r.ReadText(t.Context(), 0, 100); !errors.Is(err, format.ErrUnavailable) {
		t.Errorf("read %q, %v", text, err)
	}
	s.check(s.open(format.Decoded, 1), "123456789\n")
	if text := s.read(s.open(format.JSONL, 0), 0, 1000); !strings.Contains(text, "no answer") {
		t.Errorf("records.jsonl has %q", text)
	}
}

// TestSchemasInCluster checks which schemas are found after something has happened to their topic.
func TestSchemasInCluster(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*site)
		want   string // the fields of the schemas 1 to 3, or -
	}{
		"grown":           {func(s *site) { s.register(3, "c") }, "abc"},
		"damaged":         {func(s *site) { s.register(3, "c"); s.DamageLast() }, "ab-"},
		"records deleted": {func(s *site) { s.register(3, "c"); s.DeleteBefore(3) }, "ab-"},
		"truncated":       {func(s *site) { s.Truncate(1); s.register(3, "c") }, "a-c"},
		"created again":   {func(s *site) { s.Recreate(); s.register(2, "d"); s.register(3, "c") }, "-dc"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, source.Options{CacheBytes: 1 << 20})
			field := func(id int32) string {
				found, err := s.registry.Find(schema.ID{Number: id}, naming.TopicPartition{})
				if err != nil {
					return "-"
				}
				_, rest, _ := strings.Cut(found.Text, `[{"name":"`)
				return rest[:1]
			}
			s.register(1, "a")
			s.register(2, "b")
			got := field(1)
			c.change(s)
			s.register(4, "e")
			if got += field(4) + field(1) + field(2) + field(3); got != "ae"+c.want {
				t.Errorf("%s, want ae%s", got, c.want)
			}
		})
	}
}

// TestLongDecodedText reads a small batch with more than MaxBatchText of text, and a record whose line takes several steps.
func TestLongDecodedText(t *testing.T) {
	s, name := newSite(t, source.Options{CacheBytes: 1 << 20}), strings.Repeat("n", 60_000)
	s.register(1, name)
	var records []format.ProducerRecord
	var want strings.Builder
	for i := range format.MaxBatchText/len(name) + 10 {
		records = append(records, value(1, fmt.Sprint(i)))
		want.WriteString(line(name, fmt.Sprint(i)))
	}
	s.Add(records...)
	s.Add(value(1, strings.Repeat("\x01", 3<<19)), value(1, "last"))
	s.check(s.open(format.Decoded, 1), want.String()+line(name, strings.Repeat(`\u0001`, 3<<19))+line(name, "last"))
}

// TestSchemasWithSmallBudget checks that a reader that holds all memory for decoding can wait for a large batch of schemas.
func TestSchemasWithSmallBudget(t *testing.T) {
	s, large := newSite(t, source.Options{Options: logstore.Options{DecodeBudget: 4 << 20}}), strings.Repeat("x", 3<<20)
	s.register(1, "a")
	s.Add(value(1, large))
	defer time.AfterFunc(time.Minute, s.registry.Close).Stop() // ends a deadlock
	s.check(s.open(format.Decoded, 1), line("a", large))
}
