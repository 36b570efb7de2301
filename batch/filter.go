package batch

import "fmt"

// Retention tells a Filter which records to keep.
type Retention struct {
	// Keep reports whether a record stays. The record's slices are only valid during the
	// call.
	Keep func(*Record) bool
	// KeepEmpty makes Filter keep the header of a batch if no records stay. So its offsets
	// and its producer are not lost.
	KeepEmpty bool
	// Horizon is the delete horizon for batches with tombstones that don't have one yet, in
	// milliseconds since 1970. With −1, they get none.
	Horizon int64
	// Marker makes Filter also set Horizon in a batch without tombstones: a marker of a
	// transaction that has no records left.
	Marker bool
}

// Filter copies batches without some of their records, as a broker's cleaner does
// (org.apache.kafka.common.record.MemoryRecords.filterTo). The remaining records keep their
// offsets, producer, codec and timestamps. Batches of formats 0 and 1 are converted to
// format 2. The zero value is ready to use. A Filter is not safe for concurrent use.
type Filter struct {
	// Decoder decodes the batches.
	Decoder Decoder

	recs   Records
	kept   []Record
	packed []byte
	compressors
}

// Filtered has the number of records that a batch had, and the number of records that stay.
type Filtered struct{ Read, Kept int }

// Append filters the batch at the start of b and appends the result to dst. If nothing
// changes, it appends the same bytes. If nothing is left, it appends nothing. If the batch
// is damaged, it returns a *CorruptionError and the original dst.
func (f *Filter) Append(dst, b []byte, r *Retention) ([]byte, Filtered, error) {
	var n Filtered
	if err := f.Decoder.Decode(b, &f.recs); err != nil {
		return dst, n, err
	}
	tombstones := false
	f.kept = f.kept[:0]
	var rec Record
	for f.recs.Next(&rec) {
		n.Read++
		if r.Keep(&rec) {
			f.kept = append(f.kept, rec)
			tombstones = tombstones || rec.Value == nil
		}
	}
	if err := f.recs.Err(); err != nil {
		return dst, n, err
	}
	n.Kept = len(f.kept)
	h := &f.recs.Header
	setHorizon := (tombstones || r.Marker) && !h.Attributes.HasDeleteHorizon() && r.Horizon != -1
	switch {
	case n.Kept == 0 && r.KeepEmpty:
		return AppendEmpty(dst, h), n, nil
	case n.Kept == 0:
		return dst, n, nil
	case n.Kept == n.Read && !setHorizon && h.Magic == Magic:
		return append(dst, b[:h.Size()]...), n, nil
	}
	out, err := f.rewrite(dst, setHorizon, r.Horizon)
	return out, n, err
}

// rewrite appends a batch with the kept records. If it has a delete horizon, the timestamps
// are relative to it (KIP-534).
func (f *Filter) rewrite(dst []byte, setHorizon bool, horizon int64) ([]byte, error) {
	h := f.recs.Header
	first, last := &f.kept[0], &f.kept[len(f.kept)-1]
	if h.Magic < Magic {
		h.BaseOffset, h.LastOffsetDelta = first.Offset, int32(last.Offset-first.Offset)
	}
	h.Attributes &= knownAttributes
	switch {
	case setHorizon:
		h.BaseTimestamp = horizon
		h.Attributes |= deleteHorizonBit
	case !h.Attributes.HasDeleteHorizon():
		h.BaseTimestamp = first.Timestamp
	}
	var header [HeaderSize]byte
	start, newest := len(dst), int64(-1)
	out := append(dst, header[:]...)
	for i := range f.kept {
		rec := &f.kept[i]
		newest = max(newest, rec.Timestamp)
		out = rec.append(out, rec.Timestamp-h.BaseTimestamp, int32(rec.Offset-h.BaseOffset))
	}
	if codec := h.Attributes.Codec(); codec != CodecNone {
		var err error
		if f.packed, err = f.compress(codec, 0, f.packed[:0], out[start+HeaderSize:]); err != nil {
			return dst, fmt.Errorf("filter record batch: %w", err)
		}
		out = append(out[:start+HeaderSize], f.packed...)
	}
	h.MaxTimestamp, h.Count = newest, int32(len(f.kept))
	h.put(out[start:])
	return out, nil
}

// append encodes the record.
func (r *Record) append(dst []byte, timestampDelta int64, offsetDelta int32) []byte {
	size := 1 + varlongSize(timestampDelta) + varintSize(offsetDelta) + nullableSize(r.Key) + nullableSize(r.Value) +
		varintSize(r.headerCount) + len(r.headers)
	dst = appendVarint(dst, int32(size))
	dst = append(dst, 0) // attributes
	dst = appendVarlong(dst, timestampDelta)
	dst = appendVarint(dst, offsetDelta)
	dst = appendNullable(dst, r.Key)
	dst = appendNullable(dst, r.Value)
	dst = appendVarint(dst, r.headerCount)
	return append(dst, r.headers...)
}

// AppendEmpty appends a batch without records that keeps the offsets, the producer, the
// leader epoch and the largest timestamp of the batch with the header h
// (DefaultRecordBatch.writeEmptyHeader).
func AppendEmpty(dst []byte, h *Header) []byte {
	var header [HeaderSize]byte
	start := len(dst)
	dst = append(dst, header[:]...)
	empty := *h
	empty.Attributes &= logAppendTimeBit | transactionalBit | controlBit
	empty.BaseTimestamp, empty.Count = -1, 0
	empty.put(dst[start:])
	return dst
}
