package clean

import (
	"context"
	"errors"
	"math"

	"klogfs/batch"
	"klogfs/index"
	"klogfs/logstore/config"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// groups returns the segments to clean. Neighbors are grouped if their logs and indexes fit in one
// segment, so that the number of small segments doesn't grow (Cleaner.groupSegmentsBySize).
func (p *pass) groups() [][]*segment.Segment {
	c := p.log.Env.Config.Load()
	var groups [][]*segment.Segment
	var bytes, entries int64 // of the last group
	for _, s := range p.dirty.segs {
		if s.Base >= p.result.To {
			break
		}
		size := s.Size()
		mostEntries := size/max(c.IndexIntervalBytes, batch.HeaderSize) + 2
		last := len(groups) - 1
		if last >= 0 && bytes+size <= c.SegmentBytes && (entries+mostEntries)*index.TimeEntrySize <= c.SegmentIndexBytes &&
			s.Next()-1-groups[last][0].Base <= math.MaxInt32 {
			groups[last] = append(groups[last], s)
			bytes, entries = bytes+size, entries+mostEntries
			continue
		}
		groups = append(groups, []*segment.Segment{s})
		bytes, entries = size, mostEntries
	}
	return groups
}

// cleanGroups replaces the first of some groups of segments by one segment without the older records of each key
// (Cleaner.cleanSegments). As long as that has no record, it adds the next group, because a segment without records
// hides later ones from a broker's search by time. It returns the remaining groups.
func (p *pass) cleanGroups(ctx context.Context, groups [][]*segment.Segment, txns *transactions) ([][]*segment.Segment, error) {
	out := partition.Replacement{Log: p.log}
	txns.index = nil
	base, before := groups[0][0].Base, p.result.Counts
	var old []*segment.Segment
	err := out.Begin(base)
	for more := true; more && err == nil; {
		p.joined = len(old) > 0
		err = p.filter(ctx, groups[0], txns, &out)
		old = append(old, groups[0]...)
		groups = groups[1:]
		noRecords := p.result.KeptRecords == before.KeptRecords
		more = noRecords && !p.frugal && len(groups) > 0 && fitsAfter(groups[0], base, p.result.KeptBytes-before.KeptBytes)
	}
	if err == nil {
		err = out.Finish(txns.index)
	}
	if err != nil {
		return nil, errors.Join(err, out.Discard())
	}
	return groups, p.log.Replace(old, &out, p.dirty.outdated)
}

// fitsAfter reports whether the indexes of a segment with a base offset and some bytes can also address a group.
func fitsAfter(group []*segment.Segment, base, bytes int64) bool {
	for _, s := range group {
		bytes += s.Size()
	}
	return bytes <= math.MaxInt32 && group[len(group)-1].Next()-1-base <= math.MaxInt32
}

// filter copies the records to keep.
func (p *pass) filter(ctx context.Context, group []*segment.Segment, txns *transactions, out *partition.Replacement) error {
	return p.process(ctx, &reader{segs: group, careful: p.careful}, steps{
		plan: func(c *chunk, b *batchPlan) error {
			unused, err := txns.add(c, b)
			b.drop = unused
			if b.header.Attributes.Control() {
				b.marker, b.drop = unused, unused && p.expired(&b.header)
			}
			// The last batch that can be cleaned may be the last one of the log, which leads consumers to the end offset.
			b.keepEmpty = p.isLastOfProducer(&b.header) || b.header.NextOffset() == p.dirty.until
			return err
		},
		work: p.filterChunk,
		take: func(c *chunk) error {
			p.result.Counts.add(Counts{int64(c.n.Read), int64(len(c.raw)), int64(c.n.Kept), int64(len(c.out))})
			return errors.Join(out.Append(c.out), p.pace(ctx, len(c.out)))
		},
	})
}

// expired reports whether the delete horizon of a batch has passed.
func (p *pass) expired(h *batch.Header) bool {
	return h.Attributes.HasDeleteHorizon() && h.BaseTimestamp <= p.now
}

// isLastOfProducer reports whether a batch is the last one of an active producer. This batch has
// the producer's last sequence number.
func (p *pass) isLastOfProducer(h *batch.Header) bool {
	last, ok := p.lastRecords[h.ProducerID]
	switch {
	case h.ProducerID < 0 || !ok:
		return false
	case last.DataOffset >= 0:
		return h.LastOffset() == last.DataOffset
	}
	return h.Attributes.Control() && h.ProducerEpoch == last.Epoch
}

// filterChunk appends the records to keep to c.out.
func (p *pass) filterChunk(w *worker, c *chunk) error {
	horizon := config.AddMs(p.now, p.log.Env.Config.Load().DeleteRetentionMs)
	for i := range c.plans {
		b := &c.plans[i]
		control := b.header.Attributes.Control()
		if b.drop || !control && p.keys.hasNone(&b.header) {
			if err := c.dropBatch(b); err != nil {
				return err
			}
			continue
		}
		expired := p.expired(&b.header)
		out, n, err := w.filter.Append(c.out, c.bytes(b), &batch.Retention{
			Keep:      func(r *batch.Record) bool { return control || p.keeps(r, expired) },
			KeepEmpty: b.keepEmpty, Horizon: horizon, Marker: b.marker,
		})
		if err != nil {
			return c.corruption(b, err)
		}
		c.out = out
		c.n.Read += n.Read
		c.n.Kept += n.Kept
	}
	return nil
}

// keeps reports whether to keep a data record: the newest one of its key, unless it is an expired
// tombstone (Cleaner.shouldRetainRecord).
func (p *pass) keeps(r *batch.Record, expired bool) bool {
	return r.Offset > p.keys.latest || p.keys.isNewest(r) && (r.Value != nil || !expired)
}

// dropBatch drops all records of a batch without decoding them. It verifies the checksum, because
// the batch's offsets may be kept.
func (c *chunk) dropBatch(b *batchPlan) error {
	if !batch.VerifyCRC(c.bytes(b), &b.header) {
		return c.corruption(b, batch.ErrCRC)
	}
	c.n.Read += int(b.header.Count)
	if b.keepEmpty {
		c.out = batch.AppendEmpty(c.out, &b.header)
	}
	return nil
}
