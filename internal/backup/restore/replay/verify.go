package replay

import (
	"context"
	"fmt"
	"slices"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
)

// check is what was read back of a partition.
type check struct {
	cursor
	digest
}

func checkOf(p *partition) *cursor { return &p.check.cursor }

// verify reads the rest of the batches back, and compares the numbers of their records and their checksums with what was sent.
// A broker that compresses them again changes the checksums, and so does its cleaner. Then it compares each record.
func (r *replay) verify(ctx context.Context) error {
	parts := slices.DeleteFunc(slices.Clone(r.parts), func(p *partition) bool { return p.topic.is(verified) })
	if err := r.readBack(ctx, parts, func(*partition, []byte) error { return nil }); err != nil {
		return err
	}
	var changed, cleaned []*partition
	var mixed []string
	for _, p := range parts {
		if err := r.refuseRival(ctx, p, p.check.suspects.take(false)); err != nil {
			return fmt.Errorf("%s: %w", p.TopicPartition, err)
		}
		switch c := &p.check; {
		case p.topic.Compacts && (c.digest != p.Mark.digest || c.Records != p.source.Records):
			cleaned = append(cleaned, p)
		case c.Records != p.Mark.Records || c.Records != p.source.Records && !p.hasShrunk():
			return fmt.Errorf("%s has %d restored records, but the backup has %d, and %d were sent: %s", p.TopicPartition, c.Records, p.source.Records, p.Mark.Records, p.beginAnew())
		case c.Sum != p.Mark.Sum:
			changed = append(changed, p)
		}
		if p.check.mixed {
			mixed = append(mixed, p.Topic)
		}
	}
	if err := r.compare(ctx, changed); err != nil {
		return err
	}
	if err := r.compareCompacted(ctx, cleaned); err != nil {
		return err
	}
	if err := r.checkEnds(ctx, parts); err != nil {
		return err
	}
	r.journal.Remember(otherProducers, mixed...)
	return r.journal.update(func() {
		for _, t := range r.topics {
			t.enter(verified)
		}
	})
}

// compare compares each record of some partitions with the backup.
func (r *replay) compare(ctx context.Context, parts []*partition) error {
	next, matched := make([]int64, len(r.parts)), make([]int64, len(r.parts))
	for _, p := range parts {
		p.check = check{cursor: cursor{at: p.Start}}
	}
	err := r.readBack(ctx, parts, func(p *partition, bytes []byte) error {
		rows, after, err := p.match(ctx, bytes, next[p.index])
		for _, row := range rows {
			next[p.index], matched[p.index] = after, matched[p.index]+row.count
		}
		return err
	})
	for _, p := range parts {
		if err == nil && matched[p.index] != p.source.Records {
			err = fmt.Errorf("%s lacks the backup's records from offset %d on: %s", p.TopicPartition, next[p.index], p.beginAnew())
		}
	}
	return err
}

// readBack reads the batches that were sent to some partitions and aren't yet in their checks, and calls visit with each.
func (r *replay) readBack(ctx context.Context, parts []*partition, visit func(*partition, []byte) error) error {
	for _, p := range parts {
		p.check.end = p.Mark.Offset
	}
	return r.readRest(ctx, parts, func(p *partition, _ *batch.Header, bytes []byte) error { return visit(p, bytes) })
}

// readRest moves the checks of some partitions to their ends.
func (r *replay) readRest(ctx context.Context, parts []*partition, visit visitor) error {
	progress, end := r.startProgress(stepVerify, parts, func(p *partition) int64 { return p.check.Records })
	defer end()
	return r.onLeaders(ctx, parts, func(p *partition) bool { return !p.check.isDone() }, func(s share) {
		r.read(ctx, s, checkOf, func(p *partition, h *batch.Header, bytes []byte) error {
			progress(p, p.check.Records, p.check.Records+int64(h.Count))
			p.check.add(h)
			return visit(p, h, bytes)
		})
	})
}

// checkEnds checks that the logs still have the batches that were read back, which may be hours ago.
func (r *replay) checkEnds(ctx context.Context, parts []*partition) error {
	return r.onLeaders(ctx, parts, func(p *partition) bool { return p.Mark.Records > 0 }, func(s share) {
		starts, ends := r.bounds(ctx, s)
		for p, start := range starts {
			if start > p.Start {
				s.fail(p, p.lostOffset(p.Start))
			}
		}
		for p, end := range ends {
			if end < p.Mark.Offset { // a new leader's high watermark may be behind
				s.fail(p, cluster.Again(p.lostOffset(end)))
			}
		}
	})
}
