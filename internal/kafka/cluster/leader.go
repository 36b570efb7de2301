package cluster

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
)

// Replica is the leader of a partition, according to the metadata. Requests fail if another broker leads it now.
type Replica struct {
	Partition
	Topic       string
	Broker      Broker
	LeaderEpoch int32
	// Committed makes reads end at the last stable offset.
	Committed bool
}

func (r *Replica) isolation() int8 {
	if r.Committed {
		return 1
	}
	return 0
}

// isOf reports whether the partition belongs to a topic in an answer, which has either a name or an ID.
func (r *Replica) isOf(name string, id [16]byte) bool {
	if name != "" {
		return name == r.Topic
	}
	return id == r.TopicID
}

// incomplete returns the error for an answer without the partition that was asked for.
func (r *Replica) incomplete() error {
	return fmt.Errorf("%s didn't answer for %s-%d", r.Broker, r.Topic, r.Number)
}

// These stand for a time in ListOffset.
const (
	// Latest asks for the end of what can be read.
	Latest = -1
	// Earliest asks for the log start offset.
	Earliest = -2
	// MaxTimestamp asks for the record with the largest timestamp. The answer is −1 if the broker is too old to have that.
	MaxTimestamp = -3
	// EarliestLocal asks for the first offset on the leader's disk. Earlier ones are only in tiered storage. The answer
	// is −1 if the broker is too old to have tiers.
	EarliestLocal = -4
)

// ListOffset returns the offset and the timestamp of the first record at or after a time, or −1 for both.
func (c *Client) ListOffset(ctx context.Context, r Replica, at int64) (offset, timestamp int64, err error) {
	if at >= 0 {
		return c.searchTime(ctx, r, at)
	}
	resp, err := ask[*kmsg.ListOffsetsResponse](ctx, c, r.Broker, endsRequest([]Replica{r}, at))
	if err != nil {
		return 0, 0, err
	}
	p := findListed(resp, &r)
	switch {
	case p == nil:
		return 0, 0, r.incomplete()
	case isTooOldFor(resp, at):
		return -1, -1, nil
	}
	return p.Offset, p.Timestamp, c.topicError(p.ErrorCode, "Read", r.Topic)
}

// findListed returns the answer for a partition, or nil.
func findListed(resp *kmsg.ListOffsetsResponse, r *Replica) *kmsg.ListOffsetsResponseTopicPartition {
	for _, t := range resp.Topics {
		for i, p := range t.Partitions {
			if t.Topic == r.Topic && p.Partition == r.Number {
				return &t.Partitions[i]
			}
		}
	}
	return nil
}

// isTooOldFor reports whether a broker has taken EarliestLocal or MaxTimestamp for an ordinary time.
func isTooOldFor(resp *kmsg.ListOffsetsResponse, at int64) bool {
	return at == EarliestLocal && resp.Version < listOffsetsWithTiers || at == MaxTimestamp && resp.Version < listOffsetsWithMaxTimestamp
}

// EpochEnd returns where a leader epoch ends in the leader's log. The end is −1 if the leader doesn't know.
func (c *Client) EpochEnd(ctx context.Context, r Replica, epoch int32) (EpochEnd, error) {
	if !c.offers(ctx, kmsg.OffsetForLeaderEpoch, epochEndsForConsumers) {
		return EpochEnd{-1, -1}, nil
	}
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{
		Topic: r.Topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{Partition: r.Number, CurrentLeaderEpoch: r.LeaderEpoch, LeaderEpoch: epoch}},
	}}
	resp, err := ask[*kmsg.OffsetForLeaderEpochResponse](ctx, c, r.Broker, req)
	if err != nil {
		return EpochEnd{}, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return EpochEnd{}, r.incomplete()
	}
	p := &resp.Topics[0].Partitions[0]
	return EpochEnd{p.LeaderEpoch, p.EndOffset}, c.topicError(p.ErrorCode, "Read", r.Topic)
}

// LogSize returns the size of the log on the leader's disk in bytes, without what is only in tiered storage. Most users
// aren't allowed to ask.
func (c *Client) LogSize(ctx context.Context, r Replica) (int64, error) {
	sizes, err := c.LogSizes(ctx, r.Broker, r)
	size, ok := sizes[naming.TopicPartition{Topic: r.Topic, Partition: r.Number}]
	if err == nil && !ok {
		err = r.incomplete()
	}
	return size, err
}

// DeleteRecords deletes the records below an offset, or all for −1, and returns the new log start offset.
func (c *Client) DeleteRecords(ctx context.Context, r Replica, before int64) (int64, error) {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: r.Topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: r.Number, Offset: before}}}}
	resp, err := ask[*kmsg.DeleteRecordsResponse](ctx, c, r.Broker, req)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, r.incomplete()
	}
	p := &resp.Topics[0].Partitions[0]
	return p.LowWatermark, c.topicError(p.ErrorCode, "Delete", r.Topic)
}
