package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/logstore/layout"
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

// incomplete returns the error for an answer without the partition that was asked for.
func (r *Replica) incomplete() error {
	return fmt.Errorf("%s didn't answer for %s-%d", r.Broker, r.Topic, r.Number)
}

// Fetched is a part of a log.
type Fetched struct {
	// LogStart is 0 if the broker doesn't tell. End is the high watermark or, for Replica.Committed, the last stable offset.
	LogStart, End int64
	// Batches begins with the batch that has the offset, or the next one. It may end within a batch.
	Batches []byte
	// Aborted has the aborted transactions with records in Batches, for Replica.Committed.
	Aborted []Aborted
}

// Aborted is an aborted transaction.
type Aborted struct{ ProducerID, FirstOffset int64 }

// Fetch returns about maxBytes of a log from an offset on, but at least one batch. At the end of the log, it waits for one
// as long as given.
func (c *Client) Fetch(ctx context.Context, r Replica, offset int64, maxBytes int, wait time.Duration) (Fetched, error) {
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.CurrentLeaderEpoch, part.FetchOffset, part.PartitionMaxBytes = r.Number, r.LeaderEpoch, offset, int32(maxBytes)
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionEpoch, req.IsolationLevel = -1, -1, r.isolation()
	req.MinBytes, req.MaxBytes, req.MaxWaitMillis = 1, int32(maxBytes), int32(wait.Milliseconds())
	req.Topics = []kmsg.FetchRequestTopic{{Topic: r.Topic, TopicID: r.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	resp, err := ask[*kmsg.FetchResponse](ctx, c, r.Broker, r.request(req, fetchWithIDs))
	switch {
	case err != nil:
		return Fetched{}, err
	case resp.ErrorCode != 0:
		return Fetched{}, kerr.ErrorForCode(resp.ErrorCode)
	case resp.ThrottleMillis > 0 && len(resp.Topics) == 0:
		return Fetched{}, c.throttled(r.Broker)
	case len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1:
		return Fetched{}, r.incomplete()
	}
	p := &resp.Topics[0].Partitions[0]
	if resp.Version < fetchWithIDs && r.TopicID != [16]byte{} && len(p.RecordBatches) > 0 {
		if err := c.otherTopics(ctx, r.Broker, map[string][16]byte{r.Topic: r.TopicID})[r.Topic]; err != nil {
			return Fetched{}, err
		}
	}
	f := Fetched{LogStart: max(p.LogStartOffset, 0), End: p.HighWatermark, Batches: p.RecordBatches}
	if r.Committed {
		f.End = p.LastStableOffset
	}
	for _, a := range p.AbortedTransactions {
		f.Aborted = append(f.Aborted, Aborted{a.ProducerID, a.FirstOffset})
	}
	if err = c.fetchError(r.Broker, r.Topic, p); err == nil && resp.ThrottleMillis > 0 && len(f.Batches) == 0 && offset < f.End {
		err = c.throttled(r.Broker)
	}
	return f, err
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
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.IsolationLevel = -1, r.isolation()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{
		Topic: r.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: r.Number, CurrentLeaderEpoch: r.LeaderEpoch, Timestamp: at}},
	}}
	resp, err := ask[*kmsg.ListOffsetsResponse](ctx, c, r.Broker, req)
	if err != nil {
		return 0, 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, 0, r.incomplete()
	}
	if at == EarliestLocal && resp.Version < listOffsetsWithTiers || at == MaxTimestamp && resp.Version < listOffsetsWithMaxTimestamp {
		return -1, -1, nil
	}
	p := &resp.Topics[0].Partitions[0]
	return p.Offset, p.Timestamp, c.topicError(p.ErrorCode, "Read", r.Topic)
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
	sizes, err := c.logSizes(ctx, r.Broker, []kmsg.DescribeLogDirsRequestTopic{{Topic: r.Topic, Partitions: []int32{r.Number}}})
	size, ok := sizes[layout.TopicPartition{Topic: r.Topic, Partition: r.Number}]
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
