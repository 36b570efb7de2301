package logcopy

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// rewriteSegment copies the intact batches of a segment.
func (c *copier) rewriteSegment(ctx context.Context, i int) error {
	s, d, damaged := &c.segs[i], c.decoding, false
	offsets := sequence{next: s.Base, start: c.Start}
	err := c.eachBatch(ctx, i, 0, func(w *segment.Walker) error {
		c.progress(w.Stop - w.Pos)
		err := w.Err
		if err == nil {
			err = w.Decode(&d.Decoder, &d.Records)
		}
		if err == nil {
			err = d.Records.Validate()
		}
		if err == nil && c.opts.Verify {
			err = offsets.addWalked(w)
		}
		if c.rewrite && batch.IsCorruption(err) {
			damaged = true
			return nil
		}
		if err != nil || w.Header.LastOffset() < c.next {
			return err
		}
		c.noteLoss(w.Header.LeastOffset(), damaged)
		if damaged && s.lacksAborts {
			if err := c.abortBefore(w.Header.LeastOffset(), c.openProducers()); err != nil {
				return err
			}
		}
		damaged = false
		return cmp.Or(c.replaceAborts(s, w.Header.LeastOffset()), c.rewriteBatch(w))
	})
	if err == nil && c.opts.Verify {
		err = c.verifyEnd(i, offsets)
	}
	if err != nil {
		return err
	}
	end, last := s.Next(), i == len(c.kept())-1
	if last {
		end = c.End
	}
	c.noteLoss(end, damaged || c.rewrite && !WasCleaned(c.source))
	if err = c.replaceAborts(s, end); err == nil && c.rewrite && !last {
		err = c.abortEndedIn(end, damaged && s.lacksAborts)
	} else if err == nil && damaged && s.lacksAborts {
		err = c.abortBefore(math.MaxInt64, c.openProducers())
	}
	return cmp.Or(err, c.pad(end))
}

// noteLoss records the offsets from the last batch up to end, if they are lost and not just compacted.
func (c *copier) noteLoss(end int64, lost bool) {
	if lost && c.next < end {
		c.result.Lost = append(c.result.Lost, layout.OffsetRange{From: c.next, To: end})
	}
}

func (c *copier) rewriteBatch(w *segment.Walker) error {
	d, h := c.decoding, &w.Header
	d.Buf = slices.Grow(d.Buf[:0], h.Size())[:h.Size()]
	if err := w.Segment.ReadFull(d.Buf, w.Pos); err != nil {
		return err
	}
	if h.Magic == batch.Magic {
		copy(d.Buf, h.Frame()) // the walker may have corrected it
	}
	if h.Magic == batch.Magic && c.opts.Existing {
		batch.SetPartitionLeaderEpoch(d.Buf, 0)
		batch.SetProducerID(d.Buf, c.producerID(h.ProducerID))
	}
	return c.append(d.Buf)
}

// replaceAborts writes the abort markers that damage has destroyed, between the last batch and an offset. Without them,
// the producer's next marker could commit aborted records. No index lists commit markers, so a transaction whose commit
// marker is damaged ends as the producer's next one does.
func (c *copier) replaceAborts(s *frozenSegment, end int64) error {
	first, _ := slices.BinarySearchFunc(s.aborted, c.next, func(e index.AbortedTxn, next int64) int { return cmp.Compare(e.LastOffset, next) })
	for _, e := range s.aborted[first:] {
		if e.LastOffset >= end {
			break
		}
		producer := c.producerID(e.ProducerID)
		if _, open := c.producers.Open[producer]; open && e.LastOffset >= c.next {
			if err := c.endTransaction(producer, batch.ControlAbort, e.LastOffset, c.lastEpoch()); err != nil {
				return err
			}
		}
	}
	return nil
}

// abortEndedIn aborts the transactions whose markers were between the last batch and the segment that begins at an offset.
// Their index may be lost with them, so it isn't known whether they were committed.
func (c *copier) abortEndedIn(end int64, lacksAborts bool) error {
	if c.next >= end {
		return nil
	}
	entries, err := c.source.ReadSnapshot(end)
	if unknown := err != nil; unknown && !lacksAborts && WasCleaned(c.source) {
		return nil // a gap that the cleaner has left says nothing
	}
	ended := slices.DeleteFunc(c.openProducers(), func(producer int64) bool {
		return slices.ContainsFunc(entries, func(e index.ProducerEntry) bool {
			return e.ProducerID == c.sourceID(producer) && e.CurrentTxnFirstOffset >= 0 && e.CurrentTxnFirstOffset < c.next
		})
	})
	return c.abortBefore(end, ended)
}

// abortBefore aborts the transactions of some producers in the lost offsets up to end. Their next markers could commit aborted records.
func (c *copier) abortBefore(end int64, ended []int64) error {
	if int64(len(ended)) > end-c.next {
		return fmt.Errorf("can't tell which transactions have ended in the lost offsets %d to %d: exclude the topic, or restore an earlier state", c.next, end-1)
	}
	for _, producer := range ended {
		c.result.Ended[Aborted]++
		if err := c.endTransaction(producer, batch.ControlAbort, c.next, c.lastEpoch()); err != nil {
			return err
		}
	}
	return nil
}

// pad lets the segment end at an offset, with a batch that has no records. So lost offsets aren't used again, and
// consumers get past them.
func (c *copier) pad(end int64) error {
	if c.next >= end || end-1-c.base > math.MaxInt32 {
		return nil
	}
	empty := batch.Header{Magic: batch.Magic, Length: batch.HeaderSize - batch.LogOverhead, MaxTimestamp: -1, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
	return c.appendNew(batch.AppendEmpty(nil, &empty), end-1, c.lastEpoch())
}
