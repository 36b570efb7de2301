package replicas

import (
	"fmt"
	"path/filepath"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// verify takes the batches of a segment while their checksums are right. It begins at a position, which may be before
// the offset. The batches below trusted have been verified before.
//
// It also verifies those that it passes over: a flipped bit in the header could make a batch seem to end before the offset.
func (g *getter) verify(s *segment.Segment, pos, trusted int64) error {
	w := s.Walk(pos)
	defer w.Close()
	w.Expect(pos + g.MaxBytes + 1)
	var damage error
	valid := span{pos: pos, stop: pos}
	defer func() { g.verified.add(s, valid) }()
	for w.Next() {
		if w.Err == nil && g.result.Size() > 0 && !g.fits(w) {
			return nil
		}
		if w.Err == nil && w.Stop > trusted {
			if _, err := w.Verify(); err != nil {
				return err
			}
		}
		h := &w.Header
		if w.Err == nil && !h.Wrapper() && h.BaseOffset < s.Base && s.Base > g.log.LogStartOffset() {
			w.Err = s.Corruption(w.Pos, batch.ErrOffsetOrder) // no checksum covers the base offset
		}
		if w.Err != nil && g.result.Size() > 0 {
			return nil // the next fetch begins with the damage
		}
		if w.Err != nil {
			g.log.CountCorruption(w.Err)
			damage = w.Err
			continue
		}
		if below := !h.Wrapper() && w.Before < h.BaseOffset && h.BaseOffset <= g.Offset; damage != nil && !below && !g.skip {
			if !h.Wrapper() || h.LastOffset() >= g.Offset {
				return damage
			}
		}
		damage = nil
		if asStored := h.Magic == batch.Magic && !w.Restored; asStored && w.Pos == valid.stop {
			valid.stop, valid.next, valid.transactional = w.Stop, h.NextOffset(), valid.transactional || h.Attributes.Transactional()
		} else if asStored {
			g.verified.add(s, valid)
			valid = span{w.Pos, w.Stop, h.NextOffset(), h.Attributes.Transactional()}
		}
		if h.NextOffset() <= g.Offset {
			continue
		}
		if more, err := g.take(w); !more || err != nil {
			return err
		}
	}
	if w.IOErr != nil || g.result.Size() > 0 {
		return w.IOErr
	}
	if damage == nil {
		damage = g.missing(w)
	}
	if g.log.CountCorruption(damage); g.skip {
		return nil
	}
	return damage
}

// missing returns an error if offsets are missing between a finished walk and the next segment, unless a cleaner may have
// removed them.
func (g *getter) missing(w *segment.Walker) error {
	if err := g.log.Missing(w); err != nil {
		return err
	}
	s, from := w.Segment, max(w.NextOffset, g.log.LogStartOffset())
	if complete, _ := w.Complete(); !complete || from >= s.Next() || g.mayBeCompacted() {
		return nil
	}
	return s.Corruption(w.Stop, fmt.Errorf("offsets %d to %d are missing after it, and the topic isn't compacted", from, s.Next()-1))
}

// mayBeCompacted looks at the topic's policy and at the cleaner's checkpoint. A broker's log without that file may be compacted.
func (g *getter) mayBeCompacted() bool {
	if g.compacted.Load() {
		return true
	}
	tp := g.log.TopicPartition()
	file, err := layout.ReadFile(g.set.disk, filepath.Join(g.log.LogDir(), layout.CleanerFile)) // a broker may have changed it
	offsets, malformed := layout.ParseOffsets(file)
	_, may := offsets[tp]
	if t := g.set.Catalog(false).ByName[tp.Topic]; t == nil || config.Compacts(g.set.TopicConfig(t)["cleanup.policy"].Value) {
		may = true
	} else if err != nil || malformed != nil {
		may = !g.log.Dir.Marked() && !g.log.Dir.Mirror
	}
	g.compacted.CompareAndSwap(false, may)
	return may
}

// mostConverted limits the bytes of a fetch that are in memory.
const mostConverted = 256 << 10

// fits reports whether the current batch of a walk can follow those of the result.
func (g *getter) fits(w *segment.Walker) bool {
	size, inMemory := g.result.Size()+w.Stop-w.Pos, w.Header.Magic < batch.Magic || w.Restored
	return size <= g.MaxBytes && inMemory == (g.result.Bytes != nil) && (!inMemory || size <= mostConverted)
}

// take adds the current batch of a walk to the result, and reports whether more may follow.
func (g *getter) take(w *segment.Walker) (more bool, err error) {
	h, r := &w.Header, &g.result
	if h.LeastOffset() >= g.to || h.Wrapper() && h.LastOffset() >= g.to || r.Size() > 0 && !g.fits(w) {
		return false, nil
	}
	if r.Size() == 0 && int64(h.Size()) > g.MaxBytes && !g.AtLeastOne {
		g.tooLarge = true
		return false, nil
	}
	if r.Size() == 0 {
		g.first = *h
	}
	switch {
	case h.Magic < batch.Magic || w.Restored:
		converted, err := appendConverted(r.Bytes, w)
		if batch.IsCorruption(err) && (r.Size() > 0 || g.skip) {
			g.log.CountCorruption(err)
			return r.Size() == 0, nil
		}
		if err != nil {
			return false, err
		}
		r.Bytes = converted
	case r.File.Size == 0:
		r.File = source.FileRange{Segment: segmentFile{w.Segment, g.log}, Pos: w.Pos, Size: w.Stop - w.Pos}
	default:
		r.File.Size = w.Stop - r.File.Pos
	}
	r.Next, g.transactional = h.NextOffset(), g.transactional || h.Attributes.Transactional()
	g.hasRecords = g.hasRecords || h.Count > 0 || h.Wrapper()
	return true, nil
}

// appendConverted appends the current batch of a walk as clients need it: in format 2, which is all that Kafka 4 knows, and
// with the length and the format version that the walker has restored.
func appendConverted(dst []byte, w *segment.Walker) ([]byte, error) {
	b := make([]byte, w.Header.Size())
	if err := w.Segment.ReadFull(b, w.Pos); err != nil {
		return nil, err
	}
	if w.Restored {
		copy(b, w.Header.Frame())
		return append(dst, b...), nil
	}
	// The filter gives tombstones a delete horizon. With a fixed one, each fetch has the same bytes.
	const never = 253402300799000
	filter := batch.Filter{Decoder: batch.Decoder{Budget: w.Segment.Env.Shared.Budget}}
	defer filter.Decoder.Trim(0)
	dst, _, err := filter.Append(dst, b, &batch.Retention{Keep: func(*batch.Record) bool { return true }, KeepEmpty: true, Horizon: never})
	if batch.IsCorruption(err) {
		err = w.Segment.Corruption(w.Pos, err)
	}
	return dst, err
}
