package partition

import (
	"fmt"
	"log/slog"

	"klogfs/logstore/segment"
)

// Roll starts a new segment, unless the active one is empty.
func (p *Log) Roll() error {
	_, err := p.rollAt(p.EndOffset())
	return err
}

// rollLocked seals the active segment and creates one at the end of the log. It creates the new
// files before it changes anything else, so if the disk is full, the log stays as it was. The
// caller must hold mu.
func (p *Log) rollLocked() error { return p.rollTo(p.end.Load()) }

// rollTo is like rollLocked, but the new segment begins at an offset, which may be beyond the end.
func (p *Log) rollTo(base int64) error {
	old := p.active()
	if err := p.cutTornTail(); err != nil {
		return err
	}
	if err := old.WriteAborted(); err != nil { // nobody would rebuild that index of a sealed segment
		return fmt.Errorf("roll %s: %w", p.Name(), err)
	}
	// After a truncation, recovery accepts any gap in a cleaned log. A mirror would never fetch what a crash took there.
	if p.Env.Mirror && p.EverCleaned() {
		if err := p.syncLocked(); err != nil {
			return err
		}
	}
	p.untouched = false
	next, err := segment.Create(p.Env, base)
	if err != nil {
		return fmt.Errorf("roll %s: %w", p.Name(), err)
	}
	// The sync of a sealed segment includes this snapshot, so it must exist before.
	p.trySnapshot(next.Base)
	if err := old.FinishIndexes(); err != nil {
		if r := p.Env.Bucket; r != nil {
			r.Verified.Store(false)
		}
		p.Env.Log.Warn("can't complete the index of a rolled segment, will rebuild it on next use",
			slog.Int64("segment", old.Base), slog.Any("cause", err))
	}
	if err := old.Trim(); err != nil {
		p.Env.Log.Warn("can't remove preallocated space from a rolled segment", slog.Int64("segment", old.Base), slog.Any("cause", err))
	}
	old.Seal(next.Base)
	p.observer.Sealed(old)
	segs := p.Segments()
	grown := append(segs[:len(segs):len(segs)], next)
	p.segs.Store(&grown)
	p.end.Store(base)
	p.Shared.Appended.Rolls.Add(1)
	p.Shared.FlushLater(p)
	return nil
}
