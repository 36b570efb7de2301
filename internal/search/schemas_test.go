package search_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/registry"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
)

// schemaStore returns a store with the topic t, and options that decode it.
func schemaStore(t *testing.T) (*logstore.Store, search.Options) {
	store, opts := teststore.Open(t, t.TempDir(), logstore.Options{}), allValues()
	teststore.NewTopic(t, store, "t", nil)
	teststore.NewTopic(t, store, registry.DefaultTopic, nil)
	schemas := registry.New(registry.Options{Log: slog.New(slog.DiscardHandler), Topic: registry.DefaultTopic})
	schemas.ReadFrom(source.Schemas(local.New(store)))
	t.Cleanup(schemas.Close)
	opts.Topics, opts.Schemas, opts.Format = source.Topics{"t"}, schemas, format.Decoded
	return store, opts
}

// registerColors registers an Avro enum with the ID 1.
func registerColors(t *testing.T, store *logstore.Store) {
	teststore.Put(t, teststore.Partition(t, store, "_schemas-0"), `{"keytype":"SCHEMA","subject":"s","version":1}`,
		fmt.Sprintf(`{"id":1,"schema":%q}`, `{"type":"enum","name":"E","symbols":["RED","BLUE"]}`))
}

const red, blue, unknownID = "\x00\x00\x00\x00\x01\x00", "\x00\x00\x00\x00\x01\x02", "\x00\x00\x00\x00\x09RED"

// TestDecodedFilters checks that patterns match the bytes and the JSON of a record in all formats. A decoded string is matched without
// its quotes. If a schema is missing, and the patterns match nothing, the search fails.
func TestDecodedFilters(t *testing.T) {
	store, opts := schemaStore(t)
	registerColors(t, store)
	p, header := teststore.Partition(t, store, "t-0"), []batch.RecordHeader{{Key: []byte("h"), Value: []byte("yes")}}
	for _, records := range [][]format.ProducerRecord{
		{{Value: []byte(red)}, {Key: []byte(red), Value: []byte(blue), Headers: header}}, // offsets 0 and 1
		{{Value: []byte("RED")}, {Value: []byte("x")}},
		{{Key: []byte("RED"), Value: []byte("x")}, {Value: []byte(unknownID)}, {Key: []byte(blue), Value: []byte("RED")}, {Value: []byte(red), Headers: header}},
		{{Value: []byte(red[5:]), Headers: []batch.RecordHeader{{Key: []byte(schema.ValueHeader), Value: []byte(red[:5])}}}},
	} {
		_, err := p.Append(records...)
		must(t, err)
	}
	for _, c := range []struct {
		value, key, header string
		invert             bool
		offsets            string
		err                error
	}{
		{value: "RED", offsets: "025678"},
		{value: "RED", invert: true, offsets: "134"},
		{value: `^(RED|BLUE)$`, offsets: "012678"},
		{value: `\x01`, offsets: "017"},
		{value: "not found", err: search.ErrIncomplete},
		{value: "not found", invert: true, offsets: "012345678", err: search.ErrIncomplete},
		{value: "BLUE", invert: true, offsets: "02345678"},
		{key: "RED", offsets: "14"},
		{key: "not found"},
		{key: "BLUE", value: "RED", offsets: "6"},
		{key: "BLUE", value: "not found"},
		{value: "RED", header: "yes", offsets: "7"},
		{header: "yes", offsets: "17"},
	} {
		opts.Filter = search.Filter{Value: compile(t, c.value), Key: compile(t, c.key), Invert: c.invert}
		if c.header != "" {
			opts.Filter.Headers = []search.Header{{Name: "h", Value: compile(t, c.header)}}
		}
		for f := range format.Rows { // that one has no line for offset 5
			want, got := c.offsets, ""
			opts.Format, opts.Printer = f, &search.Printer{Prefix: true}
			printed := run(t, local.New(store), opts)
			for _, m := range regexp.MustCompile(` t-0 (\d) `).FindAllStringSubmatch(printed.text, -1) {
				got += m[1]
			}
			opts.Printer = nil
			counted := run(t, local.New(store), opts)
			if got != want || counted.found != int64(len(want)) || !errors.Is(printed.err, c.err) || !errors.Is(counted.err, c.err) {
				t.Errorf("%+v in %s: offsets %q, %v, and the count %d, %v", c, f, got, printed.err, counted.found, counted.err)
			}
		}
	}
}

// TestPlainSearchNeedsNoSchemas checks that no schema is looked up for a field that no pattern looks at, or whose bytes match.
func TestPlainSearchNeedsNoSchemas(t *testing.T) {
	store, opts := schemaStore(t)
	finder := func(context.Context, schema.ID, naming.TopicPartition) (*schema.Schema, error) {
		t.Error("a schema was looked up")
		return nil, schema.ErrNotFound
	}
	opts.Schemas = registry.New(registry.Options{Log: slog.New(slog.DiscardHandler), Finders: []registry.Finder{finder}})
	p := teststore.Partition(t, store, "t-0")
	teststore.Put(t, p, red, "tea")
	teststore.Put(t, p, red, "milk")
	teststore.Put(t, p, "", red+"tea")
	opts.Format = format.Values
	opts.Filter.Value = compile(t, "tea")
	run(t, local.New(store), opts).check(t, "tea\n"+red+"tea\n", nil)
}

// TestFollowGetsSchema checks that a follower decodes later records with a schema that was missing.
func TestFollowGetsSchema(t *testing.T) {
	store, opts := schemaStore(t)
	p := teststore.Partition(t, store, "t-0")
	opts.Follow = true
	var current func() format.Schemas
	schemas := opts.Schemas
	opts.Schemas = registryFunc(func(tp naming.TopicPartition) func() format.Schemas {
		current = schemas.For(tp)
		return current
	})
	r := runSteps(t, local.New(store), opts,
		func() { teststore.Put(t, p, "", red) },
		func() {
			registerColors(t, store)
			fixture.Eventually(t, func() bool { return current().Edition() > 1 }) // a round waits for that only for a moment
			teststore.Put(t, p, "", blue)
		},
	)
	r.check(t, `{"base64":"AAAAAAEA","error":"schema 1: not found in the topic _schemas"}`+"\n\"BLUE\"\n", context.Canceled)
}

// registryFunc implements format.Registry.
type registryFunc func(naming.TopicPartition) func() format.Schemas

func (f registryFunc) For(tp naming.TopicPartition) func() format.Schemas { return f(tp) }
