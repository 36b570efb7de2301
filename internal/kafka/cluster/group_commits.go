package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/naming"
)

// GroupCommits is what a coordinator has said about the offsets of a group. It lacks the topics that the user may not
// describe, without an error.
type GroupCommits struct {
	Commits map[naming.TopicPartition]Commit
	// Partial is set if the group may have more offsets, as for a topic that is being deleted.
	Partial bool
	// Err is the reason if some or all offsets can't be read.
	Err error
}

// errGroupLeftOut is the error of a group that an answer should have had.
var errGroupLeftOut = errors.New("the coordinator has left the group out of its answer")

// VisibleGroups is like Groups, but also returns ErrDenied for brokers before Kafka 2.1, which list all groups or none.
func (c *Client) VisibleGroups(ctx context.Context) ([]string, error) {
	all, err := c.AllVisibleGroups(ctx)
	return GroupNames(slices.DeleteFunc(all, GroupSummary.IsShare)), err
}

// AllVisibleGroups is like VisibleGroups, but returns summaries, also of share groups.
func (c *Client) AllVisibleGroups(ctx context.Context) ([]GroupSummary, error) {
	all, err := c.listWithShares(ctx)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return nil, c.denied("Describe", "cluster")
	}
	return all, err
}

// AllGroupsACL returns the advice for a user who may not describe all groups.
func (c *Client) AllGroupsACL() string { return c.config.Grant("Describe", "group '*'") }

// CommitsOfEach is like Commits, but has a result for each group, so that one that fails doesn't hide the others.
func (c *Client) CommitsOfEach(ctx context.Context, groups []string) map[string]GroupCommits {
	return c.commitsOfEach(ctx, "Describe", groups)
}

// commitsOfEach is like CommitsOfEach. operation is what the advice for a missing ACL names.
func (c *Client) commitsOfEach(ctx context.Context, operation string, groups []string) map[string]GroupCommits {
	all := make(map[string]GroupCommits, len(groups))
	c.untilCoordinated(ctx, groups, func(groups []string) (moved []string) {
		maps.Copy(all, c.askForCommits(ctx, operation, groups))
		return slices.DeleteFunc(slices.Clone(groups), func(name string) bool { return !mayHaveMoved(all[name].Err) })
	})
	return all
}

// askForCommits asks the coordinators of all groups at once.
func (c *Client) askForCommits(ctx context.Context, operation string, groups []string) map[string]GroupCommits {
	all := make(map[string]GroupCommits, len(groups))
	byBroker := map[Broker][]string{}
	for name, found := range c.findCoordinators(ctx, operation, groups) {
		all[name] = GroupCommits{Err: cmp.Or(found.err, errGroupLeftOut)}
		if found.err == nil {
			byBroker[found.broker] = append(byBroker[found.broker], name)
		}
	}
	var mu sync.Mutex
	var g errgroup.Group
	g.SetLimit(mostGroupRequests)
	for b, names := range byBroker {
		for some := range c.splitGroups(b, kmsg.OffsetFetch, offsetFetchForMany, names) {
			g.Go(func() error {
				answers := c.fetchOffsets(ctx, b, operation, some)
				mu.Lock()
				defer mu.Unlock()
				maps.Copy(all, answers)
				return nil
			})
		}
	}
	_ = g.Wait() // the groups have the errors
	return all
}

// fetchOffsets sends one request to the coordinator of some groups.
func (c *Client) fetchOffsets(ctx context.Context, b Broker, operation string, groups []string) map[string]GroupCommits {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = groups[0]
	for _, name := range groups {
		group := kmsg.NewOffsetFetchRequestGroup()
		group.Group = name
		req.Groups = append(req.Groups, group)
	}
	answers := make(map[string]GroupCommits, len(groups))
	resp, err := ask[*kmsg.OffsetFetchResponse](ctx, c, b, byName{req, offsetFetchWithIDs})
	if err != nil {
		for _, name := range groups {
			answers[name] = GroupCommits{Err: err}
		}
		return answers
	}
	if resp.Version < offsetFetchForMany {
		resp.Groups = []kmsg.OffsetFetchResponseGroup{onlyGroup(req.Group, resp)}
	}
	for i := range resp.Groups {
		answers[resp.Groups[i].Group] = c.groupCommits(operation, &resp.Groups[i])
	}
	return answers
}

// onlyGroup converts an answer in a version for a single group.
func onlyGroup(name string, resp *kmsg.OffsetFetchResponse) kmsg.OffsetFetchResponseGroup {
	group := kmsg.OffsetFetchResponseGroup{Group: name, ErrorCode: resp.ErrorCode}
	for _, t := range resp.Topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		group.Topics = append(group.Topics, topic)
	}
	return group
}

func (c *Client) groupCommits(operation string, g *kmsg.OffsetFetchResponseGroup) GroupCommits {
	if err := c.groupError(g.ErrorCode, operation, g.Group); err != nil && !errors.Is(err, ErrUnknownGroup) {
		return GroupCommits{Err: err}
	}
	answer := GroupCommits{Commits: map[naming.TopicPartition]Commit{}}
	for _, t := range g.Topics {
		for _, p := range t.Partitions {
			tp := naming.TopicPartition{Topic: t.Topic, Partition: p.Partition}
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
