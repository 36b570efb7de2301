package restore_test

import (
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/schema"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
)

const misread = "another schema than the backup for ID 1 in the values of pay"

// TestSchemaIDsDiffer: a restore that would change the meaning of records changes nothing, unless it is told to go on.
func TestSchemaIDsDiffer(t *testing.T) {
	t.Parallel()
	s, backup, a := serverWith(t, stockAs1, payAs2), payments(t, payAs1).closed(), onlyPay()
	for _, a.running.DryRun = range []bool{true, false} {
		s.refuses(backup, a, misread)
	}
	if len(s.topics()) != 1 {
		t.Errorf("the cluster has %v", s.topics())
	}
	a.Schemas.Ignore = true
	s.restore(backup, a).warnsOnly(misread)
}

// TestSchemasOfResumedRestore: the cluster's registry may have changed since the first run.
func TestSchemasOfResumedRestore(t *testing.T) {
	t.Parallel()
	s, backup := newServer(t), payments(t, payAs1).closed()
	s.interruptAttempt(backup, onlyPay())
	register(t, s.store, "_schemas", stockAs1)
	s.refuses(backup, onlyPay(), misread)
}

func (s *server) interruptAttempt(backup string, a attempt) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	a.ctx = ctx
	a.running.Cluster = &flaky{Cluster: s, produce: func(appends []cluster.Append, send sendFunc) [][]cluster.Produced {
		defer cancel()
		return send(appends)
	}}
	s.refuses(backup, a, "canceled")
}

// TestSchemasOfTarget has what the cluster's topic can say about an ID.
func TestSchemasOfTarget(t *testing.T) {
	t.Parallel()
	backup := payments(t, payAs1, registration{"unused-value", 2, `"int"`}).closed()
	const lacks = "lacks the schemas for ID 1 in the values of pay: add --topic _schemas"
	for name, test := range map[string]struct {
		target []registration
		want   []string
	}{
		"same meaning": {[]registration{{"other", 1, strings.Replace(paySchema, "{", `{ "doc":"x",`, 1)}, {"b", 2, `"string"`}}, nil},
		"own context":  {[]registration{stockAs1, {":.old:pay-value", 1, paySchema}}, nil},
		"lacking":      {[]registration{payAs2}, []string{lacks}},
		"deleted":      {[]registration{payAs1, {subject: "pay-value"}}, []string{lacks}},
		"no topic":     {nil, []string{"has no topic _schemas, or hides it from this user: give the cluster's registry with --schema-registry URL"}},
	} {
		t.Run(name, func(t *testing.T) { serverWith(t, test.target...).restore(backup, onlyPay()).warnsOnly(test.want...) })
	}
	t.Run("restored", func(t *testing.T) { newServer(t).restore(backup, attempt{}).warnsOnly() })
}

// TestSchemaIDsInUse: all IDs of the selected records count, and nothing else does.
func TestSchemaIDsInUse(t *testing.T) {
	t.Parallel()
	s := serverWith(t, stockAs1)
	header := func(id schema.ID) batch.RecordHeader {
		return batch.RecordHeader{Key: []byte(schema.ValueHeader), Value: id.AppendWire(nil)}
	}
	long := func(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }
	for name, test := range map[string]struct {
		fill func(*source)
		want string
	}{
		"key":    {func(b *source) { b.record("pay-0", 100, noProducer, framed(1), nil) }, "ID 1 in the keys of pay"},
		"header": {func(b *source) { appendRecord(t, b.part("pay-0"), 100, nil, []byte{2}, header(schema.ID{Number: 1})) }, misread},
		"GUID": {func(b *source) {
			appendRecord(t, b.part("pay-0"), 100, nil, []byte{2}, header(schema.ID{GUID: [16]byte{15: 1}}))
		}, "-000000000001 in the values"},
		"among many": {func(b *source) {
			b.record("pay-0", 100, noProducer, nil, make([]byte, 100_000))
			appendRecord(t, b.part("pay-0"), 100, nil, framed(1))
			b.value("pay-0", 100, noProducer, "plain")
		}, misread},
		"short, in a copy": {func(b *source) {
			b.record("pay-0", 100, noProducer, append(framed(1)[:5], 0x90, 0xa1, 0x0f), nil)
		}, "ID 1 in the keys of pay"},
		"committed": {func(b *source) {
			b.record("pay-0", 100, 7, nil, framed(1))
			b.marker("pay-0", 100, 7, batch.ControlCommit)
		}, misread},
		"not selected": {func(b *source) {
			b.record("pay-0", 10, noProducer, nil, framed(1))
			b.value("pay-0", 100, noProducer, "plain")
			b.record("pay-0", 100, 7, nil, framed(1))
			b.marker("pay-0", 100, 7, batch.ControlAbort)
			b.record("pay-0", 100, 7, nil, framed(1))
		}, ""},
		"binary": {func(b *source) {
			random := fixture.Rand(1)
			for i := range 200 {
				b.record("pay-0", 100, noProducer, long(1<<24+i<<16), nil)
				b.record("pay-0", 100, noProducer, append(long(1<<24+i), long(i)...), long(1_700_000_000_000+i))
				b.record("pay-0", 1_700_000_000_000, noProducer, append(long(i), 'a'), append(long(1_700_000_000_000+i), "text"...))
				b.record("pay-0", 100, noProducer, nil, binary.BigEndian.AppendUint64([]byte{0, 0}, random.Uint64()))
			}
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b, a := newSource(t, "pay-0"), onlyPay()
			register(t, b.Store, "_schemas", payAs1)
			test.fill(b)
			a.running.DryRun, a.running.Since = true, new(int64(50))
			a.AcceptLoss = true
			o := s.try(b.closed(), a)
			if (o.err == nil) != (test.want == "") || o.err != nil && !strings.Contains(o.err.Error(), test.want) {
				t.Errorf("got %v, want %q", o.err, test.want)
			}
			if name == "not selected" {
				o.warnsOnly(openAtEnd)
			} else {
				o.warnsOnly()
			}
		})
	}
}

// TestBackupWithoutSchemas: the restore says that it has compared nothing.
func TestBackupWithoutSchemas(t *testing.T) {
	t.Parallel()
	backup := payments(t).closed()
	newServer(t).restore(backup, attempt{}).names("schemas", "pay")
	serverWith(t, stockAs1).restore(backup, attempt{}).warnsOnly("records of pay seem to have schema IDs, which weren't compared")
}

// TestSchemasOfRegistry: a registry that answers counts, and otherwise its topic.
func TestSchemasOfRegistry(t *testing.T) {
	t.Parallel()
	backup := payments(t, payAs1).closed()
	answering := func(text string, err error) attempt {
		a := onlyPay()
		a.running.DryRun = true
		a.Schemas.Registry = func(context.Context, schema.ID, string) (*schema.Schema, error) {
			return &schema.Schema{Type: schema.Avro, Text: text}, err
		}
		return a
	}
	hosted, down := newServer(t), answering("", schema.Unavailable(errors.New("it is down")))
	hosted.refuses(backup, answering(stockSchema, nil), misread)
	hosted.restore(backup, answering(paySchema, nil)).warnsOnly()
	hosted.restore(backup, down).warnsOnly("may mean others there: it is down: check --schema-registry")
	lacking := answering("", schema.ErrNotFound)
	lacking.Topics.Include = nil // it has no topic, so it doesn't read the restored one
	hosted.restore(backup, lacking).warnsOnly("lacks the schemas for ID 1 in the values of pay: import them")
	serverWith(t, stockAs1).refuses(backup, down, misread)
	serverWith(t, payAs1).restore(backup, down).warnsOnly("only with the topic _schemas: it is down")
}

// TestRegistryThatIsDown isn't asked for each ID.
func TestRegistryThatIsDown(t *testing.T) {
	t.Parallel()
	var all []registration
	b, a := newSource(t, "pay-0"), onlyPay()
	for id := 1; id <= 100; id++ {
		all = append(all, registration{"pay-value", id, paySchema})
		b.record("pay-0", 1, noProducer, nil, framed(uint32(id)))
	}
	register(t, b.Store, "_schemas", all...)
	var asked atomic.Int32
	a.Schemas.Registry = func(context.Context, schema.ID, string) (*schema.Schema, error) {
		asked.Add(1)
		return nil, format.ErrUnavailable
	}
	newServer(t).restore(b.closed(), a).warnsOnly("can't see the cluster's schemas")
	if asked.Load() > 16 {
		t.Errorf("it was asked %d times", asked.Load())
	}
}

// TestSchemasTopicWithAnotherName: the flag names the topic of either side.
func TestSchemasTopicWithAnotherName(t *testing.T) {
	t.Parallel()
	usual, a := payments(t, payAs1).closed(), attempt{}
	a.Rename = map[string]string{"_schemas": "old-schemas"}
	serverWith(t, stockAs1).refuses(usual, a, misread)
	newServer(t).restore(usual, a).warnsOnly("kafkastore.topic=old-schemas")
	a.Schemas.Topic = "old-schemas"
	serverWith(t, stockAs1).restore(usual, a).warnsOnly()

	b, s := payments(t), newServer(t)
	register(t, b.Store, "reg", payAs1)
	register(t, s.store, "reg", stockAs1)
	named, a := b.closed(), onlyPay()
	a.Schemas.Topic = "reg"
	s.refuses(named, a, misread)
	s.refuses(usual, a, misread)
	serverWith(t, stockAs1).refuses(named, a, misread)
}

// TestSchemasOfCatchUp: only the new records count, and their new schemas come with them.
func TestSchemasOfCatchUp(t *testing.T) {
	t.Parallel()
	b := payments(t, payAs1)
	apart, first := serverWith(t, stockAs1, registration{"other-value", 2, stockSchema}), onlyPay()
	first.Schemas.Ignore = true
	apart.restore(b.dir, first)
	together := newServer(t)
	together.restore(b.dir, attempt{})

	all, next := attempt{}, onlyPay()
	all.running.CatchUp, next.running.CatchUp = true, true
	b.value("pay-0", 101, noProducer, "plain")
	apart.restore(b.dir, next).warnsOnly()
	key, value := payAs2.record(`,"seq":1`)
	b.record("_schemas-0", 102, noProducer, key, value)
	b.record("pay-0", 103, noProducer, nil, framed(2))
	apart.refuses(b.dir, next, "another schema than the backup for ID 2 in the values of pay (")
	together.restore(b.dir, all).warnsOnly()
}
