package serve

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source"
)

// mostDescribed limits the partitions of a response, as a broker's max.request.partition.size.limit does.
const mostDescribed = 2000

// describeTopicPartitions is like metadata, in pages that are sorted by the names of the topics.
func (c *conn) describeTopicPartitions(req *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	topics := c.source.Catalog(true)
	names := wantedTopics(req, topics)
	var from kmsg.DescribeTopicPartitionsRequestCursor
	if req.Cursor != nil {
		from = *req.Cursor
	}
	start, found := slices.BinarySearch(names, from.Topic)
	if from.Partition < 0 || req.Cursor != nil && len(req.Topics) > 0 && !found {
		return c.refuseAll(req, refuse(kerr.InvalidRequest, "the cursor is not at a partition of the request's topics"))
	}
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	room := min(max(int(req.ResponsePartitionLimit), 1), mostDescribed)
	for _, name := range names[start:] {
		t := topics.ByName[name]
		if t == nil {
			unknown := kmsg.NewDescribeTopicPartitionsResponseTopic()
			unknown.Topic = &name
			unknown.ErrorCode = c.unknownTopic(kmsg.MetadataRequestTopic{Topic: &name}).ErrorCode
			resp.Topics = append(resp.Topics, unknown)
			continue
		}
		first := 0
		if name == from.Topic {
			first = min(int(from.Partition), len(t.Logs))
		}
		end := min(first+room, len(t.Logs))
		if room > 0 {
			resp.Topics = append(resp.Topics, describePartitions(t, first, end))
		}
		if end < len(t.Logs) {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: int32(end)}
			break
		}
		room -= end - first
	}
	return resp
}

// wantedTopics returns the sorted names of a request, or those of all topics if it has none.
func wantedTopics(req *kmsg.DescribeTopicPartitionsRequest, topics *source.Catalog) (names []string) {
	if len(req.Topics) == 0 {
		for _, t := range topics.Topics {
			names = append(names, t.Name)
		}
		return names
	}
	for _, t := range req.Topics {
		names = append(names, t.Topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// describePartitions describes a topic with the partitions from first up to end.
func describePartitions(t *source.StoredTopic, first, end int) kmsg.DescribeTopicPartitionsResponseTopic {
	described := kmsg.NewDescribeTopicPartitionsResponseTopic()
	described.Topic = &t.Name
	described.TopicID = t.ID
	described.IsInternal = coordinator.IsStateTopic(t.Name)
	for number := first; number < end; number++ {
		p := describePartition(t, number)
		described.Partitions = append(described.Partitions, kmsg.DescribeTopicPartitionsResponseTopicPartition{
			Partition: p.Partition, LeaderID: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR,
			OfflineReplicas: p.OfflineReplicas, EligibleLeaderReplicas: []int32{}, LastKnownELR: []int32{},
		})
	}
	return described
}

// listPartitionReassignments lists none, because there is no other node to move a partition to.
func (*conn) listPartitionReassignments(*kmsg.ListPartitionReassignmentsRequest) kmsg.Response {
	return kmsg.NewPtrListPartitionReassignmentsResponse()
}
