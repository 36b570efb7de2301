package serve

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/group"
)

func (c *conn) findCoordinator(req *kmsg.FindCoordinatorRequest) kmsg.Response {
	const ofGroup, ofTransaction = 0, 1
	resp := &kmsg.FindCoordinatorResponse{NodeID: nodeID, Host: c.Host, Port: c.Port}
	switch {
	case req.CoordinatorType == ofGroup, req.CoordinatorType == ofTransaction && c.writer != nil:
	case req.CoordinatorType == ofTransaction:
		resp = &kmsg.FindCoordinatorResponse{NodeID: -1, Port: -1, ErrorCode: kerr.TransactionalIDAuthorizationFailed.Code, ErrorMessage: new(readOnly)}
	default:
		resp = &kmsg.FindCoordinatorResponse{NodeID: -1, Port: -1, ErrorCode: kerr.InvalidRequest.Code, ErrorMessage: new("klogfs has no share groups")}
	}
	if req.CoordinatorType == ofGroup {
		c.journal.Prepare()
	}
	for _, key := range distinct(req.CoordinatorKeys, itself) {
		resp.Coordinators = append(resp.Coordinators, kmsg.FindCoordinatorResponseCoordinator{
			Key: key, NodeID: resp.NodeID, Host: resp.Host, Port: resp.Port, ErrorCode: resp.ErrorCode, ErrorMessage: resp.ErrorMessage,
		})
	}
	return resp
}

func (c *conn) joinGroup(req *kmsg.JoinGroupRequest) kmsg.Response {
	return await(c, c.groups.Join(c.client, req))
}

func (c *conn) syncGroup(req *kmsg.SyncGroupRequest) kmsg.Response {
	return await(c, c.groups.Sync(req))
}

func (c *conn) heartbeat(req *kmsg.HeartbeatRequest) kmsg.Response {
	return &kmsg.HeartbeatResponse{ErrorCode: c.groups.Heartbeat(c.client, req)}
}

func (c *conn) leaveGroup(req *kmsg.LeaveGroupRequest) kmsg.Response {
	const withMembers = 3
	resp := kmsg.NewPtrLeaveGroupResponse()
	if req.Version < withMembers {
		resp.ErrorCode = c.groups.Leave(req.Group, req.MemberID, nil)
	}
	for _, m := range whileWanted(c, req.Members) {
		code := c.groups.Leave(req.Group, m.MemberID, m.InstanceID)
		resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ErrorCode: code})
	}
	return resp
}

func (c *conn) consumerGroupHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) kmsg.Response {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.ErrorCode, resp.ErrorMessage = c.outcome(req, refuse(kerr.UnsupportedVersion, "klogfs doesn't have the group protocol of KIP-848: set group.protocol=classic"))
	return resp
}

// consumerProtocol is the protocol type of a group that has commits, but no members.
const consumerProtocol = "consumer"

func (c *conn) describeGroups(req *kmsg.DescribeGroupsRequest) kmsg.Response {
	resp := kmsg.NewPtrDescribeGroupsResponse()
	names, err := c.source.Groups()
	for _, name := range whileWanted(c, distinct(req.Groups, itself)) {
		described, active := c.groups.Describe(name)
		if _, committed := slices.BinarySearch(names, name); !active && committed {
			described.State, described.ProtocolType = group.Empty, consumerProtocol
		} else if !active {
			described.State, described.ErrorCode = "Dead", c.groupCode(err)
		}
		resp.Groups = append(resp.Groups, described)
	}
	return resp
}

func (c *conn) listGroups(req *kmsg.ListGroupsRequest) kmsg.Response {
	const groupType = "classic"
	names, err := c.source.Groups()
	resp, all := &kmsg.ListGroupsResponse{ErrorCode: c.groupCode(err)}, c.groups.List()
	for _, name := range names {
		all = append(all, group.Summary{Name: name, State: group.Empty, ProtocolType: consumerProtocol})
	}
	for _, g := range distinct(all, func(g group.Summary) string { return g.Name }) {
		if passes(req.StatesFilter, g.State) && passes(req.TypesFilter, groupType) {
			resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{Group: g.Name, ProtocolType: g.ProtocolType, GroupState: g.State, GroupType: groupType})
		}
	}
	return resp
}
