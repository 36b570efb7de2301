package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"klogfs/batch"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
)

// sequence numbers the batches of an idempotent producer (KIP-98). A leader that gets a batch twice stores it once, and
// acknowledges it both times. So a number must never be used for other records while the leader may have the first ones.
type sequence struct {
	// next identifies the current batch. It is valid if registered is set.
	next       batch.Producer
	registered bool
	// unconfirmed is set if the current batch was sent, and it is unknown whether it was stored.
	unconfirmed bool
	// records are those of the current batch, and timestamp is its time unless that is just the time of the write.
	records   []byte
	timestamp int64
	// tooFew is when the leader last had too few replicas for it.
	tooFew time.Time
	// refused is when the cluster last refused an idempotent producer, and stored when it last took a batch.
	refused, stored time.Time
}

// begin makes a batch the current one. Too few replicas give EAGAIN, after which some programs write the same again
// at once. Such a batch keeps the number, so that it is stored only once.
func (s *sequence) begin(b []byte, h *batch.Header, now int64) {
	records, timestamp := b[batch.HeaderSize:], h.BaseTimestamp
	if timestamp == now {
		timestamp = math.MinInt64
	}
	again := time.Since(s.tooFew) < time.Second && timestamp == s.timestamp && bytes.Equal(records, s.records)
	if s.unconfirmed && !again {
		s.restart()
	}
	s.records, s.timestamp = records, timestamp
}

// restart begins a new epoch (KIP-360). Once the leader has a batch of it, it refuses those of the old one.
func (s *sequence) restart() {
	s.registered = s.registered && s.next.Epoch < math.MaxInt16-1
	s.next.Epoch, s.next.BaseSequence, s.unconfirmed = s.next.Epoch+1, 0, false
}

// register gets a producer ID. If the cluster refuses that, writing itself may still be allowed. Then a batch can't be sent
// twice, so after a pause or a failure, register first makes sure that the broker still leads.
func (s *sequence) register(ctx context.Context, p *Partition, r cluster.Replica) error {
	if time.Since(s.refused) > time.Minute {
		id, epoch, err := p.s.client.NewProducer(ctx, r)
		if !errors.Is(err, cluster.ErrUnsupported) && !cluster.LacksACL(err) {
			s.next, s.registered = batch.Producer{ID: id, Epoch: epoch}, err == nil
			return err
		}
		s.refused = time.Now()
	}
	s.next = batch.Producer{ID: -1, Epoch: -1, BaseSequence: -1}
	if time.Since(s.stored) < endAge {
		return nil
	}
	if _, _, err := p.s.client.ListOffset(ctx, r, cluster.Latest); isTemporary(err) {
		return err
	}
	return nil // the batch will get the error that counts
}

// produce sends the current batch once.
func (s *sequence) produce(ctx context.Context, p *Partition, r cluster.Replica, b []byte, count int32) error {
	if !s.registered {
		if err := s.register(ctx, p, r); err != nil {
			return err
		}
	}
	batch.SetProducer(b, s.next)
	offset, err := p.s.client.Produce(ctx, r, b)
	switch {
	case err != nil && !s.registered && !cluster.NotAppended(err): // another attempt could store the batch twice
		s.unconfirmed, s.stored = true, time.Time{}
		return fmt.Errorf("%s, and the cluster allows no idempotent producer", err.Error())
	case errors.Is(err, cluster.ErrUnsupported) && s.registered && !s.unconfirmed: // as for a topic with an old message format
		s.registered, s.refused = false, time.Now()
		return fmt.Errorf("%s: %w", err.Error(), errAgain)
	case errors.Is(err, cluster.ErrSequence): // the leader has lost or forgotten earlier batches, so it has none after them
		s.restart()
		return fmt.Errorf("%s: %w", err.Error(), errAgain)
	case err != nil:
		if errors.Is(err, source.ErrTooFewReplicas) {
			s.tooFew = time.Now()
		}
		s.unconfirmed = s.unconfirmed || !cluster.NotAppended(err)
		return err
	}
	s.next.BaseSequence = (s.next.BaseSequence + count) & math.MaxInt32
	s.unconfirmed, s.records, s.stored = false, nil, time.Now()
	p.s.producedBatches.Add(1)
	if offset >= 0 && !r.Committed { // files that are open see the records at once
		p.update(r, func(l *logState) { l.raiseEnd(offset + int64(count)) })
	}
	return nil
}
