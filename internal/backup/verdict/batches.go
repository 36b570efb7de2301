package verdict

import (
	"context"

	"klogfs/batch"
	"klogfs/internal/backup"
	"klogfs/logstore/layout"
	"klogfs/logstore/shifts"
)

// compareSpan looks for the cluster's batches in the backup. The backup may have more: only a cleaner leaves gaps in the
// cluster's log.
func (c *comparison) compareSpan(ctx context.Context, p *pair, s span) (err error) {
	s.from = max(s.from, p.compared)
	if s.from < s.to && s.bytes == 0 {
		s.bytes, err = c.batchSize(p, s.from)
	}
	for err == nil && s.from < s.to {
		var found mismatch
		err = c.eachChunk(ctx, p, s, func(fetched *chunk) (_ bool, err error) {
			found, err = c.compareChunk(p, fetched)
			return found == mismatch{} && !p.absent.isFull(), err
		})
		switch {
		case err != nil:
		case found.other != nil:
			return found.other
		case found.lacks.To > 0:
			err = c.explainGap(ctx, p, found.lacks)
		case p.absent.isFull():
			err = c.explainAbsent(ctx, p)
		default:
			return nil
		}
		s.from = p.compared
	}
	return err
}

// explainGap returns a difference unless the cluster has deleted some offsets since they were fetched. A mirror follows that.
func (c *comparison) explainGap(ctx context.Context, p *pair, gap layout.OffsetRange) error {
	start, err := c.logStart(ctx, p)
	if err == nil && start < gap.To {
		return differencef("the backup lacks the offsets %d to %d, which the cluster has", max(gap.From, start), gap.To-1)
	}
	p.compared = start
	return err
}

// A mismatch is the first place in a chunk where the backup differs. The zero value means none.
type mismatch struct {
	// lacks has offsets without records, and other is the difference for other records.
	lacks layout.OffsetRange
	other error
}

func (c *comparison) compareChunk(p *pair, fetched *chunk) (mismatch, error) {
	return reading(c, func() (mismatch, error) {
		return withReader(p.log, func(backup *reader) (mismatch, error) {
			m := matcher{pair: p, backup: backup, from: fetched.from, decoding: batch.NewDecoding()}
			defer m.decoding.Release()
			return m.matchChunk(fetched)
		})
	})
}

// matcher compares the batches of a chunk with the backup.
type matcher struct {
	*pair
	backup *reader
	// from is the first offset that counts.
	from     int64
	decoding *batch.Decoding
}

func (m *matcher) matchChunk(fetched *chunk) (mismatch, error) {
	batches := int64(0)
	for h, raw := range batch.All(fetched.Batches) {
		if h.LeastOffset() >= m.commonEnd() {
			break
		}
		if h.LastOffset() < m.from {
			continue
		}
		found, err := m.matchBatch(h, raw)
		if err != nil || found != (mismatch{}) {
			return found, err
		}
		batches++
	}
	m.batches += batches
	m.compared = fetched.next
	return mismatch{}, nil
}

func (m *matcher) matchBatch(h *batch.Header, raw []byte) (mismatch, error) {
	first := max(h.LeastOffset(), m.from)
	own, err := m.backup.batchFrom(first)
	if err != nil {
		return mismatch{}, err
	}
	sameEnd := own != nil && own.LastOffset() == h.LastOffset()
	switch {
	case sameEnd && own.CRC == h.CRC && first >= m.log.LogStartOffset():
		return mismatch{}, nil
	case sameEnd && own.CRC != h.CRC && !shifts.MayBeSame(own, h, m.mayBeCleaned()):
		const text = "the record batch at offset %d has the checksum %d in the backup, but %d in the cluster"
		return mismatch{other: differencef(text, h.BaseOffset, own.CRC, h.CRC)}, nil
	}
	// Each side cleans on its own, and that changes checksums.
	err = m.decoding.Decoder.Decode(raw, &m.decoding.Records)
	found := mismatch{}
	if err == nil {
		found, err = m.matchRecords(h)
		if err != nil {
			return found, err
		}
		err = m.decoding.Records.Err()
	}
	if err != nil {
		found.other = differencef("the cluster's record batch at offset %d can't be read: %v", h.BaseOffset, err)
	}
	return found, nil
}

// matchRecords compares the records of the batch that was decoded.
func (m *matcher) matchRecords(h *batch.Header) (mismatch, error) {
	var theirs batch.Record
	for m.decoding.Records.Next(&theirs) && theirs.Offset < m.commonEnd() {
		if theirs.Offset < m.from {
			continue
		}
		own, err := m.backup.recordAt(theirs.Offset)
		switch {
		case err != nil:
			return mismatch{}, err
		case own != nil && !backup.IsSameRecord(own, &theirs):
			return mismatch{other: differencef("the backup has another record at offset %d than the cluster", theirs.Offset)}, nil
		case own != nil:
			m.absent.replace(h, &theirs)
		case !m.mayBeCleaned(), theirs.Key == nil && !m.compacted:
			return m.gapAt(theirs.Offset)
		default:
			m.absent.add(h, &theirs)
		}
	}
	return mismatch{}, nil
}

// gapAt returns the offsets from one that the backup lacks up to its next batch.
func (m *matcher) gapAt(offset int64) (mismatch, error) {
	start := m.log.LogStartOffset()
	next, err := m.backup.batchFrom(max(offset, start))
	end := m.commonEnd()
	if next != nil {
		end = min(end, max(next.LeastOffset(), start, offset+1))
	}
	return mismatch{lacks: layout.OffsetRange{From: offset, To: end}}, err
}

// mayBeCleaned reports whether a cleaner may have worked on the backup's log. The policy may have changed since.
func (p *pair) mayBeCleaned() bool { return p.compacted || p.log.EverCleaned() }
