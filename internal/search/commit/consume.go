package commit

import (
	"context"
	"fmt"
	"maps"
	"os"
	"time"

	"klogfs/internal/base/system"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/search"
	"klogfs/internal/source"
)

// BatchBytes is the size of the lines after which a batch ends. Two batches are in memory at a time.
const BatchBytes = 64 << 20

// Work says what Consume does with the records.
type Work struct {
	Topics source.TopicAdmin
	// Records limits the records of a batch.
	Records int64
	// Do handles a batch. If it returns an error, the batch isn't committed, and Consume returns the error.
	Do func(Batch) error
}

// A consumer gives the batches of a search to Work.Do. The search prints the next batch meanwhile.
//
// A batch is named after the committed offset. So that a repeated batch gets the same name, a partition's commit moves only behind a
// batch that has succeeded, or to the end of a log that has no selected record.
type consumer struct {
	*committer
	work    Work
	names   batchNames
	text    batchText
	batches chan Batch
	// searching ends when no more batches are taken.
	searching context.Context
	// due has the offsets that will be committed next.
	due offsets
}

// Consume runs a search, and commits each of its batches once the work has succeeded. The context ends with a signal.
func Consume(ctx context.Context, opts Options, work Work, run SearchFunc) error {
	searching, stopSearch := context.WithCancel(ctx)
	defer stopSearch()
	c := &consumer{
		committer: newCommitter(opts), work: work, names: batchNames{work.Topics, map[string]string{}},
		text: batchText{spare: make(chan *os.File, 1)}, batches: make(chan Batch), searching: searching, due: offsets{},
	}
	opts.Group.Tracker = c
	opts.Group.Batches = &search.Batches{Records: work.Records, Bytes: BatchBytes, End: c.end}
	var searchErr error
	go func() {
		defer close(c.batches)
		searchErr = run(searching, &c.text)
		discard(c.text.file)
	}()
	committing, release := withTimeToCommit(ctx)
	defer release()
	err := c.handleAll(committing)
	stopSearch()
	for b := range c.batches {
		discard(b.file)
	}
	close(c.text.spare)
	discard(<-c.text.spare)
	if err != nil {
		return err
	}
	return searchErr
}

// Start implements search.Tracker. A commit before deleted records stays, because a batch may have got its name.
func (c *consumer) Start(ctx context.Context, starts offsets) error {
	starts = maps.Clone(starts)
	for tp := range starts {
		if committed, ok := c.Group.Offsets[tp]; ok {
			starts[tp] = min(starts[tp], committed)
		}
	}
	return c.committer.Start(ctx, starts)
}

// Track implements search.Tracker. Its result moves the group back to the end of a truncated log.
func (c *consumer) Track(tp naming.TopicPartition) func(size int, next int64) {
	return func(_ int, end int64) {
		_ = c.end(c.searching, search.Batch{TopicPartition: tp, Next: end}) // it fails only if the search has ended anyway
	}
}

// end waits until the work can begin with a batch.
func (c *consumer) end(ctx context.Context, printed search.Batch) (err error) {
	b := Batch{Batch: printed}
	if b.Records > 0 {
		b.file, err = c.text.take()
	}
	if err == nil {
		select {
		case c.batches <- b:
			return nil
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	discard(b.file)
	return err
}

// handleAll returns when the search has ended, or at the first failure.
func (c *consumer) handleAll(ctx context.Context) error {
	ticks := time.NewTicker(interval)
	defer ticks.Stop()
	for {
		var err error
		select {
		case b, ok := <-c.batches:
			if !ok && len(c.due) == 0 {
				return nil
			}
			if !ok {
				return c.commitDue(ctx)
			}
			err = c.handle(ctx, b)
		case <-ticks.C:
			err = c.commitDue(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// handle does the work for a batch, and commits it. Empty batches wait for the next commit, because a filter can make thousands.
func (c *consumer) handle(ctx context.Context, b Batch) error {
	if b.Records == 0 {
		c.due[b.TopicPartition] = b.Next
		return nil
	}
	if err := c.do(ctx, &b); err != nil {
		return err
	}
	c.due[b.TopicPartition] = b.Next
	if err := c.commitDue(ctx); err != nil {
		return fmt.Errorf("the batch %s has succeeded, but may not be committed: %s", b.Name, err.Error()) // it must not pass for a signal
	}
	return nil
}

// do names a batch, and gives it to the work.
func (c *consumer) do(ctx context.Context, b *Batch) (err error) {
	defer c.text.giveBack(b.file)
	b.Name, err = c.names.of(ctx, b.Batch, c.offsetOf(b.TopicPartition))
	if err != nil {
		return err
	}
	b.Text, err = system.OpenToLend(b.file)
	if err != nil {
		return fmt.Errorf("open the file of a batch: %w", err)
	}
	defer discard(b.Text)
	return c.work.Do(*b)
}

// commitDue returns once the commit is confirmed, so that the next batch has the right name.
func (c *consumer) commitDue(ctx context.Context) error {
	for {
		err := c.advance(ctx, c.due, func() error { return nil })
		if c.mayTryAgain(ctx, err) && timelimit.Sleep(ctx, interval) == nil {
			continue
		}
		if err == nil {
			clear(c.due)
		}
		return err
	}
}
