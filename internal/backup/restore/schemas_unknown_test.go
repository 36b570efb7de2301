package restore_test

import (
	"encoding/binary"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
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
