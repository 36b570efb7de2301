package check

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// checkTxnIndexes compares the transaction indexes with the markers in the log.
func (l *logCheck) checkTxnIndexes() error {
	if l.pass.quick {
		return nil
	}
	if err := l.Txns.Refresh(); err != nil {
		return err
	}
	for _, s := range l.Segments() {
		c := segmentCheck{logCheck: l, seg: s}
		if err := ignoreGone(c.checkTxnIndex()); err != nil {
			return err
		}
	}
	return nil
}

// checkTxnIndex compares the transaction index with the aborted transactions that end in the segment.
// Each of them must have an entry, and there must be no other entries.
func (c *segmentCheck) checkTxnIndex() error {
	file, err := layout.ReadRegular(c.seg.Env.Disk, c.seg.Path(layout.SuffixTxn))
	if errors.Is(err, fs.ErrNotExist) && (c.seg.HasSwapSuffix() || c.seg.Next() <= c.LogStartOffset()) {
		return nil // the segment is being renamed or deleted, and its indexes come first
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.report(layout.SuffixTxn, -1, err.Error(), recoverByRestore, true)
		return nil
	}
	missing := c.Txns.AbortedIn(c.seg.Base, c.seg.Next())
	previous := int64(-1)
	for at := 0; at < len(file); at += index.AbortedTxnSize {
		e, err := index.ParseAbortedTxn(file[at:])
		if err == nil && e.LastOffset >= c.seg.Next() {
			return nil // written after the log was read
		}
		var problem string
		switch {
		case err != nil:
			problem = err.Error()
		case e.LastOffset <= previous:
			problem = fmt.Sprintf("offset %d is not after offset %d of the previous entry", e.LastOffset, previous)
		case e.LastOffset >= c.LogStartOffset():
			if problem, err = c.txnProblem(missing, e); err != nil {
				return err
			}
		}
		if problem != "" {
			c.reportTxnIndex(int64(at), fmt.Sprintf("entry %d: %s", at/index.AbortedTxnSize, problem))
			return nil
		}
		previous = e.LastOffset
		delete(missing, e.LastOffset)
	}
	if len(missing) > 0 {
		first := slices.Min(slices.Collect(maps.Keys(missing)))
		c.reportTxnIndex(int64(len(file)), fmt.Sprintf("it lacks %d aborted transactions: the first is of producer %d and ends at offset %d",
			len(missing), missing[first].ProducerID, first))
	}
	return nil
}

// reportTxnIndex is like reportIndex. But no reader rebuilds a transaction index, so only a recovery does.
func (c *segmentCheck) reportTxnIndex(position int64, problem string) {
	if c.willRecover() {
		c.report(layout.SuffixTxn, position, problem, recoverIndex, false)
		return
	}
	c.report(layout.SuffixTxn, position, problem, recoverByRestore, true)
}

// txnProblem returns how an entry differs from the log, "" if it doesn't. If the first records of the
// transaction were cleaned or deleted, the log has a later first offset. If all were, it has only the
// marker.
func (c *segmentCheck) txnProblem(aborted map[int64]index.AbortedTxn, e index.AbortedTxn) (string, error) {
	log, ok := aborted[e.LastOffset]
	if !ok || log.ProducerID != e.ProducerID {
		marked, err := hasAbortMarker(c.seg, e.LastOffset, e.ProducerID)
		if err != nil || marked {
			return "", err
		}
		return fmt.Sprintf("the log has no aborted transaction of producer %d that ends at offset %d", e.ProducerID, e.LastOffset), nil
	}
	if e.FirstOffset == log.FirstOffset && e.LastStableOffset == log.LastStableOffset {
		return "", nil
	}
	_, cleaned := c.cleanedTo()
	complete := c.LogStartOffset() == 0 && !cleaned
	if e.FirstOffset > log.FirstOffset || complete && e.FirstOffset != log.FirstOffset {
		return fmt.Sprintf("the transaction of producer %d that ends at offset %d begins at %d, not at %d", e.ProducerID, e.LastOffset, log.FirstOffset, e.FirstOffset), nil
	}
	if e.LastStableOffset > log.LastStableOffset || complete {
		return fmt.Sprintf("the last stable offset at offset %d is %d, not %d", e.LastOffset, log.LastStableOffset, e.LastStableOffset), nil
	}
	return "", nil
}

// hasAbortMarker reports whether the segment has a producer's abort marker at an offset.
func hasAbortMarker(s *segment.Segment, offset, producer int64) (bool, error) {
	pos, err := s.SeekOffset(offset)
	if err != nil {
		return false, err
	}
	w := s.Walk(pos)
	defer w.Close()
	d := batch.NewDecoding()
	defer d.Release()
	for w.Next() && w.Header.BaseOffset <= offset {
		if w.Err != nil || w.Header.BaseOffset != offset || w.Header.ProducerID != producer || !w.Header.Attributes.Control() {
			continue
		}
		var r batch.Record
		if err := w.Decode(&d.Decoder, &d.Records); err != nil || !d.Records.Next(&r) {
			break // checkBatches reports the damage
		}
		kind, err := batch.ParseControl(r.Key)
		return err == nil && kind == batch.ControlAbort, nil
	}
	return false, w.IOErr
}
