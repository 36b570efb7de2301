package partition

import (
	"errors"
	"fmt"
	"log/slog"
	"math"

	"klogfs/batch"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// cutTornTail cuts off the torn tail of the active segment, if recovery had no room to save it. If
// there is still no room, it returns an error and changes nothing.
func (p *Log) cutTornTail() error {
	if p.tornSize == 0 {
		return nil
	}
	s := p.active()
	if err := p.cutTail(s, p.tornSize); err != nil {
		return fmt.Errorf("cut the torn tail off %s: %w", s.Path(layout.SuffixLog), err)
	}
	p.tornSize = 0
	return nil
}

// cutTail truncates the file of a segment after its last complete batch. It saves the removed bytes
// to a file beside it, unless they are zeros.
func (p *Log) cutTail(s *segment.Segment, size int64) error {
	f, err := s.File.Acquire()
	if err != nil {
		return err
	}
	defer s.File.Release()
	at := s.Size()
	if p.Env.Mirror && s.Next() >= p.Durable() {
		return f.Truncate(at) // the mirror fetches these bytes again
	}
	kept, err := p.saveTail(s, f, at, size)
	if err != nil {
		return fmt.Errorf("save the tail of %s: %w", s.Path(layout.SuffixLog), err)
	}
	if kept != "" {
		if err := p.recordCut(s, at, size, kept); err != nil {
			return err
		}
	}
	if err := f.Truncate(at); err != nil {
		return err
	}
	if kept != "" {
		p.Env.Log.Warn("incomplete end of the log cut off", slog.Int64("segment", s.Base), slog.Int64("position", at),
			slog.Int64("bytes", size-at), slog.Int64("complete-records", p.cuts[len(p.cuts)-1].Records), slog.String("saved", kept))
	}
	return nil
}

// saveTail copies the bytes from at to size to a new file and returns its name, or "" if all are
// zeros.
func (p *Log) saveTail(s *segment.Segment, f disk.File, at, size int64) (string, error) {
	const piece = 1 << 20
	var out disk.File
	name := ""
	b := make([]byte, piece)
	for pos := at; pos < size; {
		n, err := f.ReadAt(b[:min(piece, size-pos)], pos)
		if n == 0 {
			return "", p.removePartial(name, out, err)
		}
		if out == nil && !batch.AllZeros(b[:n]) {
			name = p.unusedName(fmt.Sprintf("%s.cut-%d", s.Path(layout.SuffixLog), at))
			if out, err = p.Env.Disk.Create(name); err != nil {
				return "", err
			}
		}
		if out != nil {
			if _, err := out.WriteAt(b[:n], pos-at); err != nil {
				return "", p.removePartial(name, out, err)
			}
		}
		pos += int64(n)
	}
	if out == nil {
		return "", nil
	}
	return name, errors.Join(out.Sync(), out.Close())
}

// removePartial deletes an incomplete copy of a tail, for example because the disk is full. The
// next start tries again.
func (p *Log) removePartial(name string, out disk.File, err error) error {
	if out == nil {
		return err
	}
	return errors.Join(err, out.Close(), p.Env.Disk.Remove(name))
}

// unusedName returns the name, or one that is derived from it if there is such a file. Files that
// were saved earlier must not be overwritten.
func (p *Log) unusedName(name string) string {
	for i, candidate := 1, name; ; i++ {
		if _, err := p.Env.Disk.Stat(candidate); err != nil {
			return candidate
		}
		candidate = fmt.Sprintf("%s.%d", name, i)
	}
}

// openTail finds the end of a growing segment.
func (p *Log) openTail(s *segment.Segment, trust bool, durable int64) (batch.StopReason, error) {
	info, err := p.Env.Disk.Stat(s.Path(layout.SuffixLog))
	if err != nil {
		return batch.Unreadable, err
	}
	stop, err := s.OpenTail(info.Size, trust, p.tailRules(s, durable))
	if err == nil && !p.Env.Own && disprovesJump(s, info.Size) {
		p.source.opened = tailState{s, s.Size(), info.Size}
	}
	return stop, err
}

// tailRules returns what is known about records beyond the end of a segment.
func (p *Log) tailRules(s *segment.Segment, durable int64) *segment.TailRules {
	gapless := p.gapless()
	if p.Env.Mirror {
		gapless = math.MaxInt64 // its segments follow each other without gaps, but the batches in them don't
	}
	return &segment.TailRules{
		Durable: durable, Gapless: gapless,
		EpochAt:   func(offset int64) int32 { return EpochAt(p.epochs, offset) },
		Witnesses: func(h *batch.Header, before int64) []int64 { return p.witnesses(s, h, before, durable) },
		Progress: func(bytes int64) error {
			p.bytesRead.Add(bytes)
			if p.Shared.Closed.Load() {
				return layout.ErrClosed
			}
			return nil
		},
		Damaged: p.CountCorruption,
	}
}
