package consumer

import (
	"cmp"
	"crypto/rand"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/serve/group/room"
)

// A Client is the sender of a request.
type Client struct {
	ID, Host string
	Holder   *room.Holder
}

// waitingInterval is the heartbeat interval of a member that hasn't reached its target. It gets there sooner so.
const waitingInterval = 100 * time.Millisecond

// Heartbeat lets a member join, stay or leave. If nothing has changed, its cost doesn't depend on the size of the group.
func (g *Group) Heartbeat(client Client, req *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	defer g.save()
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	refused := g.validate(req)
	switch {
	case refused != nil:
	case req.MemberEpoch < joining:
		refused = g.leave(req, resp)
	default:
		refused = g.stay(client, req, resp)
	}
	if refused != nil {
		resp.ErrorCode = refused.code.Code
		resp.ErrorMessage = new(refused.message)
	}
	return resp
}

func (g *Group) leave(req *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse) *refusal {
	m, refused := g.find(req.MemberID, req.InstanceID)
	if refused != nil {
		return refused
	}
	if req.MemberEpoch == away {
		g.keepPlace(m)
	} else {
		g.remove(m, "it has left")
	}
	resp.MemberID = new(m.id)
	resp.MemberEpoch = req.MemberEpoch
	return nil
}

func (g *Group) stay(client Client, req *kmsg.ConsumerGroupHeartbeatRequest, resp *kmsg.ConsumerGroupHeartbeatResponse) *refusal {
	m, refused := g.sender(req)
	if refused != nil {
		return refused
	}
	catalog := g.followTopics()
	refused = g.update(m, client, req, catalog)
	if refused != nil {
		return refused
	}
	g.assignIfDue()
	moved := g.reconcile(m, req)
	if !m.charge(client, g.sizeOf(m)) {
		g.remove(m, "there is no memory for its partitions")
		return errNoRoom
	}
	m.seen = time.Now()
	if req.MemberEpoch == joining {
		g.lastJoin = m.seen
	}
	resp.MemberID = new(m.id)
	resp.MemberEpoch = m.epoch
	resp.HeartbeatIntervalMillis = int32(g.intervalOf(m).Milliseconds())
	if moved || req.MemberEpoch != m.epoch || isFull(req) {
		resp.Assignment = m.assigned.response()
	}
	return nil
}

// sender returns the member that has sent a heartbeat. If it joins, it may be a new one that the group doesn't have yet, or
// the static member whose place it takes.
func (g *Group) sender(req *kmsg.ConsumerGroupHeartbeatRequest) (*member, *refusal) {
	if req.MemberEpoch != joining {
		m, refused := g.find(req.MemberID, req.InstanceID)
		if refused == nil && !m.hasEpoch(req) {
			refused = errFenced
		}
		return m, refused
	}
	m, refused := g.find(req.MemberID, req.InstanceID)
	switch {
	case refused == nil && m.instanceID == text(req.InstanceID): // it was fenced, or has missed the first answer
		return m, nil
	case g.static[text(req.InstanceID)] == nil:
		return newMember(text(req.InstanceID)), nil
	case g.static[*req.InstanceID].epoch != away:
		return nil, errUnreleased
	}
	return g.static[*req.InstanceID], nil
}

// idOf returns the member ID of a heartbeat's sender. In version 0, a new member may leave the choice to the server.
func idOf(req *kmsg.ConsumerGroupHeartbeatRequest) string {
	if req.MemberID == "" {
		return rand.Text()
	}
	return req.MemberID
}

// isFull reports whether a heartbeat has all fields. A client sends those if it may have missed an answer.
func isFull(req *kmsg.ConsumerGroupHeartbeatRequest) bool {
	subscribes := req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil
	return subscribes && req.RebalanceTimeoutMillis != unchanged && req.Topics != nil
}

// intervalOf returns when a member should send its next heartbeat. Only that tells it to give up partitions. Members tend to
// start together, so the interval is short after one has joined, and then doubles.
func (g *Group) intervalOf(m *member) time.Duration {
	if m.state != coordinator.MemberStable || m.epoch != g.epoch {
		return min(waitingInterval, g.HeartbeatInterval)
	}
	return min(max(waitingInterval, time.Since(g.lastJoin)), g.HeartbeatInterval)
}

// details is what a member has said about itself.
type details struct {
	id                     string
	clientID, clientHost   string
	rackID, assignor       string
	rebalanceTimeoutMillis int32
	subscription           *subscription
}

// with returns the details after a heartbeat, except for the subscription. A heartbeat may leave out what hasn't changed.
func (d details) with(client Client, req *kmsg.ConsumerGroupHeartbeatRequest) details {
	d.id = idOf(req)
	d.clientID = client.ID
	d.clientHost = client.Host
	d.rackID = cmp.Or(text(req.RackID), d.rackID)
	d.assignor = cmp.Or(text(req.ServerAssignor), d.assignor)
	if req.RebalanceTimeoutMillis != unchanged {
		d.rebalanceTimeoutMillis = req.RebalanceTimeoutMillis
	}
	return d
}
