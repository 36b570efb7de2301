package txn

import (
	"errors"
	"math"

	"klogfs/batch"
	"klogfs/logstore/segment"
)

// maxMarkerSize is a size in bytes that the batch of a marker never exceeds.
const maxMarkerSize = 128

// damagedPart is a damaged part of a segment.
type damagedPart struct {
	pos, stop     int64 // its bytes
	before, after int64 // the offsets that its records can have: from before up to after
	// single is set if the part is surely one batch. header is the header of that batch, as far as
	// it can be read.
	single bool
	header batch.Header
	cause  error
}

// newDamagedPart describes the present step of a walk, which is a damaged one.
func newDamagedPart(w *segment.Walker) (damagedPart, error) {
	d := damagedPart{pos: w.Pos, stop: w.Stop, before: w.Before, after: math.MaxInt64, cause: w.Err}
	behind, err1 := w.Segment.Peek(w.Stop, w.End)
	here, err2 := w.Segment.Peek(w.Pos, w.End)
	if err := errors.Join(err1, err2); err != nil {
		return d, err
	}
	if next, err := batch.ParseHeader(behind); err == nil {
		d.after = next.BaseOffset
	}
	if h, err := batch.ParseHeader(here); err == nil {
		d.header = h
		d.single = h.BaseOffset == d.before && h.NextOffset() == d.after
	}
	d.single = d.single || batch.StatedSize(here) == d.stop-d.pos
	return d, nil
}

// damaged updates the state after a damaged part of the log, in which transactions may have ended.
// If only one bit of a marker is wrong, the marker is still known. The transaction index may have
// other aborted transactions. The rest is in doubt.
func (st *State) damaged(log Log, w *segment.Walker) error {
	log.CountCorruption(w.Err)
	if len(st.Open) == 0 {
		return nil
	}
	d, err := newDamagedPart(w)
	if err != nil || d.single && d.stop-d.pos > maxMarkerSize {
		return err // no marker is that large
	}
	if repaired, err := st.addRepaired(w.Segment, &d); repaired || err != nil {
		return err
	}
	aborts, whole := w.Segment.ReadAborted()
	ended, later := false, map[int64]bool{}
	for _, a := range aborts {
		first, ok := st.Open[a.ProducerID]
		switch {
		case !ok || a.FirstOffset > first || a.LastOffset < d.before:
		case a.LastOffset < d.after:
			st.end(a.ProducerID, a.LastOffset, nil)
			ended = true
		default:
			later[a.ProducerID] = true
		}
	}
	if !d.single || !ended {
		st.addDoubt(&d, whole, later)
	}
	return nil
}

// addRepaired tries to repair the damaged part by changing one bit. If that gives a right batch, it
// adds the batch and returns true.
func (st *State) addRepaired(s *segment.Segment, d *damagedPart) (bool, error) {
	if d.stop-d.pos > maxMarkerSize {
		return false, nil
	}
	b := make([]byte, d.stop-d.pos)
	if err := s.ReadFull(b, d.pos); err != nil {
		return false, err
	}
	var dec batch.Decoder
	var recs batch.Records
	repaired := batch.Mend(b) && dec.Decode(b, &recs) == nil
	if h := recs.Header; repaired && h.Attributes.Control() {
		h.BaseOffset = d.before // no checksum covers it
		st.add(&h, markerIn(&recs))
	}
	return repaired, nil
}

// addDoubt ends the transactions that may have ended in the damaged part. If that is a single
// batch, its header may tell which one. whole is set if the transaction index is complete. The
// transactions of the producers in later ended after the damaged part.
func (st *State) addDoubt(d *damagedPart, whole bool, later map[int64]bool) {
	h := &d.header
	_, open := st.Open[h.ProducerID]
	marker := d.single && open && !later[h.ProducerID] && h.Attributes.Transactional() && h.Attributes.Control()
	switch {
	case d.single && h.Magic == batch.Magic && !h.Attributes.Control() && h.MaxTimestamp != 0 && (h.BaseSequence >= 0 || h.ProducerID == -1):
		// Data. One wrong bit can't make a marker look like that: it has a producer ID, but no
		// sequence number. Zeros from the attributes to the sequence number would also cover the timestamp.
	case marker && whole:
		st.commit(h.ProducerID) // an aborted one would be in the index
	case marker:
		st.end(h.ProducerID, d.before, d.cause)
	default:
		for producer := range st.Open {
			if !later[producer] {
				st.end(producer, d.before, d.cause)
			}
		}
	}
}
