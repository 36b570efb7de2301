package cluster

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
)

// End is a leader's answer about one end of a log. Timestamp is −1, unless it was asked for MaxTimestamp.
type End struct {
	Offset, Timestamp int64
	Err               error
}

// Ends is like ListOffset, for several partitions that a broker leads. All must have the same value of Committed.
func (c *Client) Ends(ctx context.Context, b Broker, replicas []Replica, at int64) (map[naming.TopicPartition]End, error) {
	return c.ends(ctx, b, replicas, at, "Describe")
}

// ends is like Ends. operation is what the advice for a missing ACL names.
func (c *Client) ends(ctx context.Context, b Broker, replicas []Replica, at int64, operation string) (map[naming.TopicPartition]End, error) {
	ends := make(map[naming.TopicPartition]End, len(replicas))
	for some := range split(c, replicas, func(r Replica) int { return partitionSize(r.Topic) }) {
		resp, err := ask[*kmsg.ListOffsetsResponse](ctx, c, b, endsRequest(some, at))
		if err != nil {
			return nil, err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				tp := naming.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				ends[tp] = End{p.Offset, p.Timestamp, c.topicError(p.ErrorCode, operation, t.Topic)}
				if isTooOldFor(resp, at) {
					ends[tp] = End{Offset: -1, Timestamp: -1}
				}
			}
		}
	}
	return ends, nil
}

func endsRequest(replicas []Replica, at int64) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	topics := topicIndexes{}
	for i := range replicas {
		addToListOffsets(req, topics, &replicas[i], at)
	}
	return req
}

func addToListOffsets(req *kmsg.ListOffsetsRequest, topics topicIndexes, r *Replica, at int64) {
	req.IsolationLevel = r.isolation()
	i, isNew := topics.find(&Replica{Topic: r.Topic}) // the request has no IDs
	if isNew {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: r.Topic})
	}
	p := kmsg.ListOffsetsRequestTopicPartition{Partition: r.Number, CurrentLeaderEpoch: r.LeaderEpoch, Timestamp: at}
	req.Topics[i].Partitions = append(req.Topics[i].Partitions, p)
}

// LogSizes is like LogSize, for some logs on a broker. Without any, it is for all.
func (c *Client) LogSizes(ctx context.Context, b Broker, only ...Replica) (map[naming.TopicPartition]int64, error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	topics := topicIndexes{}
	for _, r := range only {
		i, isNew := topics.find(&r)
		if isNew {
			req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: r.Topic})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, r.Number)
	}
	resp, err := ask[*kmsg.DescribeLogDirsResponse](ctx, c, b, req)
	if err != nil {
		return nil, err
	}
	if len(resp.Dirs) == 0 { // older brokers send no error code
		return nil, c.denied("Describe", "cluster")
	}
	sizes := map[naming.TopicPartition]int64{}
	for _, dir := range resp.Dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if !p.IsFuture {
					sizes[naming.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = p.Size
				}
			}
		}
	}
	return sizes, nil
}
