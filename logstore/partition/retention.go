package partition

import (
	"errors"

	"klogfs/logstore/config"
)

// ApplyRetention deletes the segments that the configuration of their topics no longer retains.
func ApplyRetention(e *Env, logs []*Log, now int64) error {
	for {
		before := e.Removed.Segments.Load()
		err := retainOnce(e, logs, now)
		// A full disk may have room to roll only a few logs at a time.
		if !IsFull(err) || e.Removed.Segments.Load() == before {
			return err
		}
	}
}

func retainOnce(e *Env, logs []*Log, now int64) error {
	var errs []error
	starts := map[*Log]int64{}
	for _, p := range logs {
		start, err := p.retainedFrom(now)
		if err != nil && !p.Deleted() {
			errs = append(errs, err)
		} else if err == nil && segmentsBelow(p.Segments(), start) > 0 {
			starts[p] = start
		}
	}
	return errors.Join(append(errs, removeHeads(e, starts))...)
}

// retainedFrom returns the log start offset that the topic's configuration asks for
// (UnifiedLog.deleteOldSegments). A log loses whole segments, oldest first. If the active segment
// should be deleted as well, retainedFrom rolls the log.
func (p *Log) retainedFrom(now int64) (int64, error) {
	c, start, end := p.Env.Config.Load(), p.LogStartOffset(), p.EndOffset()
	if !c.Delete {
		return start, nil // deleteLogStartOffsetBreachedSegments
	}
	if p.isWorthRolling(start) {
		return p.rollToDelete(start)
	}
	segs := p.Segments()
	segs = segs[segmentsBelow(segs, start):]
	excess := -c.RetentionBytes
	for _, s := range segs {
		excess += s.Size()
	}
	for i, s := range segs {
		size := s.Size()
		if i == len(segs)-1 && size == 0 {
			return max(start, s.Base), nil
		}
		if size == 0 {
			continue // it has no age, and goes with the next segment
		}
		// deleteRetentionSizeBreachedSegments, deleteRetentionMsBreachedSegments
		breached := c.RetentionBytes >= 0 && excess >= size
		if !breached && c.RetentionMs >= 0 {
			newest, err := s.LargestTimestamp()
			if err != nil {
				return start, err
			}
			breached = config.SubMs(now, newest) > c.RetentionMs
		}
		if !breached {
			return start, nil
		}
		excess -= size
		start = max(start, s.Next())
	}
	return p.rollToDelete(end)
}

// rollAt rolls the log if it still ends at the offset end. It returns the log start offset that
// deletes all records below end, and none that were appended meanwhile.
func (p *Log) rollAt(end int64) (int64, error) { return p.rollWith(end, p.rollLocked) }

// rollWith is like rollAt, and calls roll with mu held.
func (p *Log) rollWith(end int64, roll func() error) (int64, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.checkWritable(); err != nil {
		return 0, err
	}
	if s := p.active(); p.EndOffset() == end && s.Size() > 0 {
		if err := roll(); err != nil {
			return 0, err
		}
	}
	return min(p.active().Base, end), nil
}
