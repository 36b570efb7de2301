package search

import (
	"context"
	"math"

	"klogfs/internal/kafka/naming"
)

// Batches divides the output of a search into batches. Each has the records of one partition, and the partitions take turns.
type Batches struct {
	// Records limits the records of a batch. A batch also ends soon after its lines have reached Bytes.
	Records, Bytes int64
	// End is called when the lines of a batch are written. An error ends the search.
	End func(ctx context.Context, b Batch) error
}

// A Batch has the selected records of a partition from the offset From up to, but not including, Next. It is empty only if no
// record is selected up to the end of the log.
type Batch struct {
	naming.TopicPartition
	From, Next, Records int64
}

func (s *Search) batches() *Batches {
	if s.opts.Group == nil {
		return nil
	}
	return s.opts.Group.Batches
}

// printBatches is like print, for Batches. A follower gives each partition only one turn, so that new records don't wait
// for a backlog.
func (s *Search) printBatches(ctx context.Context, spans []span) error {
	s.hasBacklog = false
	for len(spans) > 0 {
		var unfinished []span
		for _, r := range spans {
			if r.End == unknown {
				continue
			}
			isFull, err := s.printBatch(ctx, r)
			if err != nil || s.isComplete() {
				return err
			}
			if isFull && r.at.next < r.End {
				unfinished = append(unfinished, r)
			}
		}
		if s.follows {
			s.hasBacklog = len(unfinished) > 0
			return nil
		}
		spans = unfinished
	}
	return nil
}

// printBatch prints the next batch of a span, and reports whether a limit has ended it.
func (s *Search) printBatch(ctx context.Context, r span) (isFull bool, _ error) {
	b := openBatch{Batch: Batch{TopicPartition: r.TopicPartition, From: r.at.next}, room: *s.batches()}
	if s.opts.Limit > 0 {
		b.room.Records = min(b.room.Records, s.opts.Limit-s.found)
	}
	// So many offsets can't have too many records. Their lines needn't be counted one by one, which is much faster.
	sure := r
	sure.End = r.at.next + min(b.room.Records, r.End-r.at.next)
	if err := s.fill(ctx, &b, sure, 0); err != nil {
		return false, err
	}
	if r.at.next >= sure.End && !b.isFull() {
		if err := s.fill(ctx, &b, r, b.room.Records); err != nil {
			return false, err
		}
	}
	b.Next = r.at.next
	// A group that passed only some of the records that aren't selected would begin a repeated batch at another offset.
	if b.Records == 0 && (b.Next < r.End || b.Next <= r.at.from) {
		return false, nil
	}
	if err := s.out.flush(); err != nil {
		return false, err
	}
	return b.isFull(), s.batches().End(ctx, b.Batch)
}

// An openBatch is being printed. room has what is left of its limits.
type openBatch struct {
	Batch
	room Batches
}

func (b *openBatch) isFull() bool { return b.room.Records <= 0 || b.room.Bytes <= 0 }

// fill adds up to limit records of a span to a batch, or all for 0. It moves the position of the span behind them.
func (s *Search) fill(ctx context.Context, b *openBatch, r span, limit int64) error {
	if r.at.next >= r.End {
		return nil
	}
	opts := s.opts
	opts.Limit = limit
	turn := newSearch(s.info, opts, s.budget)
	turn.out = s.out
	turn.follows = s.follows
	printed := int64(math.MinInt64)
	turn.put = func(lines *Stretch) error {
		printed = lines.shares[0].last().next
		b.room.Bytes -= int64(lines.Size())
		turn.isFull = b.room.Bytes <= 0
		return s.write(lines)
	}
	err := turn.print(ctx, []span{r})
	r.at.next = max(r.at.next, printed)
	b.Records += turn.found
	b.room.Records -= turn.found
	s.found += turn.found
	s.failures.rowless.add(&turn.failures.rowless)
	s.incomplete = s.incomplete || turn.incomplete
	s.hasMissed = s.hasMissed || turn.hasMissed
	return err
}
