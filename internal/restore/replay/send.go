package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"klogfs/internal/kafka/cluster"
)

// Steps of Backup.Progress.
const (
	StepSend   = "send"
	StepVerify = "verify"
)

// sender sends the records.
type sender struct {
	*replay
	progress func(p *partition, from, to int64)
	// packers keeps their buffers from one pass to the next.
	packers sync.Pool
}

func (p *partition) isUnsent() bool { return p.inDoubt || p.Mark.Next < p.source.End }

// send sends the records after the marks.
func (r *replay) send(ctx context.Context) error {
	progress, end := r.startProgress(StepSend, func(p *partition) int64 { return p.Mark.Records })
	defer end()
	s := &sender{replay: r, progress: progress}
	s.packers.New = func() any { return &packer{producer: *r.journal.Producer} }
	return r.onLeaders(ctx, r.parts, (*partition).isUnsent, func(all share) {
		// Several connections let a broker work on one request while the next is packed, or waits for replicas.
		const connections, mostPerBroker, memory, leastBytes, mostBytes = 9, 3, 24 << 20, 256 << 10, 4 << 20
		s.catchUp(ctx, all)
		lanes := min(max(connections/all.brokers, 1), mostPerBroker)
		bytes := min(max(memory/(lanes*all.brokers), leastBytes), mostBytes, r.limit.Burst())
		var wg sync.WaitGroup
		for _, parts := range divide(all.parts, lanes) {
			wg.Go(func() { s.sendAll(ctx, share{all.pass, all.broker, parts}, bytes) })
		}
		wg.Wait()
	})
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

// load is what a round sends to one partition. last is set if that is the rest.
type load struct {
	p       *partition
	parcels []parcel
	last    bool
}

// sendAll sends some partitions in rounds of some bytes, until they are complete or have failed.
func (s *sender) sendAll(ctx context.Context, own share, bytes int) {
	k := s.packers.Get().(*packer)
	defer s.packers.Put(k)
	for len(own.parts) > 0 && ctx.Err() == nil {
		loads, err := s.packRound(ctx, k, own.parts, bytes)
		if err != nil {
			own.fail(own.parts[len(loads)], err)
			return
		}
		s.sendRound(ctx, own, loads)
		s.limit.Wait(ctx, len(k.buf), func() {})
		if own.parts = slices.DeleteFunc(own.parts, func(p *partition) bool { return p.inDoubt || !p.isUnsent() }); own.isOver() {
			return
		}
	}
}

// packRound returns the next batches of the first partitions. If that fails, the error is about the next partition.
func (s *sender) packRound(ctx context.Context, k *packer, parts []*partition, bytes int) (loads []load, _ error) {
	const mostInFlight, mostPartitions, leastShare = 256, 1000, 512 << 10
	k.buf = k.buf[:0]
	each := min(max(bytes/len(parts), leastShare), bytes)
	for _, p := range parts {
		if len(k.buf) >= bytes || len(loads) == mostPartitions {
			break
		}
		most := 1 // a leader that doesn't know the producer could store the second batch without the first
		if p.known {
			most = mostInFlight
		}
		parcels, last, err := k.pack(ctx, p, most, each)
		if err != nil {
			return loads, err
		}
		loads = append(loads, load{p, parcels, last})
	}
	return loads, nil
}

func (s *sender) sendRound(ctx context.Context, own share, loads []load) {
	appends := make([]cluster.Append, len(loads))
	for i, l := range loads {
		appends[i].Replica = &l.p.leader
		for _, parcel := range l.parcels {
			appends[i].Batches = append(appends[i].Batches, parcel.bytes)
		}
	}
	results := make([][]cluster.Produced, len(loads))
	if slices.ContainsFunc(loads, func(l load) bool { return len(l.parcels) > 0 }) {
		results = s.Cluster.ProduceMany(ctx, own.broker, appends)
	}
	for i, l := range loads {
		if err := s.confirm(l, results[i]); err != nil {
			l.p.inDoubt, l.p.known = true, false
			own.fail(l.p, err)
		}
	}
}

// confirm moves the mark past a load, if all of it was stored.
func (s *sender) confirm(l load, results []cluster.Produced) error {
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
		m.pass(&parcel.Header, result.Offset, parcel.old[len(parcel.old)-1].To)
	}
	if p.known = true; l.last {
		m.Next = p.source.End
	}
	s.progress(p, p.Mark.Records, m.Records)
	return s.journal.advance(p, m, rows)
}

// refusal prepares the next attempt after the error of a batch, and returns what follows from it.
func (s *sender) refusal(p *partition, failed *parcel, err error) error {
	switch {
	case err == nil:
		return again{errors.New("the leader already had a batch")}
	case errors.Is(err, cluster.ErrTooLarge) && failed.Count == 1:
		return fmt.Errorf("the record at offset %d of the backup has %d bytes: %w: raise %s for the topic", failed.old[0].From, failed.Size(), err, maxBatchKey)
	case errors.Is(err, cluster.ErrTooLarge):
		p.maxBatch = max(min(p.maxBatch, failed.Size())/2, 1)
		s.steps.Add(1)
		return again{err}
	case !errors.Is(err, cluster.ErrSequence):
		return err
	}
	m := p.Mark
	// The first refusal may be due to a batch of an earlier run. If the log has none, the leader has forgotten the producer,
	// and wants it to begin anew.
	if p.refused != nil && *p.refused == m && m.Epoch < math.MaxInt16-1 {
		m.Epoch, m.Sequence = m.Epoch+1, 0
	}
	p.refused = new(p.Mark)
	return cmp.Or(s.journal.advance(p, m, nil), error(again{err}))
}
