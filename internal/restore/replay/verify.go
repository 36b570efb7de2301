package replay

import (
	"context"
	"fmt"
	"slices"

	"klogfs/batch"
)

// check is what was read back of a partition.
type check struct {
	cursor
	digest
	// next and matched are the next offset in the backup, and the number of its records that were found.
	next, matched int64
}

// verify reads the records back, and compares their number and the checksums of their batches with what was sent. A
// broker that compresses them again changes the checksums. Then it compares each record with the backup.
func (r *replay) verify(ctx context.Context) error {
	parts := slices.DeleteFunc(slices.Clone(r.parts), func(p *partition) bool { return p.topic.Verified })
	checks, err := r.readBack(ctx, parts, func(*partition, *check, []byte) error { return nil })
	if err != nil {
		return err
	}
	var changed []*partition
	var mixed []string
	for _, p := range parts {
		switch c := checks[p]; {
		case c.Records != p.Mark.Records || c.Records != p.source.Records && !p.hasShrunk():
			return fmt.Errorf("%s has %d restored records, but the backup has %d, and %d were sent: %s", p.TopicPartition, c.Records, p.source.Records, p.Mark.Records, beginAnew)
		case c.Sum != p.Mark.Sum:
			changed = append(changed, p)
		}
		if checks[p].foreign > 0 {
			mixed = append(mixed, p.String())
		}
	}
	if err := r.compare(ctx, changed); err != nil {
		return err
	}
	r.warnOf(mixed, "other producers wrote to %s during the restore: their records are between the restored ones, and the groups skip those before their offsets")
	return r.journal.update(func() {
		for _, t := range r.topics {
			t.Verified = true
		}
	})
}

// compare compares each record of some partitions with the backup.
func (r *replay) compare(ctx context.Context, parts []*partition) error {
	checks, err := r.readBack(ctx, parts, func(p *partition, c *check, bytes []byte) error {
		rows, next, err := p.match(ctx, bytes, c.next)
		for _, row := range rows {
			c.next, c.matched = next, c.matched+row.count
		}
		return err
	})
	for _, p := range parts {
		if c := checks[p]; err == nil && c.matched != p.source.Records {
			err = fmt.Errorf("%s lacks the backup's records from offset %d on: %s", p.TopicPartition, c.next, beginAnew)
		}
	}
	return err
}

// readBack reads the batches that were sent to some partitions, and calls visit with each.
func (r *replay) readBack(ctx context.Context, parts []*partition, visit func(*partition, *check, []byte) error) (map[*partition]*check, error) {
	checks := map[*partition]*check{}
	for _, p := range parts {
		checks[p] = &check{cursor: cursor{at: p.Start, end: p.Mark.Offset}}
	}
	if len(parts) == 0 {
		return checks, nil
	}
	progress, end := r.startProgress(StepVerify, func(p *partition) int64 {
		if checks[p] == nil {
			return p.source.Records
		}
		return 0
	})
	defer end()
	return checks, r.onLeaders(ctx, parts, func(p *partition) bool { return !checks[p].isDone() }, func(s share) {
		r.read(ctx, s, func(p *partition) *cursor { return &checks[p].cursor }, func(p *partition, h *batch.Header, bytes []byte) error {
			c := checks[p]
			progress(p, c.Records, c.Records+int64(h.Count))
			c.add(h)
			return visit(p, c, bytes)
		})
	})
}
