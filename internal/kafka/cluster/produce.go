package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/wire"
)

// NewProducer returns the ID and the epoch of a new idempotent producer.
func (c *Client) NewProducer(ctx context.Context, r Replica) (id int64, epoch int16, err error) {
	resp, err := ask[*kmsg.InitProducerIDResponse](ctx, c, r.Broker, kmsg.NewPtrInitProducerIDRequest())
	if err != nil {
		return 0, 0, err
	}
	if resp.ErrorCode == kerr.ClusterAuthorizationFailed.Code { // the user may write to no topic, or lacks IdempotentWrite
		return 0, 0, c.deniedTopic("Write", r.Topic)
	}
	return resp.ProducerID, resp.ProducerEpoch, codeError(resp.ErrorCode)
}

// MostInFlight is how many batches of a producer a leader remembers, so that they can be sent again (KIP-185).
const MostInFlight = 5

// Produced is the result for a batch. Offset is its base offset, or −1 if that is unknown.
type Produced struct {
	Offset int64
	Err    error
}

// Sending is a batch on its way to a leader.
type Sending interface {
	// Wait returns the result, at once if the context of Send has ended. The bytes of the batch may be changed after that.
	Wait() Produced
}

// Send begins to append a batch with acks=all. after is the partition's previous batch to the same leader if that may be in
// flight, and else nil. The batch follows it on its connection, and isn't sent if that one is known to get no answer. Only their
// sequence numbers keep the leader from storing a batch after one that it has refused.
func (c *Client) Send(ctx context.Context, r Replica, batch []byte, after Sending) Sending {
	previous, _ := after.(*sending)
	s := c.newSending(ctx, &r, batch, previous)
	s.queue.add(s.part)
	return s
}

// Append is some batches for a partition.
type Append struct {
	Replica *Replica
	Batches [][]byte
	// After is as for Send.
	After Sending
}

// SendMany is like Send, for the batches of several partitions. Only the last batch of each partition waits for the replicas,
// so the earlier ones may get lost if that fails.
func (c *Client) SendMany(ctx context.Context, appends []Append) [][]Sending {
	sendings := make([][]Sending, len(appends))
	var inner, last []*sending
	for i, a := range appends {
		s, _ := a.After.(*sending)
		for j, batch := range a.Batches {
			s = c.newSending(ctx, a.Replica, batch, s)
			s.part.isUrgent = s.part.isUrgent || s.part.after != nil
			sendings[i] = append(sendings[i], s)
			if j < len(a.Batches)-1 {
				s.part.value.acks = 1
				inner = append(inner, s)
			} else {
				last = append(last, s)
			}
		}
	}
	addTogether(append(inner, last...))
	return sendings
}

// addTogether gives each queue all its batches at once, so that they share requests.
func addTogether(all []*sending) {
	parts := map[*queue[outgoing]][]*part[outgoing]{}
	for _, s := range all {
		parts[s.queue] = append(parts[s.queue], s.part)
	}
	for q, parts := range parts {
		q.add(parts...)
	}
}

// sending implements Sending.
type sending struct {
	c     *Client
	ctx   context.Context
	queue *queue[outgoing]
	part  *part[outgoing]
}

func (c *Client) newSending(ctx context.Context, r *Replica, batch []byte, after *sending) *sending {
	s := &sending{c: c, ctx: ctx, queue: c.produceQueue(r), part: newPart(ctx, outgoing{replica: r, batch: batch, acks: -1})}
	s.part.isUrgent = len(batch) > c.requestRoom()/4
	if after != nil {
		s.part.after = after.part
	}
	return s
}

// Wait implements Sending.
func (s *sending) Wait() Produced {
	r := s.part.value.replica
	resp, err := s.queue.wait(s.ctx, s.part)
	if err != nil {
		return Produced{Err: s.explain(err)}
	}
	switch p := findProduced(resp.(*kmsg.ProduceResponse), r); {
	case p == nil:
		return Produced{Err: r.incomplete()}
	case p.ErrorCode == kerr.DuplicateSequenceNumber.Code:
		return Produced{Offset: -1}
	default:
		return Produced{p.BaseOffset, withMessage(s.c.topicError(p.ErrorCode, "Write", r.Topic), p.ErrorMessage)}
	}
}

// explain describes the error of a request without an answer. A broker closes the connection if a request is too large.
func (s *sending) explain(cause error) error {
	err := s.c.explain(s.part.value.replica.Broker.String(), cause)
	if !isCutOff(cause) {
		return err
	}
	size := 0
	for _, p := range s.part.request.parts {
		size += len(p.value.batch)
	}
	if size <= defaultMaxRequestBytes {
		return err
	}
	return fmt.Errorf("%w after a request of %d bytes, which may be over its limit: lower max.request.size, or write smaller records", err, size)
}

// findProduced returns the answer for a partition, or nil.
func findProduced(resp *kmsg.ProduceResponse, r *Replica) *kmsg.ProduceResponseTopicPartition {
	for _, t := range resp.Topics {
		i := slices.IndexFunc(t.Partitions, func(p kmsg.ProduceResponseTopicPartition) bool { return p.Partition == r.Number })
		if i >= 0 && r.isOf(t.Topic, t.TopicID) {
			return &t.Partitions[i]
		}
	}
	return nil
}

// NotAppended reports whether the error of a Sending proves that this request has appended nothing.
func NotAppended(err error) bool {
	if errors.Is(err, wire.ErrNotSent) || errors.As(err, new(*login.Error)) {
		return true
	}
	refusals := []error{ErrDenied, ErrTooLarge, ErrInvalidRecord, ErrInvalidTopic, ErrSequence, ErrUnsupported, kerr.NotEnoughReplicas}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}
