package replay

import (
	"context"
	"fmt"
	"runtime"

	"golang.org/x/sync/errgroup"
)

const keylessAdvice = "create the topic with cleanup.policy=delete and add --append, or leave such records out with --since"

// findKeyless sets keyless for the topics that would be compacted from the start. A backup has such records if its topic
// wasn't always compacted, and its cleaner hasn't reached them.
func (r *replay) findKeyless(ctx context.Context, topics []*topic, drafts map[*topic]*draft) error {
	var parts []*partition
	for _, t := range topics {
		if d := drafts[t]; d.effective().compacts() && !d.startsCompaction(t) {
			parts = append(parts, t.parts...)
		}
	}
	if len(parts) == 0 {
		return nil
	}
	advance, end := r.startProgress(stepKeys, parts, func(*partition) int64 { return 0 })
	defer end()
	offsets := make([]int64, len(parts))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	for i, p := range parts {
		g.Go(func() (err error) {
			offsets[i], err = p.firstKeyless(ctx, advance)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	var late []string
	for i, p := range parts {
		if d := drafts[p.topic]; offsets[i] >= 0 && d.keyless == "" {
			d.keyless = fmt.Sprintf("offset %d of %s-%d in the backup", offsets[i], p.topic.OldName, p.Partition)
			late = append(late, p.Topic)
		}
	}
	r.warnOf(late, "the backup has records without keys for %s, so the cluster must allow cleanup.policy to change; compaction removes them")
	return nil
}

// firstKeyless returns the offset of the backup's first record without a key, or −1.
func (p *partition) firstKeyless(ctx context.Context, advance func(p *partition, from, to int64)) (int64, error) {
	const step = 1024
	var seen int64
	for record, err := range p.records(ctx, p.source.Start) {
		if err != nil {
			return 0, err
		}
		if record.Key == nil {
			return record.Offset, nil
		}
		if seen%step == 0 {
			advance(p, seen, seen+step)
		}
		seen++
	}
	return -1, nil
}
