package group

import (
	"bytes"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Sync passes the leader's assignment to the members. The channel gets the answer, at the latest when the rebalance has timed out.
func (c *Coordinator) Sync(req *kmsg.SyncGroupRequest) <-chan *kmsg.SyncGroupResponse {
	answer := make(chan *kmsg.SyncGroupResponse, 1)
	c.with(req.Group, func(g *group) {
		if code := g.sync(req, answer); code != 0 {
			answer <- &kmsg.SyncGroupResponse{ErrorCode: code}
		}
	})
	return answer
}

// sync returns an error code, or else takes care of the answer.
func (g *group) sync(req *kmsg.SyncGroupRequest, answer chan<- *kmsg.SyncGroupResponse) int16 {
	m, code := g.check(req.MemberID, req.InstanceID, req.Generation)
	switch {
	case code != 0:
		return code
	case req.ProtocolType != nil && *req.ProtocolType != g.protocolType, req.Protocol != nil && *req.Protocol != g.protocol:
		return kerr.InconsistentGroupProtocol.Code
	case g.state == preparing:
		return kerr.RebalanceInProgress.Code
	case g.state == completing && m.id == g.leader && !g.assign(req.GroupAssignment):
		return kerr.GroupMaxSizeReached.Code
	}
	g.refuse(m, kerr.RebalanceInProgress)
	m.syncing = answer
	m.synced = true
	if g.state == stable {
		g.sendAssignment(m)
	}
	return 0
}

func (g *group) sendAssignment(m *member) {
	m.answerSync(&kmsg.SyncGroupResponse{ProtocolType: new(g.protocolType), Protocol: new(g.protocol), MemberAssignment: m.assignment})
}

// assign ends a rebalance. It returns false if there is no memory for the assignments.
func (g *group) assign(assignments []kmsg.SyncGroupRequestGroupAssignment) bool {
	byID := map[string][]byte{}
	for _, a := range assignments {
		byID[a.MemberID] = a.MemberAssignment
	}
	if !g.reserve(byID) {
		return false
	}
	for m := range g.all() {
		m.assignment = bytes.Clone(byID[m.id])
	}
	g.enter(stable, nil)
	g.save()
	for m := range g.all() {
		if m.syncing != nil {
			g.sendAssignment(m)
		}
	}
	g.coordinator.log.Info("group rebalanced", slog.String("group", g.name), slog.Int("generation", int(g.generation)), slog.Int("members", g.size()))
	return true
}

// reserve resizes the seats of all members for their next assignments, or of none. An assignment counts for its member's
// connection, because the leader of a large group would exceed its own share.
func (g *group) reserve(assignments map[string][]byte) bool {
	fits := true
	for m := range g.all() {
		growth := len(assignments[m.id]) - len(m.assignment)
		fits = fits && m.seat.Resize(nil, m.size(g.name, g.protocolType)+int64(growth))
	}
	if !fits {
		for m := range g.all() {
			m.seat.Restore(m.size(g.name, g.protocolType))
		}
	}
	return fits
}
