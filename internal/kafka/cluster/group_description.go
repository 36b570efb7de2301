package cluster

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of groups, as Kafka's tools print them.
const (
	ClassicType  = "Classic"
	ConsumerType = "Consumer"
	StreamsType  = "Streams"
	ShareType    = "Share"
)

// The states of a group without members.
const (
	EmptyState = "Empty"
	DeadState  = "Dead"
)

// GroupSummary is a group in a broker's list.
type GroupSummary struct {
	Name string
	// Protocol is "" for a group that never had members.
	Protocol string
	Type     string
	// State is "" if the broker is too old to list it.
	State string
}

// HasConsumers reports whether the members of a group read topics and commit offsets. Those of Kafka Connect don't.
func (g GroupSummary) HasConsumers() bool {
	return g.Protocol == "" || g.Protocol == ConsumerProtocol || g.Protocol == StreamsProtocol
}

// IsShare reports whether a group is a share group.
func (g GroupSummary) IsShare() bool { return g.Protocol == ShareProtocol }

// IsActive reports whether a group is known to have members.
func (g GroupSummary) IsActive() bool {
	return g.State != "" && g.State != EmptyState && g.State != DeadState
}

// groupType returns a type as Kafka's tools print it. Brokers that don't list types have only classic groups.
func groupType(listed string) string {
	listed = cmp.Or(listed, ClassicType)
	return strings.ToUpper(listed[:1]) + strings.ToLower(listed[1:])
}

// GroupDescription is what the coordinator of a group knows about it.
type GroupDescription struct {
	GroupSummary
	Coordinator Broker
	// Assignor is "" if no strategy is chosen yet.
	Assignor string
	// Epoch and TargetEpoch are nil in a classic group.
	Epoch, TargetEpoch *int32
	Members            []Member
}

// DescribeGroup describes a classic group, a group of KIP-848 or a streams group. Otherwise it returns ErrUnknownGroup.
func (c *Client) DescribeGroup(ctx context.Context, group string) (GroupDescription, error) {
	g, err := c.classicGroup(ctx, group)
	if errors.Is(err, ErrUnknownGroup) {
		g, err = c.consumerGroup(ctx, group)
	}
	if err != nil {
		return GroupDescription{}, err
	}
	g.Coordinator, err = c.coordinator(ctx, "Read", group)
	return g, err
}

func (c *Client) classicGroup(ctx context.Context, group string) (GroupDescription, error) {
	g, err := c.describeClassic(ctx, group)
	if err != nil {
		return GroupDescription{}, err
	}
	if g.State == DeadState { // brokers before Kafka 4 say this instead of an error
		return GroupDescription{}, ErrUnknownGroup
	}
	described := GroupDescription{GroupSummary: GroupSummary{group, g.ProtocolType, ClassicType, g.State}, Assignor: g.Protocol}
	for i := range g.Members {
		described.Members = append(described.Members, classicMember(&g.Members[i], g.ProtocolType))
	}
	return described, nil
}

// consumerGroup describes a group that isn't classic.
func (c *Client) consumerGroup(ctx context.Context, group string) (GroupDescription, error) {
	req := kmsg.NewPtrConsumerGroupDescribeRequest()
	req.Groups = []string{group}
	resp, err := askCoordinator[*kmsg.ConsumerGroupDescribeResponse](ctx, c, "Read", group, req)
	if err == nil && len(resp.Groups) != 1 {
		err = noGroupResult(group)
	}
	if err == nil {
		err = c.groupError(resp.Groups[0].ErrorCode, "Read", group)
	}
	switch {
	case errors.Is(err, ErrUnsupported): // then the cluster has no such groups
		return GroupDescription{}, ErrUnknownGroup
	case errors.Is(err, ErrUnknownGroup):
		return c.streamsGroup(ctx, group)
	case err != nil:
		return GroupDescription{}, err
	}
	g := &resp.Groups[0]
	described := GroupDescription{
		GroupSummary: GroupSummary{group, ConsumerProtocol, ConsumerType, g.State},
		Assignor:     g.AssignorName, Epoch: new(g.Epoch), TargetEpoch: new(g.AssignmentEpoch),
	}
	for i := range g.Members {
		described.Members = append(described.Members, consumerMember(&g.Members[i], resp.Version))
	}
	return described, nil
}

func (c *Client) streamsGroup(ctx context.Context, group string) (GroupDescription, error) {
	protocol, _, err := c.newProtocol(ctx, group)
	if err != nil || protocol != StreamsProtocol {
		return GroupDescription{}, cmp.Or(err, ErrUnknownGroup)
	}
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{group}
	resp, err := askCoordinator[*kmsg.StreamsGroupDescribeResponse](ctx, c, "Read", group, req)
	if err != nil {
		return GroupDescription{}, err
	}
	if len(resp.Groups) != 1 {
		return GroupDescription{}, noGroupResult(group)
	}
	g := &resp.Groups[0]
	described := GroupDescription{
		GroupSummary: GroupSummary{group, StreamsProtocol, StreamsType, g.State},
		Assignor:     text(g.AssignorName), Epoch: new(g.Epoch), TargetEpoch: new(g.AssignmentEpoch),
	}
	for i := range g.Members {
		described.Members = append(described.Members, streamsMember(&g.Members[i], g.Topology))
	}
	return described, c.groupError(g.ErrorCode, "Read", group)
}
