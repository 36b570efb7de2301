package remote

import (
	"bytes"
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

// sequence numbers the batches of a partition, and remembers those that the leader may have without having said so.
type sequence struct {
	// Next identifies the first batch that isn't confirmed. It is valid if registered is set.
	cluster.Idempotence
	registered bool
	// hadID is set once the partition has used the ID that it shares with the others of its topic.
	hadID bool
	// unconfirmed has the batches from Next on that have failed, and that the leader may have. trace is for finding them.
	unconfirmed []sentBatch
	trace       trace
	// encoded is when the batches of the last write were encoded.
	encoded int64
	// tooFew is when the leader last had too few replicas for one.
	tooFew time.Time
	// refused is when the cluster last refused an idempotent producer, and stored when it last took a batch.
	refused, stored time.Time
}

// sentBatch is what tells a batch from others.
type sentBatch struct {
	records []byte
	// timestamp is its time, unless that is just the time of the write.
	timestamp int64
	// expiresFrom is that of the first attempt.
	expiresFrom int64
}

func sentBatchOf(b *outgoing) sentBatch {
	sent := sentBatch{records: b.bytes[batch.HeaderSize:], timestamp: b.BaseTimestamp, expiresFrom: b.expiresFrom}
	if sent.timestamp == b.request.now {
		sent.timestamp = math.MinInt64
	}
	return sent
}

// begin is called before the batches of a write. Too few replicas give EAGAIN, after which some programs write the same
// again at once. Such batches keep their numbers, so that they are stored only once.
func (s *sequence) begin(batches []*outgoing, now int64) {
	again := time.Since(s.tooFew) < time.Second && s.beginsWithUnconfirmed(batches)
	if s.isUnconfirmed() && !again {
		s.restart()
	}
	s.encoded = now
}

// awaits reports whether batches are those of the last write, and still have their numbers.
func (s *sequence) awaits(batches []*outgoing, now int64) bool {
	return s.registered && s.isUnconfirmed() && s.encoded == now && s.beginsWithUnconfirmed(batches)
}

func (s *sequence) beginsWithUnconfirmed(batches []*outgoing) bool {
	if len(batches) < len(s.unconfirmed) {
		return false
	}
	for i, old := range s.unconfirmed {
		b := sentBatchOf(batches[i])
		if b.timestamp != old.timestamp || !bytes.Equal(b.records, old.records) {
			return false
		}
	}
	return true
}

func (s *sequence) isUnconfirmed() bool { return len(s.unconfirmed) > 0 }

// restart gives up the unconfirmed batches. Later ones get a new epoch, or a new ID.
func (s *sequence) restart() {
	s.registered = s.registered && s.NewEpoch()
	s.unconfirmed = nil
	s.trace.repetition = repetition{}
}

// register gets a producer ID. If the cluster refuses that, writing itself may still be allowed. Then a batch can't be sent
// twice, so after a pause or a failure, register first makes sure that the broker still leads.
func (s *sequence) register(ctx context.Context, p *Partition, r cluster.Replica) error {
	if time.Since(s.refused) > time.Minute {
		id, err := s.newID(ctx, p, r)
		if !isRefusedProducer(err) {
			s.Idempotence = cluster.Idempotence{Next: id}
			s.registered = err == nil
			return err
		}
		s.refused = time.Now()
	}
	s.Next = batch.Producer{ID: -1, Epoch: -1, BaseSequence: -1}
	if time.Since(s.stored) < endAge {
		return nil
	}
	_, _, err := p.s.client.ListOffset(ctx, r, cluster.Latest)
	if cluster.IsTemporary(err) {
		return err
	}
	return nil // the batch will get the error that counts
}

func isRefusedProducer(err error) bool {
	return errors.Is(err, cluster.ErrUnsupported) || cluster.LacksACL(err)
}

// newID returns an ID that the partition has never used.
func (s *sequence) newID(ctx context.Context, p *Partition, r cluster.Replica) (batch.Producer, error) {
	if !s.hadID {
		s.hadID = true
		id, ok := p.topic.firstProducer.wait(ctx)
		if ok {
			return id, nil
		}
	}
	id, epoch, err := p.s.client.NewProducer(ctx, r)
	return batch.Producer{ID: id, Epoch: epoch}, err
}

// confirm notes that a leader has the first batch at an offset, which may be unknown.
func (s *sequence) confirm(leader cluster.Replica, b *outgoing, offset int64) {
	s.Advance(b.Count)
	s.unconfirmed = slices.Delete(s.unconfirmed, 0, min(len(s.unconfirmed), 1))
	s.stored = time.Now()
	s.trace.repetition = repetition{}
	if offset >= 0 {
		s.trace.follow(leader)
		s.trace.from = offset + int64(b.Count)
		s.trace.stale = false
	}
}

// doubt notes that a leader may have some batches, which begin with the first one.
func (s *sequence) doubt(leader cluster.Replica, batches []*outgoing) {
	for _, b := range batches[min(len(s.unconfirmed), len(batches)):] {
		sent := sentBatchOf(b)
		sent.records = bytes.Clone(sent.records)
		s.unconfirmed = append(s.unconfirmed, sent)
	}
	if s.trace.leaderEpoch != leader.LeaderEpoch { // its log may be shorter
		s.trace.follow(leader)
		s.trace.from = unknownOffset
	}
	s.trace.onItsWay = true
}

// fail returns what follows from the error of the first batch.
func (s *sequence) fail(err error) error {
	s.Failed()
	s.stored = time.Time{}
	switch {
	case !s.registered && !cluster.NotAppended(err): // another attempt could store the batch twice
		return fmt.Errorf("%s, and the cluster allows no idempotent producer", err.Error())
	case errors.Is(err, cluster.ErrUnsupported) && s.registered && !s.isUnconfirmed(): // as for a topic with an old message format
		s.registered = false
		s.refused = time.Now()
		return fmt.Errorf("%s: %w", err.Error(), cluster.ErrAgain)
	case errors.Is(err, cluster.ErrSequence) && s.isUnconfirmed(): // that says nothing about the earlier attempts
		s.trace.refused = true
		return fmt.Errorf("%s: %w", err.Error(), cluster.ErrAgain)
	case errors.Is(err, cluster.ErrSequence): // the leader has lost or forgotten earlier batches
		s.restart()
		return fmt.Errorf("%s: %w", err.Error(), cluster.ErrAgain)
	case errors.Is(err, source.ErrTooFewReplicas):
		s.tooFew = time.Now()
	}
	return err
}
