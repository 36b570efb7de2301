package partition

import (
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/layout"
	"klogfs/logstore/shifts"
)

// RemoveOverlap removes the first of some batches that were fetched from the last offset of the log on, unless the
// leader's cleaner has done that. It returns ErrOtherHistory if the log ends with a different batch. It
// records that for CheckHistory, because the leader will delete the evidence.
func (p *Log) RemoveOverlap(f *Fetched) error {
	last, leaders := p.EndOffset()-1, &f.Headers[0]
	if leaders.BaseOffset > last {
		return nil
	}
	own, err := Retry(p, func() (*batch.Header, error) { return p.headerAt(last) })
	if err != nil {
		return err
	}
	if leaders.LastOffset() != last || own != nil && !shifts.MayBeSame(own, leaders, p.Env.Config.Load().Compact) {
		if err := layout.ReplaceFile(p.Env.Disk, p.Path(layout.OtherHistoryFile), nil); err != nil {
			return err
		}
		return p.otherHistory()
	}
	f.Data, f.Headers = f.Data[leaders.Size():], f.Headers[1:]
	return nil
}

// CheckHistory returns ErrOtherHistory if RemoveOverlap has ever done so.
func (p *Log) CheckHistory() error {
	if _, err := p.Env.Disk.Stat(p.Path(layout.OtherHistoryFile)); err != nil {
		return layout.IgnoreMissing(err)
	}
	return p.otherHistory()
}

func (p *Log) otherHistory() error {
	return fmt.Errorf("%w: it has another record batch at offset %d", ErrOtherHistory, p.EndOffset()-1)
}

// headerAt returns the header of the batch that ends at an offset. It is nil if that was cleaned away or is damaged.
func (p *Log) headerAt(last int64) (found *batch.Header, err error) {
	if known := p.knownLastBatch(); known != nil && known.LastOffset() == last {
		return known, nil
	}
	segs := p.Segments()
	s := segs[segmentsBelow(segs, last)]
	pos, err := s.SeekOffset(last)
	if err != nil {
		return nil, err
	}
	w := s.Walk(pos)
	defer w.Close()
	for found == nil && w.Next() {
		if w.Err == nil && w.Header.LastOffset() == last {
			found = new(w.Header)
		}
	}
	return found, w.IOErr
}
