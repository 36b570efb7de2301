package logcopy

import (
	"time"

	"klogfs/batch"
	"klogfs/index"
)

// A broker searches by time only in the first segment that is new enough. If that segment has its newest timestamp from a
// deleted record or from an empty batch, the search can find nothing, although later segments have newer records. So each
// segment of a copy gets the time of its newest live record, by which retention then goes, too.

// hidesLater reports whether no record from the log start offset on has the newest timestamp of a segment. It usually reads
// only a few headers.
func (c *copier) hidesLater(s *writtenSegment) (bool, error) {
	hides := s.newest >= 0
	if !hides {
		return false, nil
	}
	err := c.scanWhile(s, s.beforeNewest, func(batches *batch.Scanner) (bool, error) {
		h := *batches.Header()
		if h.MaxTimestamp < s.newest || h.LastOffset() < c.Start {
			return true, nil
		}
		if c.beginsBeforeStart(s, &h) {
			var err error
			if _, h, err = c.withoutDeleted(batches); err != nil {
				return false, err
			}
		}
		hides = isEmpty(&h) || h.MaxTimestamp < s.newest
		return hides, nil
	})
	return hides, err
}

func (c *copier) beginsBeforeStart(s *writtenSegment, h *batch.Header) bool {
	return max(s.base, h.LeastOffset()) < c.Start
}

// withoutDeleted returns the current batch without the records below the log start offset.
func (c *copier) withoutDeleted(batches *batch.Scanner) ([]byte, batch.Header, error) {
	b, err := batches.Batch()
	if err != nil {
		return nil, batch.Header{}, err
	}
	isLive := func(r *batch.Record) bool { return r.Offset >= c.Start }
	retention := batch.Retention{Keep: isLive, KeepEmpty: true, Horizon: index.NoTimestamp}
	var filter batch.Filter
	b, _, err = filter.Append(nil, b, &retention)
	if err != nil {
		return nil, batch.Header{}, err
	}
	h, err := batch.ParseHeader(b)
	return b, h, err
}

// removeDeleted removes the records below the log start offset, if the first segment would hide later ones.
func (c *copier) removeDeleted() error {
	s := &c.written[0]
	if len(c.written) == 1 || s.base >= c.Start {
		return nil
	}
	if hides, err := c.hidesLater(s); err != nil || !hides {
		return err
	}
	if err := c.forgetBelow(s, c.Start); err != nil {
		return err
	}
	if c.written[1].base <= c.Start { // only the markers of open transactions follow
		c.written = c.written[1:]
		return c.removeSegment(s.base)
	}
	head, err := c.findLiveHead(s)
	if err != nil {
		return err
	}
	s.modified = time.UnixMilli(s.newest) // its age stays if only records without timestamps are left
	return c.replaceHead(s, head)
}

// findLiveHead returns the head that makes a segment begin at the log start offset.
func (c *copier) findLiveHead(s *writtenSegment) (newHead, error) {
	head := newHead{base: c.Start, replaces: s.size}
	offsets := sequence{next: s.base}
	err := c.scanWhile(s, 0, func(batches *batch.Scanner) (bool, error) {
		h := batches.Header()
		if err := offsets.add(h); err != nil {
			return false, err
		}
		c.result.Cleaned = c.result.Cleaned || offsets.hasGaps // the rest of the segment may not show that
		if h.LastOffset() < c.Start {
			return true, verifyChecksum(batches)
		}
		head.replaces = batches.Pos()
		if !c.beginsBeforeStart(s, h) {
			return false, nil
		}
		head.replaces += int64(h.Size())
		live, header, err := c.withoutDeleted(batches)
		isNeedless := isEmpty(&header) && c.result.Cleaned && !isLastOfProducer(c.producers.LastRecords(), &header)
		if !isNeedless || head.replaces == s.size { // the last batch may be the end of the log
			head.batches = live
			head.base = min(header.BaseOffset, c.Start)
		}
		return false, err
	})
	return head, err
}

// backdateEmpty gives empty batches the time of the newest record in their segment, if they would hide later segments.
func (c *copier) backdateEmpty(s *writtenSegment) error {
	if hides, err := c.hidesLater(s); err != nil || !hides {
		return err
	}
	newest := int64(index.NoTimestamp)
	err := c.scan(s, 0, func(_ int64, h *batch.Header) {
		if !isEmpty(h) {
			newest = max(newest, h.MaxTimestamp)
		}
	})
	if err != nil || newest < 0 {
		return err
	}
	err = c.scanWhile(s, 0, func(batches *batch.Scanner) (bool, error) {
		h := *batches.Header()
		if h.MaxTimestamp <= newest || h.Size() != batch.HeaderSize {
			return true, nil
		}
		h.MaxTimestamp = newest
		return true, c.overwrite(s, batches.Pos(), batch.AppendEmpty(nil, &h))
	})
	if err != nil {
		return err
	}
	return c.reindex(s)
}
