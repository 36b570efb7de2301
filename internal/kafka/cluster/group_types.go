package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Protocols of groups. Programs define others for groups that read nothing, such as "connect".
const (
	// ConsumerProtocol is that of consumer groups, both classic ones and those of KIP-848.
	ConsumerProtocol = "consumer"
	// StreamsProtocol is that of streams groups (KIP-1071). They commit offsets like consumer groups.
	StreamsProtocol = "streams"
	// ShareProtocol is that of share groups (KIP-932). They acknowledge single records, and commit no offsets.
	ShareProtocol = "share"
)

// GroupProtocol returns the protocol of a group. It is ConsumerProtocol if a consumer can start a group with this name:
// Kafka lets it take over a classic group without members.
func (c *Client) GroupProtocol(ctx context.Context, group string) (string, error) {
	g, err := c.describeClassic(ctx, group)
	switch {
	case errors.Is(err, ErrUnknownGroup):
		protocol, _, err := c.newProtocol(ctx, group)
		return protocol, err
	case err != nil:
		return "", err
	case len(g.Members) == 0:
		return ConsumerProtocol, nil
	}
	return cmp.Or(g.ProtocolType, ConsumerProtocol), nil
}

// describeClassic describes a classic group. For other groups, Kafka 4 returns ErrUnknownGroup, and older brokers a
// group without members.
func (c *Client) describeClassic(ctx context.Context, group string) (*kmsg.DescribeGroupsResponseGroup, error) {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Groups = []string{group}
	resp, err := askCoordinator[*kmsg.DescribeGroupsResponse](ctx, c, "Read", group, req)
	if err != nil {
		return nil, err
	}
	if len(resp.Groups) != 1 {
		return nil, noGroupResult(group)
	}
	return &resp.Groups[0], c.groupError(resp.Groups[0].ErrorCode, "Read", group)
}

func noGroupResult(group string) error {
	return fmt.Errorf("the cluster didn't answer for group %q", group)
}

// newProtocol is like GroupProtocol, for a group that isn't classic. It also returns the group's coordinator. It asks for
// a list, because each broker knows that request, whichever types of groups it has.
func (c *Client) newProtocol(ctx context.Context, group string) (protocol string, coordinator Broker, err error) {
	if coordinator, err = c.coordinator(ctx, "Read", group); err != nil {
		return "", coordinator, err
	}
	req := kmsg.NewPtrListGroupsRequest()
	req.TypesFilter = []string{ShareProtocol, StreamsProtocol}
	resp, err := ask[*kmsg.ListGroupsResponse](ctx, c, coordinator, req)
	if err != nil {
		return "", coordinator, err
	}
	for _, g := range resp.Groups {
		if g.Group == group && g.GroupType != "" {
			return strings.ToLower(g.GroupType), coordinator, nil
		}
	}
	return ConsumerProtocol, coordinator, codeError(resp.ErrorCode)
}
