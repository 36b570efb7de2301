package cluster

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/logstore/layout"
)

// LogEnd is the log end offset of a leader. It includes the records after the high watermark, which no consumer gets yet.
type LogEnd struct {
	// Offset is −1 if the broker can't tell.
	Offset int64
	Err    error
}

// LogEnds asks a broker where the logs of some partitions end, and returns a result for each. epochs has their current
// leader epochs, which end where the logs do. ListOffset would return the high watermarks.
func (c *Client) LogEnds(ctx context.Context, b Broker, epochs map[layout.TopicPartition]int32) map[layout.TopicPartition]LogEnd {
	ends, byTopic := make(map[layout.TopicPartition]LogEnd, len(epochs)), map[string][]kmsg.OffsetForLeaderEpochRequestTopicPartition{}
	offered := c.offers(ctx, kmsg.OffsetForLeaderEpoch, epochEndsForConsumers)
	for tp, epoch := range epochs {
		if ends[tp] = (LogEnd{Offset: -1}); offered && epoch >= 0 {
			byTopic[tp.Topic] = append(byTopic[tp.Topic], kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: tp.Partition, CurrentLeaderEpoch: epoch, LeaderEpoch: epoch})
		}
	}
	if len(byTopic) == 0 {
		return ends
	}
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	for topic, partitions := range byTopic {
		req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: topic, Partitions: partitions})
	}
	resp, err := ask[*kmsg.OffsetForLeaderEpochResponse](ctx, c, b, req)
	unanswered := LogEnd{-1, cmp.Or(err, fmt.Errorf("%s didn't say where the log ends", b))}
	for topic, partitions := range byTopic {
		for _, p := range partitions {
			ends[layout.TopicPartition{Topic: topic, Partition: p.Partition}] = unanswered
		}
	}
	if err != nil {
		return ends
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			ends[layout.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = LogEnd{p.EndOffset, c.topicError(p.ErrorCode, "Read", t.Topic)}
		}
	}
	return ends
}
