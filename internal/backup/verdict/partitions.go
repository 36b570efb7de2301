package verdict

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// A pair is a partition that both the backup and the cluster have. One goroutine at a time uses it.
type pair struct {
	naming.TopicPartition
	// topicID is that of the cluster.
	topicID string
	log     *partition.Log
	// compacted is set if the policy of either side includes compaction.
	compacted bool
	// backupEnd is from before the cluster was asked, so it can't be ahead because of new records.
	backupEnd int64
	// cluster ends at the high watermark. leaderEnd is the end of the leader's log if the backup goes beyond that.
	cluster   layout.OffsetRange
	leaderEnd int64

	// compared is the offset up to which batches were compared, and batches their number.
	compared, batches int64
	// absent has the records that the backup lacks, and that compaction may explain.
	absent absentRecords
	// err is a difference, a localError, or the reason why the cluster can't be read.
	err error
}

// A difference is an error that says how the records of a partition differ.
type difference string

// Error implements error.
func (d difference) Error() string { return string(d) }

func differencef(format string, a ...any) error { return difference(fmt.Sprintf(format, a...)) }

// A localError is an error from reading the backup.
type localError struct{ error }

// commonEnd returns the offset up to which both sides should have the same records.
func (p *pair) commonEnd() int64 { return min(p.backupEnd, p.cluster.To) }

// comparePartitions compares the records of some pairs. The client puts the fetches of its goroutines into shared requests.
func (c *comparison) comparePartitions(ctx context.Context, pairs []*pair) {
	const sampledAtOnce, wholeAtOnce = 1024, 16
	c.readBounds(ctx, pairs)
	all := samplingOf(pairs)
	var g errgroup.Group
	g.SetLimit(sampledAtOnce)
	if c.opts.All {
		g.SetLimit(wholeAtOnce)
	}
	for _, p := range pairs {
		if p.err == nil && ctx.Err() == nil {
			g.Go(func() error {
				p.err = c.compareRecords(ctx, p, all)
				p.absent = nil
				return nil
			})
		}
	}
	_ = g.Wait() // the pairs have the errors
	c.reportPartitions(pairs)
}

// compareRecords compares one of a number of partitions, up to the first difference.
func (c *comparison) compareRecords(ctx context.Context, p *pair, all sampling) error {
	if p.backupEnd > p.leaderEnd {
		return differencef("the backup ends at offset %d, but the cluster at %d: the cluster has lost records, or has another history", p.backupEnd, p.leaderEnd)
	}
	if p.cluster.From >= p.commonEnd() {
		return nil
	}
	spans, err := c.plan(p, all)
	if err != nil {
		return err
	}
	for _, s := range spans {
		if err := c.compareSpan(ctx, p, s); err != nil {
			return err
		}
	}
	return c.explainAbsent(ctx, p)
}

func (c *comparison) reportPartitions(pairs []*pair) {
	var gone, overtaken []string
	for _, p := range pairs {
		c.result.Batches += p.batches
		if errors.Is(p.err, errTopicGone) {
			gone = append(gone, p.Topic)
			continue
		}
		if p.err != nil {
			c.reportPartition(p)
			continue
		}
		c.result.Partitions++
		if behind := p.cluster.To - max(p.backupEnd, p.cluster.From); behind > 0 {
			c.result.BehindRecords += behind
			c.result.BehindPartitions++
		}
		if offsets := p.cluster.From - c.backup.accountedFor(p); offsets > 0 {
			c.result.GoneOffsets += offsets
			overtaken = append(overtaken, p.String())
			c.judgeOvertaken(p, offsets)
		}
	}
	c.noteNames("the cluster has deleted these topics during the comparison: %s", gone)
	c.noteNames("the cluster has already deleted records that are newer than the backup, in %s", overtaken)
}

func (c *comparison) reportPartition(p *pair) {
	problem := Problem{Kind: NotCompared, Subject: p.String(), Text: p.err.Error(), key: "records"}
	_, differs := errors.AsType[difference](p.err)
	_, local := errors.AsType[localError](p.err)
	if differs {
		problem.Kind = Differs
	}
	problem.mayPass = differs || local
	c.add(problem)
}
