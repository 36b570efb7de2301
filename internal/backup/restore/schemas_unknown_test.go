package restore_test

import (
	"encoding/binary"
	"slices"
	"testing"

	"klogfs/batch"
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

// TestKnownIDAmongUnknownOnes: a conflict is refused, however many records begin like other IDs.
func TestKnownIDAmongUnknownOnes(t *testing.T) {
	t.Parallel()
	b := newSource(t, "pay-0")
	register(t, b.Store, "_schemas", payAs1)
	appendValues(t, b, 10_000, func(i int) []byte { return framed(uint32(2 + i%1000)) })
	serverWith(t, stockAs1).restore(b.dir, onlyPay()).warnsOnly()
	appendRecord(t, b.part("pay-0"), 100, nil, framed(1))
	serverWith(t, stockAs1).refuses(b.closed(), onlyPay(), misread)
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

// TestUnknownIDsAreNotSeen: the checklist names a topic whose IDs nobody has compared, so that its move isn't called exact.
func TestUnknownIDsAreNotSeen(t *testing.T) {
	t.Parallel()
	long := binary.BigEndian.AppendUint64(nil, 7)
	for name, test := range map[string]struct {
		value   []byte
		headers []batch.RecordHeader
		want    string
	}{
		"Confluent":         {framed(7), nil, "pay"},
		"Apicurio":          {slices.Concat([]byte{0}, long, []byte{2}), nil, "pay"},
		"Apicurio's header": {[]byte{2}, []batch.RecordHeader{{Key: []byte("apicurio.value.globalId"), Value: long}}, "pay"},
		"text":              {[]byte("plain"), nil, ""},
		"number":            {binary.BigEndian.AppendUint64(nil, 1<<40), nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := newSource(t, "pay-0")
			appendRecord(t, b.part("pay-0"), 100, nil, test.value, test.headers...)
			appendRecord(t, teststore.NewTopic(t, b.Store, "kafkasql-journal", nil), 1, nil, []byte("schema"))
			backup := b.closed()
			newServer(t).restore(backup, onlyPay()).names("schemas", test.want)
			newServer(t).restore(backup, attempt{}).names("schemas", "") // Apicurio's journal comes along
		})
	}
}
