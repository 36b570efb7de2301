package remote

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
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
	// unconfirmed has the batches from the current one on that were sent, and that the leader may have.
	unconfirmed []sentBatch
	// encoded is when the batches of the last write were encoded.
	encoded int64
	// tooFew is when the leader last had too few replicas for one.
	tooFew time.Time
	// refused is when the cluster last refused an idempotent producer, and stored when it last took a batch, in storedEpoch.
	refused, stored time.Time
	storedEpoch     int32
}

// sentBatch is what tells a batch from others.
type sentBatch struct {
	records []byte
	// timestamp is its time, unless that is just the time of the write.
	timestamp int64
}

func sentBatchOf(b []byte, now int64) sentBatch {
	h, _ := batch.ParseHeader(b) // klogfs has encoded it
	if h.BaseTimestamp == now {
		h.BaseTimestamp = math.MinInt64
	}
	return sentBatch{records: b[batch.HeaderSize:], timestamp: h.BaseTimestamp}
}

// begin is called before the batches of a write. Too few replicas give EAGAIN, after which some programs write the same
// again at once. Such batches keep their numbers, so that they are stored only once.
func (s *sequence) begin(batches [][]byte, now int64) {
	again := time.Since(s.tooFew) < time.Second && s.beginsWithUnconfirmed(batches, now)
	if s.isUnconfirmed() && !again {
		s.restart()
	}
	s.encoded = now
}

// awaits reports whether batches are those of the last write, and the leader would still recognize the ones that it has.
func (s *sequence) awaits(batches [][]byte, now int64) bool {
	return s.registered && s.isUnconfirmed() && s.encoded == now && s.beginsWithUnconfirmed(batches, now)
}

func (s *sequence) beginsWithUnconfirmed(batches [][]byte, now int64) bool {
	if len(batches) < len(s.unconfirmed) {
		return false
	}
	for i, old := range s.unconfirmed {
		b := sentBatchOf(batches[i], now)
		if b.timestamp != old.timestamp || !bytes.Equal(b.records, old.records) {
			return false
		}
	}
	return true
}

func (s *sequence) isUnconfirmed() bool { return len(s.unconfirmed) > 0 }

// restart begins a new epoch (KIP-360). Once the leader has a batch of it, it refuses those of the old one.
func (s *sequence) restart() {
	s.registered = s.registered && s.next.Epoch < math.MaxInt16-1
	s.next.Epoch, s.next.BaseSequence, s.unconfirmed = s.next.Epoch+1, 0, nil
}

// window returns how many batches may be in flight. A leader that doesn't know the producer takes any number first, so
// it could store the second batch without the first one. It knows the producer if it has just stored a batch.
func (s *sequence) window(r cluster.Replica) int {
	if s.registered && !s.isUnconfirmed() && s.next.BaseSequence > 0 && s.storedEpoch == r.LeaderEpoch && time.Since(s.stored) < time.Second {
		return cluster.MostInFlight
	}
	return 1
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

// produce sends the current batch once, and some of the next ones with it. It returns how many were stored, and the
// error of the one after them. now is when they were encoded.
func (s *sequence) produce(ctx context.Context, p *Partition, r cluster.Replica, batches [][]byte, now int64) (stored int, err error) {
	if !s.registered {
		if err := s.register(ctx, p, r); err != nil {
			return 0, err
		}
	}
	batches = batches[:min(len(batches), s.window(r))]
	counts, id := make([]int32, len(batches)), s.next
	for i, b := range batches {
		h, _ := batch.ParseHeader(b) // klogfs has encoded it
		batch.SetProducer(b, id)
		counts[i], id.BaseSequence = h.Count, (id.BaseSequence+h.Count)&math.MaxInt32
	}
	for i, result := range p.s.client.Produce(ctx, r, batches...) {
		if err == nil && result.Err == nil {
			s.confirm(p, r, result.Offset, counts[i])
			stored++
			continue
		}
		if err = cmp.Or(err, result.Err); result.Err == nil || !cluster.NotAppended(result.Err) {
			for _, b := range batches[min(stored+len(s.unconfirmed), i+1) : i+1] {
				s.unconfirmed = append(s.unconfirmed, sentBatchOf(bytes.Clone(b), now))
			}
		}
	}
	if err != nil {
		return stored, s.fail(err)
	}
	return stored, nil
}

// confirm notes that the leader has stored the current batch at an offset.
func (s *sequence) confirm(p *Partition, r cluster.Replica, offset int64, count int32) {
	s.next.BaseSequence = (s.next.BaseSequence + count) & math.MaxInt32
	s.unconfirmed = slices.Delete(s.unconfirmed, 0, min(len(s.unconfirmed), 1))
	s.stored, s.storedEpoch = time.Now(), r.LeaderEpoch
	p.s.producedBatches.Add(1)
	if offset >= 0 && !r.Committed { // files that are open see the records at once
		p.update(r, func(l *logState) { l.raiseEnd(offset + int64(count)) })
	}
}

// fail returns what follows from the error of the current batch.
func (s *sequence) fail(err error) error {
	s.stored = time.Time{}
	switch {
	case !s.registered && !cluster.NotAppended(err): // another attempt could store the batch twice
		return fmt.Errorf("%s, and the cluster allows no idempotent producer", err.Error())
	case errors.Is(err, cluster.ErrUnsupported) && s.registered && !s.isUnconfirmed(): // as for a topic with an old message format
		s.registered, s.refused = false, time.Now()
		return fmt.Errorf("%s: %w", err.Error(), errAgain)
	case errors.Is(err, cluster.ErrSequence) && len(s.unconfirmed) > 1: // as one does that has forgotten the producer
		return fmt.Errorf("the leader may have stored a later batch without this one: %s", err.Error())
	case errors.Is(err, cluster.ErrSequence): // the leader has lost or forgotten earlier batches, so it has none after them
		s.restart()
		return fmt.Errorf("%s: %w", err.Error(), errAgain)
	case errors.Is(err, source.ErrTooFewReplicas):
		s.tooFew = time.Now()
	}
	return err
}
