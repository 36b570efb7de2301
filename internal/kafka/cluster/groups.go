package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/naming"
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

// Groups returns the names of the groups that the user may describe, in any order. It leaves out share groups.
func (c *Client) Groups(ctx context.Context) ([]string, error) {
	listed, err := c.ListGroups(ctx)
	return GroupNames(listed), err
}

// GroupNames returns the names of some groups.
func GroupNames(groups []GroupSummary) (names []string) {
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return names
}

// ListGroups is like Groups, but also returns what the brokers' lists say about each group. It sorts them by name.
func (c *Client) ListGroups(ctx context.Context) ([]GroupSummary, error) {
	all, err := c.listWithShares(ctx)
	return slices.DeleteFunc(all, GroupSummary.IsShare), err
}

func (c *Client) listWithShares(ctx context.Context) ([]GroupSummary, error) {
	m, err := c.metadata(ctx, c.anyBroker(), theCluster, []string{})
	if err != nil {
		return nil, err
	}
	lists := make([][]GroupSummary, len(m.Brokers))
	var g errgroup.Group
	for i, b := range slices.Collect(maps.Values(m.Brokers)) {
		g.Go(func() (err error) {
			lists[i], err = c.groupsOf(ctx, b)
			return err
		})
	}
	err = g.Wait()
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b GroupSummary) int { return strings.Compare(a.Name, b.Name) })
	// Two brokers may list a group that moves.
	return slices.CompactFunc(all, func(a, b GroupSummary) bool { return a.Name == b.Name }), err
}

// groupsOf is like listWithShares, for those that a broker coordinates.
func (c *Client) groupsOf(ctx context.Context, b Broker) (all []GroupSummary, _ error) {
	resp, err := ask[*kmsg.ListGroupsResponse](ctx, c, b, kmsg.NewPtrListGroupsRequest())
	if err != nil {
		return nil, err
	}
	for _, g := range resp.Groups {
		all = append(all, GroupSummary{Name: g.Group, Protocol: g.ProtocolType, Type: groupType(g.GroupType), State: g.GroupState})
	}
	return all, codeError(resp.ErrorCode)
}

// Commits returns what each of some groups has committed. Groups without commits are left out, and so are
// commits for partitions that can't exist.
func (c *Client) Commits(ctx context.Context, groups ...string) (map[string]map[naming.TopicPartition]Commit, error) {
	each := c.commitsOfEach(ctx, "Read", groups)
	all := map[string]map[naming.TopicPartition]Commit{}
	for _, name := range groups {
		if err := each[name].Err; err != nil {
			return nil, err
		}
		if commits := each[name].Commits; len(commits) > 0 {
			all[name] = commits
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

// CommitOffsets commits offsets for a group. It returns ErrActiveGroup if the group has members. If the offsets need several
// requests, an error says how many are committed.
func (c *Client) CommitOffsets(ctx context.Context, group string, offsets []GroupOffset) error {
	size := func(o GroupOffset) int { return commitSize(group, o.Topic) + len(o.Metadata) }
	committed := 0
	for some := range splitAt(c.commitRoom(), offsets, size) {
		err := c.commitOffsets(ctx, group, some)
		if err != nil && committed > 0 {
			return fmt.Errorf("%w; %d of %d offsets are committed", err, committed, len(offsets))
		}
		if err != nil {
			return err
		}
		committed += len(some)
	}
	return nil
}

func (c *Client) commitOffsets(ctx context.Context, group string, offsets []GroupOffset) error {
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group = group
	names := map[[16]byte]string{}
	for _, o := range offsets {
		if n := len(commit.Topics); n == 0 || commit.Topics[n-1].Topic != o.Topic {
			commit.Topics = append(commit.Topics, kmsg.OffsetCommitRequestTopic{Topic: o.Topic, TopicID: o.TopicID})
			names[o.TopicID] = o.Topic
		}
		part := kmsg.NewOffsetCommitRequestTopicPartition()
		part.Partition, part.Offset, part.Metadata = o.Number, o.Offset, &o.Metadata
		topic := &commit.Topics[len(commit.Topics)-1]
		topic.Partitions = append(topic.Partitions, part)
	}
	req := kmsg.Request(commit)
	if _, lacksID := names[[16]byte{}]; lacksID {
		req = byName{req, offsetCommitWithIDs}
	}
	resp, err := askCoordinator[*kmsg.OffsetCommitResponse](ctx, c, "Read", group, req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, c.offsetError(p.ErrorCode, "Read", group, cmp.Or(t.Topic, names[t.TopicID])))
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
func (c *Client) DeleteOffsets(ctx context.Context, group string, partitions []naming.TopicPartition) error {
	for some := range splitAt(c.commitRoom(), partitions, func(tp naming.TopicPartition) int { return commitSize(group, tp.Topic) }) {
		if err := c.deleteOffsets(ctx, group, some); err != nil {
			return err
		}
	}
	return nil
}

func (c *Client) deleteOffsets(ctx context.Context, group string, partitions []naming.TopicPartition) error {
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
		// A server without ACLs says its own reason.
		hasReason := !strings.Contains(kerr.GroupAuthorizationFailed.Description, text(g.ErrorMessage))
		if g.ErrorCode == kerr.GroupAuthorizationFailed.Code && hasReason {
			return fmt.Errorf("%w: %s", ErrDenied, *g.ErrorMessage)
		}
		err = cmp.Or(err, c.groupError(g.ErrorCode, "Delete", group))
	}
	return err
}
