package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
)

// Member is a running consumer of a group.
type Member struct{ ID, Host, ClientID string }

// Members returns which member of a group reads each partition.
func (c *Client) Members(ctx context.Context, group string) (map[naming.TopicPartition]Member, error) {
	g, err := c.describeClassic(ctx, group)
	if errors.Is(err, ErrUnknownGroup) {
		return c.newMembers(ctx, group)
	}
	if err != nil {
		return nil, err
	}
	members := map[naming.TopicPartition]Member{}
	for _, m := range g.Members {
		var assigned kmsg.ConsumerMemberAssignment
		if g.ProtocolType != ConsumerProtocol || assigned.ReadFrom(m.MemberAssignment) != nil {
			continue // it has no partitions, or none yet
		}
		for _, t := range assigned.Topics {
			assign(members, Member{m.MemberID, m.ClientHost, m.ClientID}, t.Topic, t.Partitions)
		}
	}
	return members, nil
}

// HasMembers reports whether a group of any protocol has members, even if they have no partitions.
func (c *Client) HasMembers(ctx context.Context, group string) (bool, error) {
	g, err := c.describeClassic(ctx, group)
	if !errors.Is(err, ErrUnknownGroup) {
		return err == nil && len(g.Members) > 0, err
	}
	coordinator, err := c.coordinator(ctx, "Read", group)
	if err != nil {
		return false, err
	}
	req := kmsg.NewPtrListGroupsRequest()
	req.StatesFilter = []string{"Assigning", "Reconciling", "Stable", "NotReady"}
	resp, err := ask[*kmsg.ListGroupsResponse](ctx, c, coordinator, req)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return g.Group == group }), codeError(resp.ErrorCode)
}

// newMembers is like Members, for a group with the protocol of KIP-848.
func (c *Client) newMembers(ctx context.Context, group string) (map[naming.TopicPartition]Member, error) {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{group}
	resp, err := askCoordinator[*kmsg.ConsumerGroupDescribeResponse](ctx, c, "Read", group, req)
	if errors.Is(err, ErrUnsupported) { // then it has no such groups
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	members := map[naming.TopicPartition]Member{}
	for _, g := range resp.Groups {
		if err := c.groupError(g.ErrorCode, "Read", group); errors.Is(err, ErrUnknownGroup) {
			return c.streamsMembers(ctx, group)
		} else if err != nil {
			return nil, err
		}
		for _, m := range g.Members {
			for _, t := range m.Assignment.TopicPartitions {
				assign(members, Member{m.MemberID, m.ClientHost, m.ClientID}, t.Topic, t.Partitions)
			}
		}
	}
	return members, nil
}

// streamsMembers is like Members, for a streams group. Other groups have none.
func (c *Client) streamsMembers(ctx context.Context, group string) (map[naming.TopicPartition]Member, error) {
	members := map[naming.TopicPartition]Member{}
	protocol, coordinator, err := c.newProtocol(ctx, group)
	if err != nil || protocol != StreamsProtocol {
		return members, err
	}
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{group}
	resp, err := ask[*kmsg.StreamsGroupDescribeResponse](ctx, c, coordinator, req)
	if err != nil {
		return nil, err
	}
	for _, g := range resp.Groups {
		if err := c.groupError(g.ErrorCode, "Read", group); err != nil && !errors.Is(err, ErrUnknownGroup) {
			return nil, err
		}
		for _, m := range g.Members {
			for _, tasks := range m.Assignment.ActiveTasks {
				for _, topic := range sourceTopics(g.Topology, tasks.SubtopologyID) {
					assign(members, Member{m.MemberID, m.ClientHost, m.ClientID}, topic, tasks.Partitions)
				}
			}
		}
	}
	return members, nil
}

// sourceTopics returns the topics that the tasks of a subtopology read.
func sourceTopics(topology *kmsg.StreamsGroupDescribeResponseGroupTopology, id string) (topics []string) {
	if topology == nil {
		return nil
	}
	for _, sub := range topology.Subtopologies {
		if sub.SubtopologyID != id {
			continue
		}
		topics = append(topics, sub.SourceTopics...)
		for _, t := range sub.RepartitionSourceTopics {
			topics = append(topics, t.Topic)
		}
	}
	return topics
}

// assign notes that a member reads some partitions. No broker checks the assignments of a classic group.
func assign(members map[naming.TopicPartition]Member, m Member, topic string, partitions []int32) {
	for _, number := range partitions {
		if tp := (naming.TopicPartition{Topic: topic, Partition: number}); tp.CanExist() {
			members[tp] = m
		}
	}
}
