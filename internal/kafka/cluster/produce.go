package cluster

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/login"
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

// Produce appends record batches with acks=all, and returns a result for each. They are in flight together, so only their
// sequence numbers keep the leader from storing one after another that it has refused.
func (c *Client) Produce(ctx context.Context, r Replica, batches ...[]byte) []Produced {
	return c.produce(ctx, r.Broker, []Append{{&r, batches}}, false)[0]
}

// Append is some batches for a partition.
type Append struct {
	Replica *Replica
	Batches [][]byte
}

// ProduceMany is like Produce, for several partitions of one leader. Those of a topic must be next to each other. Only the
// last batch of each partition waits for the replicas, so the earlier ones may get lost if that fails.
func (c *Client) ProduceMany(ctx context.Context, leader Broker, appends []Append) [][]Produced {
	return c.produce(ctx, leader, appends, true)
}

// produce sends one request for each batch of a partition, because a request can't have two. The last one has the last
// batches of all partitions.
func (c *Client) produce(ctx context.Context, leader Broker, appends []Append, onlyLastWaits bool) [][]Produced {
	depth, results := 0, make([][]Produced, len(appends))
	for _, a := range appends {
		depth = max(depth, len(a.Batches))
	}
	requests := make([]kmsg.Request, depth)
	for i := range requests {
		req := produceRequest(appends, depth-i)
		if onlyLastWaits && i < depth-1 {
			req.Acks = 1
		}
		requests[i] = appends[0].Replica.request(req, produceWithIDs)
	}
	answers, err := []answer(nil), c.checkOffered(ctx, kmsg.Produce)
	if err == nil {
		answers, err = c.pool.pipeline(ctx, leader.Address, requests)
	}
	for i := range depth {
		var stored map[producedTo]*kmsg.ProduceResponseTopicPartition
		failed := err
		if failed == nil {
			stored, failed = answers[i].byPartition()
		}
		for j, a := range appends {
			switch {
			case len(a.Batches) < depth-i:
			case failed != nil:
				results[j] = append(results[j], Produced{Err: c.explain(leader.String(), failed)})
			default:
				results[j] = append(results[j], c.produced(a.Replica, stored))
			}
		}
	}
	return results
}

// produceRequest returns a request with the nth batch from the end of each partition that has that many.
func produceRequest(appends []Append, n int) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 10_000
	for _, a := range appends {
		if len(a.Batches) < n {
			continue
		}
		if len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].Topic != a.Replica.Topic {
			req.Topics = append(req.Topics, kmsg.ProduceRequestTopic{Topic: a.Replica.Topic, TopicID: a.Replica.TopicID})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: a.Replica.Number, Records: a.Batches[len(a.Batches)-n]})
	}
	return req
}

// producedTo is a partition in an answer, which has either the name or the ID of its topic.
type producedTo struct {
	topic string
	Partition
}

// byPartition returns the parts of an answer to a produce request.
func (a answer) byPartition() (map[producedTo]*kmsg.ProduceResponseTopicPartition, error) {
	if a.err != nil {
		return nil, a.err
	}
	all := map[producedTo]*kmsg.ProduceResponseTopicPartition{}
	for _, t := range a.resp.(*kmsg.ProduceResponse).Topics {
		for i, p := range t.Partitions {
			all[producedTo{t.Topic, Partition{t.TopicID, p.Partition}}] = &t.Partitions[i]
		}
	}
	return all, nil
}

func (c *Client) produced(r *Replica, answers map[producedTo]*kmsg.ProduceResponseTopicPartition) Produced {
	p := cmp.Or(answers[producedTo{"", r.Partition}], answers[producedTo{r.Topic, Partition{Number: r.Number}}])
	switch {
	case p == nil:
		return Produced{Err: r.incomplete()}
	case p.ErrorCode == kerr.DuplicateSequenceNumber.Code:
		return Produced{Offset: -1}
	}
	return Produced{p.BaseOffset, withMessage(c.topicError(p.ErrorCode, "Write", r.Topic), p.ErrorMessage)}
}

// NotAppended reports whether an error of Produce proves that this request has appended nothing.
func NotAppended(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" || errors.As(err, new(*login.Error)) {
		return true
	}
	refusals := []error{ErrDenied, ErrTooLarge, ErrInvalidRecord, ErrInvalidTopic, ErrSequence, ErrUnsupported, kerr.NotEnoughReplicas}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}
