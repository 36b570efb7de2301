package partition

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"

	"klogfs/batch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Discarded describes what DiscardCorrupt has removed from a log.
type Discarded struct {
	// The number of damaged stretches, of the offsets that their records had at most, and of their
	// bytes.
	Stretches int
	Offsets   int64
	Bytes     int64
	// Corrected is the number of batches whose wrong length or format version was corrected.
	Corrected int
}

// damagedStretch is a range of bytes without a valid batch, and the offsets that are missing
// because of it.
type damagedStretch struct {
	pos, stop   int64
	first, next int64
	// frame is set if only the length or the format version of a batch is wrong. It replaces the
	// bytes.
	frame []byte
	// kept is the file with the removed bytes, or "" if they are zeros.
	kept string
}

// DiscardCorrupt removes damage from our own log. It copies the damaged bytes to files beside the
// segment, and replaces them with a batch that has their offsets but no records. The change takes
// effect when the store is opened the next time. As with the cleaner, after a crash the log is
// either unchanged or without the damage. Nobody may append meanwhile.
func (p *Log) DiscardCorrupt() (Discarded, error) {
	var all Discarded
	if !p.Env.Own {
		return all, fmt.Errorf("%s: %w", p.Name(), ErrReadOnly)
	}
	segs := p.Segments()
	for i, s := range segs {
		end := max(s.Next(), p.Durable())
		if i+1 < len(segs) {
			end = segs[i+1].Base
		}
		found, err := p.damagedStretches(s, end)
		if err == nil && len(found) > 0 {
			err = p.writeWithout(s, found)
		}
		if err != nil {
			return all, fmt.Errorf("discard damage of %s: %w", s.Path(layout.SuffixLog), err)
		}
		for _, d := range found {
			if d.frame != nil {
				all.Corrected++
				p.Env.Log.Warn("corrected the length of a record batch", slog.Int64("segment", s.Base), slog.Int64("position", d.pos))
				continue
			}
			all.Stretches++
			all.Offsets += d.next - d.first
			all.Bytes += d.stop - d.pos
			p.Env.Log.Warn("discarded damaged bytes", slog.Int64("segment", s.Base), slog.Int64("position", d.pos),
				slog.Int64("bytes", d.stop-d.pos), slog.Int64("from-offset", d.first), slog.Int64("to-offset", d.next), slog.String("kept", d.kept))
		}
	}
	return all, nil
}

// damagedStretches finds the damage in a segment. end is the offset where the next segment begins
// or, for the last one, up to which the log was durable.
func (p *Log) damagedStretches(s *segment.Segment, end int64) ([]damagedStretch, error) {
	info, err := s.Env.Disk.Stat(s.Path(layout.SuffixLog))
	if err != nil {
		return nil, err
	}
	w := s.WalkTo(0, info.Size, math.MaxInt64)
	defer w.Close()
	d := batch.NewDecoding()
	defer d.Release()
	var found []damagedStretch
	next, open := s.Base, false
	for w.Next() {
		err := w.Err
		if err == nil {
			if err = w.Decode(&d.Decoder, &d.Records); err == nil {
				err = d.Records.Validate()
			}
		}
		switch {
		case w.IOErr != nil:
			return nil, w.IOErr
		case err != nil && open:
			found[len(found)-1].stop = w.Stop
		case err != nil:
			found, open = append(found, damagedStretch{pos: w.Pos, stop: w.Stop, first: next, next: next}), true
		default:
			if open {
				found[len(found)-1].next = max(next, w.Header.BaseOffset)
			}
			if w.Restored {
				frame := w.Header.Frame()
				found = append(found, damagedStretch{pos: w.Pos, stop: w.Pos + int64(len(frame)), frame: frame})
			}
			next, open = w.Header.NextOffset(), false
		}
	}
	if open {
		found[len(found)-1].next = max(next, end)
	} else if w.IOErr == nil && p.Missing(w) != nil {
		found = append(found, damagedStretch{pos: w.Stop, stop: w.Stop, first: next, next: end})
	}
	return found, w.IOErr
}

// writeWithout writes a file that will replace the segment at the next start. It has the batches of
// the segment and, for each damaged stretch, a batch without records.
func (p *Log) writeWithout(s *segment.Segment, damage []damagedStretch) error {
	log, err := s.File.Acquire()
	if err != nil {
		return err
	}
	defer s.File.Release()
	cleaned := s.Path(layout.SuffixLog) + layout.SuffixCleaned
	out, err := s.Env.Disk.Create(cleaned)
	if err == nil {
		err = errors.Join(p.copyWithout(s, out, log, damage), out.Sync(), out.Close())
	}
	if err == nil {
		err = s.Env.Disk.Rename(cleaned, s.Path(layout.SuffixLog)+layout.SuffixSwap)
	}
	if err != nil {
		return err
	}
	return s.Env.Disk.SyncDir(s.Env.Dir)
}

func (p *Log) copyWithout(s *segment.Segment, out, log disk.File, damage []damagedStretch) error {
	if err := out.Truncate(0); err != nil {
		return err
	}
	w := io.NewOffsetWriter(out, 0)
	from := int64(0)
	for i := range damage {
		d := &damage[i]
		if _, err := io.Copy(w, io.NewSectionReader(log, from, d.pos-from)); err != nil {
			return err
		}
		b, err := p.replacement(s, log, d)
		if err == nil {
			_, err = w.Write(b)
		}
		if err != nil {
			return err
		}
		from = d.stop
	}
	info, err := log.Stat()
	if err == nil {
		_, err = io.Copy(w, io.NewSectionReader(log, from, info.Size-from))
	}
	return err
}

// replacement returns the bytes that replace a damaged stretch. First it saves the damaged ones to a
// file, whose name it stores in kept.
func (p *Log) replacement(s *segment.Segment, log disk.File, d *damagedStretch) ([]byte, error) {
	if d.frame != nil {
		return d.frame, nil
	}
	var err error
	if d.kept, err = p.saveTail(s, log, d.pos, d.stop); err != nil {
		return nil, err
	}
	return emptyBatches(d.first, d.next, p.epochs)
}

// emptyBatches is like emptyBatch, with a batch for each leader epoch. A mirror would take a batch that goes on after the
// end of its epoch for lost records, and fetch it again for ever.
func emptyBatches(first, next int64, epochs []layout.Epoch) (all []byte, _ error) {
	for first < next {
		end := next
		for _, e := range epochs {
			if e.StartOffset > first {
				end = min(end, e.StartOffset)
			}
		}
		b, err := emptyBatch(first, end, max(EpochAt(epochs, first), 0))
		if err != nil {
			return nil, err
		}
		all = append(all, b...)
		first = end
	}
	return all, nil
}

// emptyBatch returns a batch without records that has the offsets from first up to, but not
// including, next. It returns nil if there are none, and ErrInvalidBatch if there are more than a
// batch can have. Then a base offset is wrong, which no checksum covers.
func emptyBatch(first, next int64, epoch int32) ([]byte, error) {
	delta := next - first - 1
	switch {
	case delta < 0:
		return nil, nil
	case delta > math.MaxInt32:
		return nil, fmt.Errorf("%d offsets are missing from %d on: %w", delta+1, first, txn.ErrInvalidBatch)
	}
	var b batch.Builder
	b.Begin(nil, batch.BuilderOptions{})
	raw, err := b.Finish()
	if err != nil {
		return nil, err
	}
	batch.SetBaseOffset(raw, first)
	batch.SetLastOffsetDelta(raw, int32(delta))
	batch.SetPartitionLeaderEpoch(raw, epoch)
	return raw, nil
}
