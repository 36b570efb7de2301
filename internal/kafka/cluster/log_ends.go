package cluster

import (
	"cmp"
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
)

// LogEnd is the log end offset of a leader. It includes the records after the high watermark, which no consumer gets yet.
type LogEnd struct {
	// Offset is −1 if the broker can't tell.
	Offset int64
	Err    error
}

// LogEnds asks a broker where the logs of some partitions end, and returns a result for each. epochs has their current
// leader epochs, which end where the logs do. ListOffset would return the high watermarks.
func (c *Client) LogEnds(ctx context.Context, b Broker, epochs map[naming.TopicPartition]int32) map[naming.TopicPartition]LogEnd {
	ends := make(map[naming.TopicPartition]LogEnd, len(epochs))
	offered := c.offers(ctx, kmsg.OffsetForLeaderEpoch, epochEndsForConsumers)
	var asked []naming.TopicPartition
	for tp, epoch := range epochs {
		ends[tp] = LogEnd{Offset: -1}
		if offered && epoch >= 0 {
			asked = append(asked, tp)
		}
	}
	for some := range split(c, asked, func(tp naming.TopicPartition) int { return partitionSize(tp.Topic) }) {
		resp, err := ask[*kmsg.OffsetForLeaderEpochResponse](ctx, c, b, logEndsRequest(some, epochs))
		unanswered := LogEnd{-1, cmp.Or(err, fmt.Errorf("%s didn't say where the log ends", b))}
		for _, tp := range some {
			ends[tp] = unanswered
		}
		if err != nil {
			continue
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				tp := naming.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				ends[tp] = LogEnd{p.EndOffset, c.topicError(p.ErrorCode, "Read", t.Topic)}
			}
		}
	}
	return ends
}

func logEndsRequest(partitions []naming.TopicPartition, epochs map[naming.TopicPartition]int32) *kmsg.OffsetForLeaderEpochRequest {
	byTopic := map[string][]kmsg.OffsetForLeaderEpochRequestTopicPartition{}
	for _, tp := range partitions {
		p := kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: tp.Partition, CurrentLeaderEpoch: epochs[tp], LeaderEpoch: epochs[tp]}
		byTopic[tp.Topic] = append(byTopic[tp.Topic], p)
	}
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1
	for topic, partitions := range byTopic {
		req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: topic, Partitions: partitions})
	}
	return req
}
