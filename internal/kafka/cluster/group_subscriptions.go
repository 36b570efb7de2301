package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Subscription says what a group reads.
type Subscription struct {
	// Members is 0 for a share group.
	Members int
	// Topics has those of the members, or those for which a share group has a state. Names may repeat.
	Topics []string
	// Err is the reason if members or topics may be missing.
	Err error
}

var errRebalancing = errors.New("the coordinator doesn't tell its topics, as during a rebalance")

// CheckListsAllGroups returns ErrDenied if the brokers list only those groups that the user may describe. They don't say so in
// their lists, but a request for ACLs needs the same permission.
func (c *Client) CheckListsAllGroups(ctx context.Context) error {
	if !c.offers(ctx, kmsg.DescribeACLs, 0) {
		return nil
	}
	return c.readACLs(ctx, &Settings{})
}

// Subscriptions describes listed groups, with one request for each coordinator and type. It doesn't try again.
func (c *Client) Subscriptions(ctx context.Context, groups []GroupSummary) map[string]Subscription {
	type request struct {
		broker    Broker
		groupType string
	}
	all := make(map[string]Subscription, len(groups))
	requests := map[request][]string{}
	coordinators := c.findCoordinators(ctx, "Describe", GroupNames(groups))
	for _, g := range groups {
		found := coordinators[g.Name]
		all[g.Name] = Subscription{Err: found.err}
		if found.err == nil {
			key := request{found.broker, g.Type}
			requests[key] = append(requests[key], g.Name)
		}
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for r, names := range requests {
		wg.Go(func() {
			answers, err := c.subscriptionsAt(ctx, r.broker, r.groupType, names)
			mu.Lock()
			defer mu.Unlock()
			for _, name := range names {
				answer, ok := answers[name]
				if !ok {
					answer.Err = cmp.Or(err, errGroupLeftOut)
				}
				if mayHaveMoved(answer.Err) {
					c.coordinators.forget([]string{name})
				}
				all[name] = answer
			}
		})
	}
	wg.Wait()
	return all
}

func (c *Client) subscriptionsAt(ctx context.Context, b Broker, groupType string, names []string) (map[string]Subscription, error) {
	var req kmsg.Request
	switch groupType {
	case ConsumerType:
		req = &kmsg.ConsumerGroupDescribeRequest{Groups: names}
	case StreamsType:
		req = &kmsg.StreamsGroupDescribeRequest{Groups: names}
	case ShareType:
		shares := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
		for _, name := range names {
			shares.Groups = append(shares.Groups, kmsg.DescribeShareGroupOffsetsRequestGroup{GroupID: name})
		}
		req = shares
	default:
		req = &kmsg.DescribeGroupsRequest{Groups: names}
	}
	if err := c.checkOffered(ctx, kmsg.Key(req.Key())); err != nil {
		return nil, err
	}
	resp, err := ask[kmsg.Response](ctx, c, b, req)
	return c.subscriptionsIn(resp), err
}

func (c *Client) subscriptionsIn(resp kmsg.Response) map[string]Subscription {
	all := map[string]Subscription{}
	add := func(group string, code int16, s Subscription) {
		s.Err = cmp.Or(c.groupError(code, "Describe", group), s.Err)
		if code == kerr.TopicAuthorizationFailed.Code {
			s.Err = c.denied("Describe", "topic '*'") // the answer doesn't name the topic
		}
		all[group] = s
	}
	switch resp := resp.(type) {
	case *kmsg.DescribeGroupsResponse:
		for _, g := range resp.Groups {
			add(g.Group, g.ErrorCode, classicSubscription(&g))
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, g := range resp.Groups {
			add(g.Group, g.ErrorCode, consumerSubscription(&g))
		}
	case *kmsg.StreamsGroupDescribeResponse:
		for _, g := range resp.Groups {
			add(g.Group, g.ErrorCode, streamsSubscription(&g))
		}
	case *kmsg.DescribeShareGroupOffsetsResponse:
		for _, g := range resp.Groups {
			var s Subscription
			for _, t := range g.Topics {
				s.Topics = append(s.Topics, t.Topic)
			}
			add(g.GroupID, g.ErrorCode, s)
		}
	}
	return all
}

func classicSubscription(g *kmsg.DescribeGroupsResponseGroup) Subscription {
	s := Subscription{Members: len(g.Members)}
	if g.State == DeadState { // brokers before Kafka 4 also say this of a group with another type
		s.Err = ErrUnknownGroup
	}
	if g.ProtocolType != ConsumerProtocol {
		return s
	}
	for _, m := range g.Members {
		var metadata kmsg.ConsumerMemberMetadata
		if metadata.ReadFrom(m.ProtocolMetadata) != nil && len(metadata.Topics) == 0 {
			s.Err = errRebalancing
		}
		s.Topics = append(s.Topics, metadata.Topics...)
	}
	return s
}

func consumerSubscription(g *kmsg.ConsumerGroupDescribeResponseGroup) Subscription {
	s := Subscription{Members: len(g.Members)}
	for _, m := range g.Members {
		s.Topics = append(s.Topics, m.SubscribedTopics...)
		for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) { // for patterns
			s.Topics = append(s.Topics, t.Topic)
		}
	}
	return s
}

func streamsSubscription(g *kmsg.StreamsGroupDescribeResponseGroup) Subscription {
	s := Subscription{Members: len(g.Members)}
	if g.Topology != nil {
		for _, sub := range g.Topology.Subtopologies {
			s.Topics = append(s.Topics, sourceTopics(g.Topology, sub.SubtopologyID)...)
		}
	}
	if s.Members > 0 && len(s.Topics) == 0 {
		s.Err = errRebalancing
	}
	return s
}
