package cluster

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/logstore/layout"
)

// GroupCommits is what a coordinator has said about the offsets of a group. It lacks the topics that the user may not
// describe, without an error.
type GroupCommits struct {
	Commits map[layout.TopicPartition]Commit
	// Partial is set if the group may have more offsets, as for a topic that is being deleted.
	Partial bool
	// Err is the reason if some or all offsets can't be read.
	Err error
}

// errGroupLeftOut is the error of a group that an answer should have had.
var errGroupLeftOut = errors.New("the coordinator has left the group out of its answer")

// VisibleGroups is like Groups, but also returns ErrDenied for brokers before Kafka 2.1, which list all groups or none.
func (c *Client) VisibleGroups(ctx context.Context) ([]string, error) {
	names, err := c.Groups(ctx)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, c.denied("Describe", "cluster")
	}
	return names, err
}

// AllGroupsACL returns the advice for a user who may not describe all groups.
func (c *Client) AllGroupsACL() string { return c.config.Grant("Describe", "group '*'") }

// CommitsOfEach is like Commits, but has a result for each group, so that one that fails doesn't hide the others.
func (c *Client) CommitsOfEach(ctx context.Context, groups []string) map[string]GroupCommits {
	all, req := make(map[string]GroupCommits, len(groups)), kmsg.NewPtrOffsetFetchRequest()
	unsupported := c.checkOffered(ctx, kmsg.OffsetFetch)
	for _, name := range groups {
		group := kmsg.NewOffsetFetchRequestGroup()
		group.Group = name
		req.Groups, all[name] = append(req.Groups, group), GroupCommits{Err: cmp.Or(unsupported, errGroupLeftOut)}
	}
	if unsupported != nil || len(groups) == 0 {
		return all
	}
	for _, shard := range c.kafka.RequestSharded(ctx, req) {
		if resp, ok := shard.Resp.(*kmsg.OffsetFetchResponse); ok && resp != nil && shard.Err == nil {
			for i := range resp.Groups {
				all[resp.Groups[i].Group] = c.groupCommits(&resp.Groups[i])
			}
			continue
		}
		for _, name := range askedGroups(shard.Req) {
			all[name] = GroupCommits{Err: c.coordinatorError(name, shard.Err)}
		}
	}
	return all
}

// askedGroups returns the groups in a part of an OffsetFetch request. Before version 8, it has only one.
func askedGroups(part kmsg.Request) (names []string) {
	req, ok := part.(*kmsg.OffsetFetchRequest)
	if !ok {
		return nil
	}
	if len(req.Groups) == 0 {
		return []string{req.Group}
	}
	for _, g := range req.Groups {
		names = append(names, g.Group)
	}
	return names
}

// coordinatorError describes why the coordinator of a group wasn't found, or hasn't answered.
func (c *Client) coordinatorError(group string, err error) error {
	if errors.Is(err, kerr.GroupAuthorizationFailed) {
		return c.deniedGroup("Describe", group)
	}
	return c.explain("the group's coordinator", cmp.Or(err, errGroupLeftOut))
}

func (c *Client) groupCommits(g *kmsg.OffsetFetchResponseGroup) GroupCommits {
	if err := c.groupError(g.ErrorCode, "Describe", g.Group); err != nil && !errors.Is(err, ErrUnknownGroup) {
		return GroupCommits{Err: err}
	}
	answer := GroupCommits{Commits: map[layout.TopicPartition]Commit{}}
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			tp := layout.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			switch err := codeError(p.ErrorCode); {
			case t.Topic == "", errors.Is(err, kerr.UnknownTopicID), errors.Is(err, ErrUnknownTopic):
				answer.Partial = true
			case err != nil:
				answer.Err = cmp.Or(answer.Err, err)
			case p.Offset >= 0 && tp.CanExist():
				answer.Commits[tp] = Commit{p.Offset, p.LeaderEpoch, text(p.Metadata)}
			}
		}
	}
	return answer
}
