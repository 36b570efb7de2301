package txn

import (
	"encoding/binary"
	"errors"

	"klogfs/batch"
	"klogfs/logstore/segment"
)

// Marker is the record of a control batch that commits or aborts a transaction
// (org.apache.kafka.common.record.EndTransactionMarker).
type Marker struct {
	kind             batch.ControlType
	coordinatorEpoch int32
}

// Commits reports whether the marker commits its transaction.
func (m *Marker) Commits() bool { return m.kind == batch.ControlCommit }

// ErrMarker is returned for a control batch that doesn't end a transaction.
var ErrMarker = errors.New("a control batch must have a single record that ends a transaction")

// ParseMarker decodes a marker that ends a transaction. It returns ErrMarker for other control
// records, and for a marker without the epoch of its coordinator.
func ParseMarker(r *batch.Record) (Marker, error) {
	const size = 6 // a version, and the epoch
	kind, err := batch.ParseControl(r.Key)
	if err != nil {
		return Marker{}, err
	}
	if !kind.EndTxn() || len(r.Value) < size {
		return Marker{}, ErrMarker
	}
	return Marker{kind, int32(binary.BigEndian.Uint32(r.Value[2:]))}, nil
}

// ReadMarker returns the marker in the present batch of a walk, or nil if it has none. If the batch
// is damaged, it sets w.Err.
func ReadMarker(w *segment.Walker, d *batch.Decoding) *Marker {
	if !w.Header.Attributes.Control() {
		return nil
	}
	if err := w.Decode(&d.Decoder, &d.Records); err != nil {
		if batch.IsCorruption(err) {
			w.Err = err
		}
		return nil
	}
	return markerIn(&d.Records)
}

// DecodeMarker returns the marker in a control batch, or nil if it has none.
func DecodeMarker(b []byte) (*Marker, error) {
	d := batch.NewDecoding()
	defer d.Release()
	if err := d.Decoder.Decode(b, &d.Records); err != nil {
		return nil, err
	}
	return markerIn(&d.Records), nil
}

// markerIn returns the marker in a control batch, or nil if it has none.
func markerIn(recs *batch.Records) *Marker {
	var r batch.Record
	if !recs.Next(&r) {
		return nil // the cleaner removed it
	}
	marker, err := ParseMarker(&r)
	if err != nil {
		return nil
	}
	return &marker
}

// EncodeMarker returns the control batch that ends a producer's open transaction, as its last coordinator would have
// written it. It has the timestamp of the producer's last batch.
func (ps *Producers) EncodeMarker(producer int64, kind batch.ControlType) ([]byte, error) {
	s := ps.ByID[producer]
	b, _, err := ps.NextMarker(producer, s.Epoch, kind, max(s.timestamp, 0))
	return b, err
}

// NextMarker is like EncodeMarker, with a timestamp, and for any producer. The marker has at least an epoch.
func (ps *Producers) NextMarker(producer int64, epoch int16, kind batch.ControlType, timestamp int64) ([]byte, *Marker, error) {
	m := &Marker{kind: kind}
	if s := ps.ByID[producer]; s != nil {
		epoch, m.coordinatorEpoch = max(epoch, s.Epoch), max(s.coordinatorEpoch, 0)
	}
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{Producer: &batch.Producer{ID: producer, Epoch: epoch, BaseSequence: -1}, Transactional: true, Control: true})
	b.Append(timestamp, kind.Key(), binary.BigEndian.AppendUint32([]byte{0, 0}, uint32(m.coordinatorEpoch)), nil)
	encoded, err := b.Finish()
	return encoded, m, err
}
