package serve

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/group"
)

// describeGroups describes classic groups. As for a broker, a group of KIP-848 is none, and so is dead.
func (c *conn) describeGroups(req *kmsg.DescribeGroupsRequest) kmsg.Response {
	const withNotFound = 6
	resp := kmsg.NewPtrDescribeGroupsResponse()
	for _, name := range whileWanted(c, distinct(req.Groups, itself)) {
		described, classic := c.groups.Describe(name)
		code, message := c.checkDescribed(name, len(described.Members), classic, group.ClassicType)
		if code != 0 {
			described = kmsg.NewDescribeGroupsResponseGroup()
			described.Group = name
			described.State = "Dead"
		}
		if code != kerr.GroupIDNotFound.Code || req.Version >= withNotFound {
			described.ErrorCode = code
			described.ErrorMessage = message
		}
		resp.Groups = append(resp.Groups, described)
	}
	return resp
}

// consumerGroupDescribe describes groups of KIP-848. For those that it doesn't find, clients send DescribeGroups.
func (c *conn) consumerGroupDescribe(req *kmsg.ConsumerGroupDescribeRequest) kmsg.Response {
	resp := kmsg.NewPtrConsumerGroupDescribeResponse()
	for _, name := range whileWanted(c, distinct(req.Groups, itself)) {
		described, consumers := c.groups.DescribeConsumers(name)
		code, message := c.checkDescribed(name, len(described.Members), consumers, group.ConsumerType)
		if code != 0 {
			described = kmsg.NewConsumerGroupDescribeResponseGroup()
			described.Group = name
			described.ErrorCode = code
			described.ErrorMessage = message
		}
		resp.Groups = append(resp.Groups, described)
	}
	return resp
}

// emptyGroupExists reports whether a group without members has commits, or hasn't expired yet.
func (c *conn) emptyGroupExists(name string) (bool, error) {
	if _, kept := c.groups.Kept(name); kept {
		return true, nil
	}
	commits, err := c.knownCommits(name)
	return len(commits) > 0, err
}

// checkDescribed returns an error code and a message unless a group exists, and has the wanted type.
func (c *conn) checkDescribed(name string, members int, hasType bool, wanted string) (int16, *string) {
	exists := hasType && members > 0
	if hasType && !exists {
		var err error
		exists, err = c.emptyGroupExists(name)
		if err != nil {
			return c.groupCode(err), nil
		}
	}
	if exists {
		return 0, nil
	}
	return kerr.GroupIDNotFound.Code, new(fmt.Sprintf("there is no %s group %.200q", wanted, name))
}

func (c *conn) listGroups(req *kmsg.ListGroupsRequest) kmsg.Response {
	committed, err := c.source.Groups()
	resp := &kmsg.ListGroupsResponse{ErrorCode: c.groupCode(err)}
	all := c.groups.List()
	for _, name := range whileWanted(c, committed) {
		all = append(all, c.groups.Summarize(name))
	}
	for _, g := range distinct(all, func(g group.Summary) string { return g.Name }) {
		if passes(req.StatesFilter, g.State) && passes(req.TypesFilter, g.Type) {
			listed := kmsg.ListGroupsResponseGroup{Group: g.Name, ProtocolType: g.ProtocolType, GroupState: g.State, GroupType: g.Type}
			resp.Groups = append(resp.Groups, listed)
		}
	}
	return resp
}
