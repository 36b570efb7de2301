package search_test

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"testing"

	"klogfs/batch"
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

// TestDecodedFilters checks that patterns match decoded text in the formats that have it, and the stored bytes otherwise. A
// decoded string is matched without its quotes. Records that can't be decoded are matched by their bytes, and don't change the
// exit code.
func TestDecodedFilters(t *testing.T) {
	store, opts := schemaStore(t)
	registerColors(t, store)
	p, header := teststore.Partition(t, store, "t-0"), []batch.RecordHeader{{Key: []byte("h"), Value: []byte("yes")}}
	for _, records := range [][]logstore.ProducerRecord{
		{{Value: []byte(red)}, {Key: []byte(red), Value: []byte(blue), Headers: header}}, // offsets 0 and 1
		{{Value: []byte("RED")}, {Value: []byte("x")}},
		{{Key: []byte("RED"), Value: []byte("x")}, {Value: []byte(unknownID)}, {Key: []byte(blue), Value: []byte("RED")}, {Value: []byte(red), Headers: header}},
	} {
		_, err := p.Append(records...)
		must(t, err)
	}
	for _, c := range []struct {
		value, key, header string
		invert             bool
		decoded, stored    string // offsets
	}{
		{value: "RED", decoded: "02567", stored: "256"},
		{value: "RED", invert: true, decoded: "134", stored: "01347"},
		{value: `^(RED|BLUE)$`, decoded: "01267", stored: "26"},
		{value: `\x01`, stored: "017"},
		{value: "not found"},
		{key: "RED", decoded: "14", stored: "4"},
		{key: "BLUE", value: "RED", decoded: "6"},
		{value: "RED", header: "yes", decoded: "7"},
		{header: "yes", decoded: "17", stored: "17"},
	} {
		opts.Filter = search.Filter{Value: compile(t, c.value), Key: compile(t, c.key), Invert: c.invert}
		if c.header != "" {
			opts.Filter.Headers = []search.Header{{Name: "h", Value: compile(t, c.header)}}
		}
		for f := range format.Count {
			want, got := c.stored, ""
			if f.Decodes() {
				want = c.decoded
			}
			opts.Format, opts.Printer = f, &search.Printer{Prefix: true}
			printed := run(t, local.New(store), opts)
			for _, m := range regexp.MustCompile(` t-0 (\d) `).FindAllStringSubmatch(printed.text, -1) {
				got += m[1]
			}
			opts.Printer = nil
			if counted := run(t, local.New(store), opts); got != want || counted.found != int64(len(want)) || printed.err != nil || counted.err != nil {
				t.Errorf("%+v in %s: offsets %q, %v, and the count %d, %v", c, f, got, printed.err, counted.found, counted.err)
			}
		}
	}
}

// TestFollowGetsSchema checks that a follower decodes later records with a schema that was missing.
func TestFollowGetsSchema(t *testing.T) {
	store, opts := schemaStore(t)
	p := teststore.Partition(t, store, "t-0")
	opts.Follow = true
	var current func() format.Schemas
	schemas := opts.Schemas
	opts.Schemas = registryFunc(func(tp logstore.TopicPartition) func() format.Schemas {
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
type registryFunc func(logstore.TopicPartition) func() format.Schemas

func (f registryFunc) For(tp logstore.TopicPartition) func() format.Schemas { return f(tp) }
