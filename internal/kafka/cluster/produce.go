package cluster

import (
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
	requests, results := make([]kmsg.Request, len(batches)), make([]Produced, len(batches))
	for i, batch := range batches {
		req := kmsg.NewPtrProduceRequest()
		req.Acks, req.TimeoutMillis = -1, 10_000
		req.Topics = []kmsg.ProduceRequestTopic{{
			Topic: r.Topic, TopicID: r.TopicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: r.Number, Records: batch}},
		}}
		requests[i] = r.request(req, produceWithIDs)
	}
	answers, err := []answer(nil), c.checkOffered(ctx, kmsg.Produce)
	if err == nil {
		answers, err = c.pool.pipeline(ctx, r.Broker.Address, requests)
	}
	for i := range results {
		switch {
		case err != nil:
			results[i].Err = c.explain(r.Broker.String(), err)
		case answers[i].err != nil:
			results[i].Err = c.explain(r.Broker.String(), answers[i].err)
		default:
			results[i] = c.produced(&r, answers[i].resp.(*kmsg.ProduceResponse))
		}
	}
	return results
}

func (c *Client) produced(r *Replica, resp *kmsg.ProduceResponse) Produced {
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return Produced{Err: r.incomplete()}
	}
	p := &resp.Topics[0].Partitions[0]
	if p.ErrorCode == kerr.DuplicateSequenceNumber.Code {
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
