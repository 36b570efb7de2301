package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"klogfs/batch"
	"klogfs/internal/base/byterate"
	"klogfs/internal/kafka/cluster"
)

// Steps of Backup.Progress.
const (
	stepKeys   = "check keys"
	stepSend   = "send"
	stepVerify = "verify"
)

// sender sends the records.
type sender struct {
	*replay
	advance func(p *partition, from, to int64)
	// packers keeps their buffers from one pass to the next.
	packers sync.Pool
}

func (p *partition) isUnsent() bool { return p.inDoubt || p.Mark.Next < p.source.End }

// send sends the records after the marks.
func (r *replay) send(ctx context.Context) error {
	advance, end := r.startProgress(stepSend, r.parts, func(p *partition) int64 { return p.Mark.Records })
	defer end()
	s := &sender{replay: r, advance: advance}
	var batches int64
	for _, t := range r.topics {
		batches += t.totals.Batches
	}
	s.packers.New = func() any { return &packer{producer: *r.journal.Producer, batches: batches} }
	return r.onLeaders(ctx, r.parts, (*partition).isUnsent, func(all share) {
		// Several connections let a broker work on one request while another one waits for replicas.
		const connections, mostPerBroker = 9, 3
		s.resolveDoubts(ctx, all)
		lanes := min(max(connections/all.brokers, 1), mostPerBroker, len(all.parts))
		reader := r.readBehind(ctx, all)
		defer reader.finish()
		var wg sync.WaitGroup
		for _, parts := range divide(all.parts, lanes) {
			w := s.newWindow(share{all.pass, all.broker, parts}, bytesAtOnce(lanes*all.brokers, r.sendLimit), reader)
			wg.Go(func() { w.sendAll(ctx) })
		}
		wg.Wait()
	})
}

// bytesAtOnce returns how much each of some connections transfers in one round trip.
func bytesAtOnce(connections int, limit byterate.Limit) int {
	const shared, least = 8 << 20, 256 << 10
	return min(max(shared/connections, least), limit.Burst())
}

// divide returns the partitions that are ready to be sent in some lists of about the same size.
func divide(parts []*partition, n int) [][]*partition {
	lists, sizes := make([][]*partition, n), make([]int64, n)
	for _, p := range parts {
		if !p.inDoubt {
			i := slices.Index(sizes, slices.Min(sizes))
			lists[i], sizes[i] = append(lists[i], p), sizes[i]+p.source.Bytes-p.sizeOf(p.Mark.Records)
		}
	}
	return lists
}

// confirm moves the mark past a load, if all of it was stored.
func (s *sender) confirm(l *load, results []cluster.Produced) error {
	p, m := l.p, l.p.Mark
	var rows []row
	for i, result := range results {
		parcel := &l.parcels[i]
		if result.Err != nil || result.Offset < 0 {
			return s.refusal(p, parcel, result.Err)
		}
		offset := result.Offset
		for _, old := range parcel.old {
			rows, offset = addRow(rows, row{old.From, offset, old.To - old.From}), offset+old.To-old.From
		}
		m.pass(&parcel.Header, result.Offset, parcel.next())
		p.producer.Acknowledged(p.leader)
	}
	if l.last {
		m.Next = p.source.End
	}
	s.advance(p, p.Mark.Records, m.Records)
	return s.journal.advance(p, m, rows)
}

// refusal prepares the next attempt after the error of a batch, and returns what follows from it.
func (s *sender) refusal(p *partition, failed *parcel, err error) error {
	switch {
	case err == nil:
		return cluster.Again(errors.New("the leader already had a batch"))
	case errors.Is(err, cluster.ErrTooLarge) && failed.Count == 1:
		return fmt.Errorf("the record at offset %d of the backup has %d bytes: %w: raise %s for the topic", failed.old[0].From, failed.Size(), err, maxBatchKey)
	case errors.Is(err, cluster.ErrTooLarge):
		p.maxBatch = max(min(p.maxBatch, failed.Size())/2, 1)
		s.progress()
		return cluster.Again(err)
	case !errors.Is(err, cluster.ErrSequence):
		return err
	}
	m := p.Mark
	// The first refusal may be due to a batch of an earlier run. If the log has none, the leader has forgotten the producer,
	// and wants it to begin anew.
	numbers := cluster.Idempotence{Next: batch.Producer{Epoch: m.Epoch}}
	if p.refused != nil && *p.refused == m && numbers.NewEpoch() {
		m.Epoch = numbers.Next.Epoch
		m.Sequence = numbers.Next.BaseSequence
	}
	p.refused = new(p.Mark)
	failure := s.journal.advance(p, m, nil)
	if failure == nil && p.topic.Compacts && m.Sequence == 0 {
		failure = s.journal.save() // after the cleaner, the log wouldn't tell where the old epoch has ended
	}
	return cmp.Or(failure, cluster.Again(err))
}
