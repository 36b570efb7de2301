package restore_test

import (
	"encoding/binary"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/fixture"
	"klogfs/internal/test/testbatch"
	"klogfs/internal/test/teststore"
)

// appendValues adds a batch with some values to the topic pay.
func appendValues(t *testing.T, s *source, count int, value func(i int) []byte) {
	t.Helper()
	_, err := s.part("pay-0").AppendBatch(testbatch.New(t, batch.BuilderOptions{}, func(b *batch.Builder) {
		for i := range count {
			b.Append(100, nil, value(i), nil)
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
}

// TestIDsWithoutSchemas: many or rare IDs get a warning, and random data gets none.
func TestIDsWithoutSchemas(t *testing.T) {
	t.Parallel()
	const unknown = "records of pay seem to have schema IDs"
	random := fixture.Rand(1)
	for name, test := range map[string]struct {
		value func(i int) []byte
		want  []string
	}{
		"many": {func(i int) []byte { return framed(uint32(1 + i%100)) }, []string{unknown}},
		"rare": {func(i int) []byte {
			if i%2000 == 0 {
				return framed(7)
			}
			return []byte("plain")
		}, []string{unknown}},
		"random":  {func(int) []byte { return binary.BigEndian.AppendUint64([]byte{0}, random.Uint64()) }, nil},
		"counter": {func(i int) []byte { return append(binary.BigEndian.AppendUint64(nil, uint64(i)), "text!"...) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSource(t, "pay-0")
			appendValues(t, b, 10_000, test.value)
			newServer(t).restore(b.closed(), attempt{}).warnsOnly(test.want...)
		})
	}
}

// TestIDThatOnlyTargetHas: a single record counts if the cluster's schema decodes it.
func TestIDThatOnlyTargetHas(t *testing.T) {
	t.Parallel()
	for _, own := range [][]registration{nil, {payAs2}} {
		b := newSource(t, "pay-0")
		register(t, b.Store, "_schemas", own...)
		appendValues(t, b, 10_000, func(int) []byte { return []byte("plain") })
		appendRecord(t, b.part("pay-0"), 100, nil, framed(1))
		serverWith(t, stockAs1, payAs2).restore(b.closed(), onlyPay()).warnsOnly("records of pay seem to have schema IDs")
	}
}

// TestLateIDsForUnseenTarget: a topic may have begun without schemas.
func TestLateIDsForUnseenTarget(t *testing.T) {
	t.Parallel()
	b := newSource(t, "pay-0")
	register(t, b.Store, "_schemas", payAs1)
	appendValues(t, b, 10_000, func(int) []byte { return []byte("plain") })
	appendRecord(t, b.part("pay-0"), 100, nil, framed(1))
	newServer(t).restore(b.closed(), onlyPay()).warnsOnly("can't see the cluster's schemas")
}

// TestNumbersInOtherPartition: a number that fits a schema by chance is no ID.
func TestNumbersInOtherPartition(t *testing.T) {
	t.Parallel()
	b := newSource(t, "pay-0", "pay-1")
	register(t, b.Store, "_schemas", payAs1)
	b.record("pay-0", 100, noProducer, binary.BigEndian.AppendUint64(nil, 0x190a10f), nil)
	b.record("pay-1", 100, noProducer, binary.BigEndian.AppendUint64(nil, 5), nil)
	serverWith(t, stockAs1).restore(b.closed(), onlyPay()).warnsOnly()
}

// TestApicuriosIDs get a warning, unless the cluster gets the registry's journal, and has no other.
func TestApicuriosIDs(t *testing.T) {
	t.Parallel()
	const apicurio = "records of pay seem to have Apicurio's schema IDs"
	id := binary.BigEndian.AppendUint64(nil, 7)
	for name, test := range map[string]struct {
		value   []byte
		headers []batch.RecordHeader
		want    string
	}{
		"header":      {[]byte{2}, []batch.RecordHeader{{Key: []byte("apicurio.value.globalId"), Value: id}}, apicurio},
		"eight bytes": {append(append([]byte{0}, id...), 2), nil, apicurio},
		"four bytes":  {framed(7), nil, "records of pay seem to have schema IDs"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSource(t, "pay-0")
			appendRecord(t, b.part("pay-0"), 100, nil, test.value, test.headers...)
			appendRecord(t, teststore.NewTopic(t, b.Store, "kafkasql-journal", nil), 1, nil, []byte("schema"))
			backup := b.closed()
			newServer(t).restore(backup, onlyPay()).warnsOnly(test.want)
			newServer(t).restore(backup, attempt{}).warnsOnly()
			used, a := newServer(t), attempt{}
			appendRecord(t, teststore.NewTopic(t, used.store, "kafkasql-journal", nil), 1, nil, []byte("own"))
			a.running.Append = true
			used.restore(backup, a).says(test.want)
		})
	}
}
