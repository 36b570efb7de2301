package cluster

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/logstore/layout"
)

// Member is a running consumer of a group.
type Member struct{ ID, Host, ClientID string }

// Members returns which member of a group reads each partition.
func (c *Client) Members(ctx context.Context, group string) (map[layout.TopicPartition]Member, error) {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{group}
	resp, err := askCoordinator[*kmsg.DescribeGroupsResponse](ctx, c, "Read", group, req)
	if err != nil {
		return nil, err
	}
	members := map[layout.TopicPartition]Member{}
	for _, g := range resp.Groups {
		if err := c.groupError(g.ErrorCode, "Read", group); errors.Is(err, ErrUnknownGroup) {
			return c.newMembers(ctx, group)
		} else if err != nil {
			return nil, err
		}
		for _, m := range g.Members {
			var assigned kmsg.ConsumerMemberAssignment
			if g.ProtocolType != "consumer" || assigned.ReadFrom(m.MemberAssignment) != nil {
				continue // it has no partitions, or none yet
			}
			for _, t := range assigned.Topics {
				assign(members, Member{m.MemberID, m.ClientHost, m.ClientID}, t.Topic, t.Partitions)
			}
		}
	}
	return members, nil
}

// newMembers is like Members, for a group with the protocol of KIP-848.
func (c *Client) newMembers(ctx context.Context, group string) (map[layout.TopicPartition]Member, error) {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{group}
	resp, err := askCoordinator[*kmsg.ConsumerGroupDescribeResponse](ctx, c, "Read", group, req)
	if err != nil {
		return nil, err
	}
	members := map[layout.TopicPartition]Member{}
	for _, g := range resp.Groups {
		if err := c.groupError(g.ErrorCode, "Read", group); err != nil && !errors.Is(err, ErrUnknownGroup) {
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

func assign(members map[layout.TopicPartition]Member, m Member, topic string, partitions []int32) {
	for _, number := range partitions {
		members[layout.TopicPartition{Topic: topic, Partition: number}] = m
	}
}
