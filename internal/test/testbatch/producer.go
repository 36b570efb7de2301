package testbatch

import (
	"encoding/binary"
	"fmt"
	"testing"

	"klogfs/batch"
)

// Sent returns a batch of empty records as a producer with an ID sends it.
func Sent(tb testing.TB, timestamp int64, transactional bool, id int64, epoch int16, sequence int32, records int) []byte {
	tb.Helper()
	opts := batch.BuilderOptions{Producer: &batch.Producer{ID: id, Epoch: epoch, BaseSequence: sequence}, Transactional: transactional}
	return New(tb, opts, Keyed(timestamp, make([]string, records)...))
}

// Ended returns the control batch with which a coordinator ends a producer's transaction.
func Ended(tb testing.TB, kind batch.ControlType, producer int64, epoch int16, coordinatorEpoch int32, timestamp int64) []byte {
	tb.Helper()
	value := binary.BigEndian.AppendUint32(make([]byte, 2), uint32(coordinatorEpoch))
	opts := batch.BuilderOptions{Producer: &batch.Producer{ID: producer, Epoch: epoch, BaseSequence: -1}, Transactional: true, Control: true}
	return New(tb, opts, func(b *batch.Builder) { b.Append(timestamp, kind.Key(), value, nil) })
}

// Txn returns a batch of a producer's transaction at an offset. Each value is "v" and the offset.
func Txn(tb testing.TB, base, producer int64, records int) []byte {
	tb.Helper()
	opts := batch.BuilderOptions{Transactional: true, Producer: &batch.Producer{ID: producer}}
	return At(tb, base, opts, func(b *batch.Builder) {
		for i := range records {
			b.AppendValue(1000, fmt.Appendf(nil, "v%d", base+int64(i)))
		}
	})
}

// Marker returns the control batch at an offset that ends a producer's transaction.
func Marker(tb testing.TB, base, producer int64, kind batch.ControlType) []byte {
	tb.Helper()
	return place(Ended(tb, kind, producer, 0, 0, 1000), base)
}
