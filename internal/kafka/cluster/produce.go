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

// Produce appends one record batch with acks=all, and returns its base offset, or −1 if that is unknown.
func (c *Client) Produce(ctx context.Context, r Replica, batch []byte) (int64, error) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: r.Topic, TopicID: r.TopicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: r.Number, Records: batch}},
	}}
	resp, err := ask[*kmsg.ProduceResponse](ctx, c, r.Broker, r.request(req, produceWithIDs))
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, r.incomplete()
	}
	p := &resp.Topics[0].Partitions[0]
	if p.ErrorCode == kerr.DuplicateSequenceNumber.Code {
		return -1, nil
	}
	return p.BaseOffset, withMessage(c.topicError(p.ErrorCode, "Write", r.Topic), p.ErrorMessage)
}

// NotAppended reports whether an error of Produce proves that this request has appended nothing.
func NotAppended(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" || errors.As(err, new(*login.Error)) {
		return true
	}
	refusals := []error{ErrDenied, ErrTooLarge, ErrInvalidRecord, ErrInvalidTopic, ErrSequence, ErrUnsupported, kerr.NotEnoughReplicas}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}
