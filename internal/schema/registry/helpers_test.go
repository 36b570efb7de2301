package registry_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"iter"
	"strings"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

func TestMain(m *testing.M) { fixture.Main(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withField returns an Avro schema of a record with one string.
func withField(name string) string {
	return `{"type":"record","name":"R","fields":[{"name":"` + name + `","type":"string"}]}`
}

// registration returns the record with which a registry stores an Avro schema.
func registration(id int, text string) format.ProducerRecord {
	quoted, _ := json.Marshal(text) // a string can't fail
	return format.ProducerRecord{
		Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":"s%d","version":1,"magic":1}`, id),
		Value: fmt.Appendf(nil, `{"subject":"s%d","version":1,"id":%d,"schema":%s}`, id, id, quoted),
	}
}

// encoded returns a string in Avro, with a schema ID.
func encoded(id int, s string) []byte {
	return append(binary.AppendVarint(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), int64(len(s))), s...)
}

// value returns a record whose value is encoded.
func value(id int, s string) format.ProducerRecord {
	return format.ProducerRecord{Value: encoded(id, s)}
}

// line returns the text of such a value in the format Decoded, if its schema is withField.
func line(field, s string) string { return `{"` + field + `":"` + s + `"}` + "\n" }

// site is a store with a registry that reads it.
type site struct {
	*logstore.Store
	t        *testing.T
	registry *registry.Registry
	log      *fixture.Buffer
}

func open(t *testing.T, dir string, opts logstore.Options, finders ...registry.Finder) *site {
	t.Helper()
	s := &site{t: t, log: new(fixture.Buffer)}
	s.registry = registry.New(registry.Options{Log: s.log.Logger(), Topic: registry.DefaultTopic, Finders: finders})
	opts.Schemas = s.registry
	s.Store = teststore.Open(t, dir, opts)
	s.registry.ReadFrom(source.Schemas(local.New(s.Store)))
	t.Cleanup(s.registry.Close)
	return s
}

func newSite(t *testing.T) *site { return open(t, t.TempDir(), logstore.Options{}) }

// topic returns the partition of a topic. It creates the topic if it doesn't exist.
func (s *site) topic(name string) *logstore.Partition {
	s.t.Helper()
	if p, err := s.Partition(naming.TopicPartition{Topic: name}); err == nil {
		return p
	}
	return teststore.NewTopic(s.t, s.Store, name, nil)
}

func (s *site) add(topic string, records ...format.ProducerRecord) {
	s.t.Helper()
	_, err := s.topic(topic).Append(records...)
	must(s.t, err)
}

func (s *site) register(id int, field string) {
	s.t.Helper()
	s.add(registry.DefaultTopic, registration(id, withField(field)))
}

func (s *site) view(topic string) *view.View { return s.topic(topic).View(format.Decoded) }

// text returns the text of a topic in the format Decoded.
func (s *site) text(topic string) string {
	s.t.Helper()
	return readAll(s.t, s.view(topic))
}

// await waits until a new reader gets a text. Looks at a file wait only for a moment to learn of new schemas.
func (s *site) await(topic, want string) {
	s.t.Helper()
	fixture.Until(s.t, func() error { return compare(s.text(topic), want) })
}

// measure returns how many bytes of all logs weren't measured yet.
func (s *site) measure() int64 {
	s.t.Helper()
	n, err := s.MeasureSizes(s.t.Context())
	must(s.t, err)
	return n
}

// reader is an open view, or an open text file.
type reader interface {
	ReadContext(ctx context.Context, pos int64, size int) (*view.Bytes, error)
	SizeContext(ctx context.Context) (int64, error)
}

func openView(t *testing.T, v *view.View) *view.Reader {
	r := v.Open()
	t.Cleanup(r.Close)
	return r
}

// readFrom reads from a position to the end.
func readFrom(r reader, pos int64) (string, error) {
	var text strings.Builder
	for {
		b, err := r.ReadContext(context.Background(), pos+int64(text.Len()), 128<<10)
		if err != nil || len(b.B) == 0 {
			return text.String(), err
		}
		text.Write(b.B)
		b.Release()
	}
}

// readAll returns the text of a view, and checks its size.
func readAll(t *testing.T, v *view.View) string {
	t.Helper()
	r := v.Open()
	defer r.Close()
	text, err := readFrom(r, 0)
	must(t, err)
	if size, err := r.SizeContext(t.Context()); err != nil || size != int64(len(text)) {
		t.Fatalf("the size is %d, %v, but the text has %d bytes", size, err, len(text))
	}
	return text
}

// checkReader checks the size of a text, and reads it at some positions from its end to its start, and then as a whole.
func checkReader(t *testing.T, r reader, want string) {
	t.Helper()
	if size, err := r.SizeContext(t.Context()); err != nil || size != int64(len(want)) {
		t.Fatalf("the size is %d, %v, want %d", size, err, len(want))
	}
	for pos := len(want) - 1; pos > 0; pos -= len(want)/5 + 1 {
		b, err := r.ReadContext(t.Context(), int64(pos), 1000)
		must(t, err)
		must(t, compare(string(b.B), want[pos:min(pos+1000, len(want))]))
		b.Release()
	}
	text, err := readFrom(r, 0)
	must(t, err)
	must(t, compare(text, want))
}

func compare(got, want string) error {
	if got == want {
		return nil
	}
	at := 0
	for at < min(len(got), len(want)) && got[at] == want[at] {
		at++
	}
	at = max(at-40, 0)
	return fmt.Errorf("%d bytes, want %d; from byte %d on: %.200q, want %.200q", len(got), len(want), at, got[at:], want[at:])
}

func checkCount(t *testing.T, text, part string, want int) {
	t.Helper()
	if n := strings.Count(text, part); n != want {
		t.Fatalf("%d times %q, want %d, in %.500q", n, part, want, text)
	}
}

// memorySource has a topic with one partition in memory. A call of any method that it doesn't have panics.
type memorySource struct {
	source.Source
	source.Reader
	tb testing.TB
	// list returns the records.
	list    func(context.Context) ([]format.ProducerRecord, error)
	records []format.ProducerRecord
	// onRead, if not nil, is called before a record is read, and can make that fail.
	onRead func(offset int64) error
}

func sourceOf(tb testing.TB, list func(context.Context) ([]format.ProducerRecord, error)) *memorySource {
	return &memorySource{tb: tb, list: list}
}

func (*memorySource) Info() source.Info                    { return source.Info{} }
func (s *memorySource) Watch(source.Topics) source.Watcher { return s }

func (s *memorySource) Logs(ctx context.Context) (_ []source.State, err error) {
	s.records, err = s.list(ctx)
	return []source.State{{Reader: s, End: int64(len(s.records))}}, err
}

func (s *memorySource) Read(_ context.Context, only view.Selection, _ int) (part source.Part, err error) {
	if s.onRead != nil {
		err = s.onRead(only.From)
	}
	r := s.records[only.From]
	b := testbatch.New(s.tb, batch.BuilderOptions{}, func(b *batch.Builder) { b.Append(0, r.Key, r.Value, nil) })
	batch.SetBaseOffset(b, only.From)
	return source.Part{Next: only.From + 1, Batches: func(d *batch.Decoding) iter.Seq2[*batch.Records, error] {
		return func(yield func(*batch.Records, error) bool) { yield(&d.Records, d.Decoder.Decode(b, &d.Records)) }
	}}, err
}
