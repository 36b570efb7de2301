package serve

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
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
	resp := c.groups.ConsumerHeartbeat(c.client, req)
	switch resp.ErrorCode {
	case 0, kerr.UnknownMemberID.Code, kerr.FencedMemberEpoch.Code: // after these errors, clients just join again
	default:
		refused := &refusal{kerr.TypedErrorForCode(resp.ErrorCode), text(resp.ErrorMessage)}
		resp.ErrorCode, resp.ErrorMessage = c.outcome(req, refused)
	}
	return resp
}
