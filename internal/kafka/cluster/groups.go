package cluster

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/logstore/layout"
)

// Commit is the offset that a consumer group has committed for a partition.
type Commit struct {
	Offset      int64
	LeaderEpoch int32
	Metadata    string
}

// groupError returns the error with a code, or nil. operation is what an ACL must allow on the group.
func (c *Client) groupError(code int16, operation, group string) error {
	if code != kerr.GroupAuthorizationFailed.Code {
		return codeError(code)
	}
	return c.deniedGroup(operation, group)
}

// askCoordinator sends a request to the coordinator of a group.
func askCoordinator[Response kmsg.Response](ctx context.Context, c *Client, operation, group string, req kmsg.Request) (resp Response, err error) {
	answer, err := c.anyBroker().Request(ctx, req)
	if errors.Is(err, kerr.GroupAuthorizationFailed) {
		return resp, c.deniedGroup(operation, group)
	}
	if err != nil {
		return resp, c.explain("the group's coordinator", err)
	}
	return answer.(Response), nil
}

// Groups returns the names of the groups that the user may describe, in any order. It leaves out share groups.
func (c *Client) Groups(ctx context.Context) ([]string, error) {
	resp, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, c.anyBroker())
	if err != nil {
		return nil, c.explain(theCluster, err)
	}
	var names []string
	for _, g := range resp.Groups {
		if g.ProtocolType != ShareProtocol {
			names = append(names, g.Group)
		}
	}
	return names, codeError(resp.ErrorCode)
}

// Commits returns what each of some groups has committed. Groups without commits are left out, and so are
// commits for partitions that can't exist.
func (c *Client) Commits(ctx context.Context, groups ...string) (map[string]map[layout.TopicPartition]Commit, error) {
	req := kmsg.NewPtrOffsetFetchRequest()
	for _, name := range groups {
		group := kmsg.NewOffsetFetchRequestGroup()
		group.Group = name
		req.Groups = append(req.Groups, group)
	}
	resp, err := askCoordinator[*kmsg.OffsetFetchResponse](ctx, c, "Read", groups[0], req)
	if err != nil {
		return nil, err
	}
	all := map[string]map[layout.TopicPartition]Commit{}
	for _, g := range resp.Groups {
		if err := c.groupError(g.ErrorCode, "Read", g.Group); err != nil && !errors.Is(err, ErrUnknownGroup) {
			return nil, err
		}
		commits := map[layout.TopicPartition]Commit{}
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				tp := layout.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				if !tp.CanExist() { // also if its topic was deleted, and has no name
					continue
				}
				if err := codeError(p.ErrorCode); err != nil {
					return nil, err
				}
				if p.Offset >= 0 {
					commits[tp] = Commit{p.Offset, p.LeaderEpoch, text(p.Metadata)}
					all[g.Group] = commits
				}
			}
		}
	}
	return all, nil
}

// GroupOffset is an offset to commit.
type GroupOffset struct {
	Partition
	Topic  string
	Offset int64
	// Metadata is what the consumer keeps with the offset.
	Metadata string
}

// CommitOffsets commits offsets for a group. It returns ErrActiveGroup if the group has members.
func (c *Client) CommitOffsets(ctx context.Context, group string, offsets []GroupOffset) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	for _, o := range offsets {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != o.Topic {
			req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: o.Topic, TopicID: o.TopicID})
		}
		part, topic := kmsg.NewOffsetCommitRequestTopicPartition(), &req.Topics[len(req.Topics)-1]
		part.Partition, part.Offset, part.Metadata = o.Number, o.Offset, &o.Metadata
		topic.Partitions = append(topic.Partitions, part)
	}
	resp, err := askCoordinator[*kmsg.OffsetCommitResponse](ctx, c, "Read", group, req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, c.offsetError(p.ErrorCode, "Read", group, cmp.Or(t.Topic, offsets[0].Topic)))
		}
	}
	return err
}

// offsetError is like groupError, for an operation that also needs the right to read a topic.
func (c *Client) offsetError(code int16, operation, group, topic string) error {
	if code == kerr.TopicAuthorizationFailed.Code {
		return c.deniedTopic("Read", topic)
	}
	return c.groupError(code, operation, group)
}

// DeleteOffsets deletes the offsets that a group has committed for some partitions. It returns ErrActiveGroup if
// members of the group read their topics.
func (c *Client) DeleteOffsets(ctx context.Context, group string, partitions []layout.TopicPartition) error {
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = group
	for _, tp := range partitions {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != tp.Topic {
			req.Topics = append(req.Topics, kmsg.OffsetDeleteRequestTopic{Topic: tp.Topic})
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: tp.Partition})
	}
	resp, err := askCoordinator[*kmsg.OffsetDeleteResponse](ctx, c, "Delete", group, req)
	if err != nil {
		return err
	}
	err = c.groupError(resp.ErrorCode, "Delete", group)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, c.offsetError(p.ErrorCode, "Delete", group, t.Topic))
		}
	}
	return err
}

// DeleteGroup deletes a group with its offsets. It returns ErrActiveGroup if the group has members.
func (c *Client) DeleteGroup(ctx context.Context, group string) error {
	req := kmsg.NewPtrDeleteGroupsRequest()
	req.Groups = []string{group}
	resp, err := askCoordinator[*kmsg.DeleteGroupsResponse](ctx, c, "Delete", group, req)
	if err != nil {
		return err
	}
	for _, g := range resp.Groups {
		err = cmp.Or(err, c.groupError(g.ErrorCode, "Delete", group))
	}
	return err
}
