package produce

import (
	"errors"
	"math"
	"testing"

	"klogfs/batch"
	"klogfs/internal/test/testbatch"
	"klogfs/logstore/txn"
)

// TestProducerSequence checks which batches of producers are accepted, which are duplicates, and
// which are refused. Kafka's ProducerAppendInfo has the same rules.
//
// A batch is appended if it continues its producer's sequence, or if the producer is unknown. A repeat of one of the
// producer's last five batches isn't stored again, and AppendBatch returns the offsets of the stored batch. The log refuses a
// gap in the sequence, a part of a stored batch, a new epoch that doesn't begin with 0, an older epoch, a batch outside the
// producer's open transaction, and a marker of an older coordinator.
func TestProducerSequence(t *testing.T) {
	const id = 7
	data := func(epoch int16, sequence int32, records int) []byte {
		return testbatch.Sent(t, 1000, false, id, epoch, sequence, records)
	}
	inTxn := func(epoch int16, sequence int32) []byte { return testbatch.Sent(t, 1000, true, id, epoch, sequence, 1) }
	end := func(kind batch.ControlType, epoch int16, coordinator int32) []byte {
		return testbatch.Ended(t, kind, id, epoch, coordinator, 1000)
	}
	type step struct {
		raw   []byte
		first int64 // the offset that it gets, or has
		dup   bool
		err   error
	}
	for _, c := range []struct {
		name  string
		steps []step
	}{
		{"a producer that is not known begins anywhere", []step{{raw: data(3, 40, 2)}, {raw: data(3, 42, 1), first: 2}}},
		{"a gap", []step{{raw: data(0, 0, 2)}, {raw: data(0, 3, 1), err: txn.ErrOutOfOrderSequence}, {raw: data(0, 2, 1), first: 2}}},
		{"the last five batches are known again", []step{
			{raw: data(0, 0, 1)},
			{raw: data(0, 1, 2), first: 1},
			{raw: data(0, 3, 1), first: 3},
			{raw: data(0, 4, 1), first: 4},
			{raw: data(0, 5, 1), first: 5},
			{raw: data(0, 6, 1), first: 6},
			{raw: data(0, 1, 2), first: 1, dup: true},
			{raw: data(0, 6, 1), first: 6, dup: true},
			{raw: data(0, 0, 1), err: txn.ErrOutOfOrderSequence},
			{raw: data(0, 7, 1), first: 7},
		}},
		{"a part of a known batch is none", []step{{raw: data(0, 0, 3)}, {raw: data(0, 0, 2), err: txn.ErrOutOfOrderSequence}, {raw: data(0, 1, 2), err: txn.ErrOutOfOrderSequence}}},
		{"a new epoch begins with 0", []step{{raw: data(0, 0, 1)}, {raw: data(1, 1, 1), err: txn.ErrOutOfOrderSequence}, {raw: data(1, 0, 1), first: 1}}},
		{"an old epoch is fenced", []step{{raw: data(1, 0, 1)}, {raw: data(0, 1, 1), err: txn.ErrProducerFenced}}},
		{"the numbers begin again after the largest", []step{
			{raw: data(0, math.MaxInt32-1, 4)}, {raw: data(0, 2, 1), first: 4}, {raw: data(0, math.MaxInt32-1, 4), dup: true},
		}},
		{"within a transaction all is transactional", []step{
			{raw: inTxn(0, 0)}, {raw: data(0, 1, 1), err: txn.ErrInvalidTxnState}, {raw: end(batch.ControlCommit, 0, 0), first: 1}, {raw: data(0, 1, 1), first: 2},
		}},
		{"a marker of a newer epoch", []step{
			{raw: inTxn(0, 0)}, {raw: end(batch.ControlAbort, 1, 0), first: 1}, {raw: inTxn(0, 1), err: txn.ErrProducerFenced}, {raw: inTxn(1, 1), err: txn.ErrOutOfOrderSequence}, {raw: inTxn(1, 0), first: 2},
		}},
		{"a marker of an old coordinator", []step{
			{raw: end(batch.ControlCommit, 0, 5)}, {raw: inTxn(0, 0), first: 1}, {raw: end(batch.ControlAbort, 0, 4), err: txn.ErrProducerFenced}, {raw: end(batch.ControlAbort, 0, 5), first: 2},
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, _ := newProducer(t, nil)
			for i, s := range c.steps {
				end := p.EndOffset()
				info, err := p.AppendBatch(s.raw)
				if !errors.Is(err, s.err) || err != nil && (!errors.Is(err, txn.ErrInvalidBatch) || p.EndOffset() != end) {
					t.Fatalf("step %d: %v, want %v; end offset %d", i, err, s.err, p.EndOffset())
				}
				if err == nil && (info.FirstOffset != s.first || info.Duplicate != s.dup || s.dup && p.EndOffset() != end) {
					t.Fatalf("step %d: %+v, end offset %d, want %+v", i, info, p.EndOffset(), s)
				}
			}
		})
	}
}

// TestExpiredProducers checks that old producers are forgotten unless they have an open transaction. A producer is old after
// producer.id.expiration.ms without a record. Beyond 100,000 producers, a log first forgets those that have been idle for
// longest.
func TestExpiredProducers(t *testing.T) {
	p, _ := newProducer(t, nil)
	for _, raw := range [][]byte{testbatch.Sent(t, 1000, false, 1, 0, 0, 1), testbatch.Sent(t, 1000, true, 2, 0, 0, 1)} {
		if _, err := p.AppendBatch(raw); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 { // the first call keeps those that have written before it
		p.ExpireIdleProducers(1001)
	}
	if _, err := p.AppendBatch(testbatch.Sent(t, 1000, false, 1, 0, 9, 1)); err != nil {
		t.Errorf("append as a forgotten producer: %v", err)
	}
	if _, err := p.AppendBatch(testbatch.Sent(t, 1000, true, 2, 0, 9, 1)); !errors.Is(err, txn.ErrOutOfOrderSequence) {
		t.Errorf("a producer with an open transaction: %v", err)
	}
}

// TestUnreadAbort checks that the cleaner knows that a transaction was aborted, even if nobody has
// read its end yet.
func TestUnreadAbort(t *testing.T) {
	p, _ := newProducer(t, nil)
	for _, raw := range [][]byte{testbatch.Sent(t, 1000, true, 1, 0, 0, 1), testbatch.Ended(t, batch.ControlAbort, 1, 0, 0, 1000)} {
		if _, err := p.AppendBatch(raw); err != nil {
			t.Fatal(err)
		}
	}
	if aborted, err := p.Txns.AbortedBetween(0, p.EndOffset()); err == nil && len(aborted) != 1 {
		t.Errorf("%v, %v", aborted, err)
	}
}
