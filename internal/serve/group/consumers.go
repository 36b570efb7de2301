package group

import (
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	kip848 "klogfs/internal/serve/group/consumer"
)

// ConsumerHeartbeat answers a member of KIP-848. A group without members takes on that protocol.
func (c *Coordinator) ConsumerHeartbeat(client Client, req *kmsg.ConsumerGroupHeartbeatRequest) (resp *kmsg.ConsumerGroupHeartbeatResponse) {
	c.with(req.Group, func(g *group) {
		if g.size() > 0 {
			resp = refuseConsumer(req)
			return
		}
		if g.consumers == nil {
			epoch, _ := c.retiredEpoch(g.name)
			g.consumers = kip848.New(&c.shared, g.name, epoch, g.lockedUnlessDropped)
		}
		resp = g.consumers.Heartbeat(kip848.Client(client), req)
	})
	return resp
}

func (g *group) lockedUnlessDropped(use func()) { g.locked(use) }

// refuseConsumer returns the answer of a group that has classic members. It has the code of a broker that may not convert
// groups, with which clients show the message.
func refuseConsumer(req *kmsg.ConsumerGroupHeartbeatRequest) *kmsg.ConsumerGroupHeartbeatResponse {
	if req.MemberEpoch != 0 {
		return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: kerr.UnknownMemberID.Code}
	}
	message := fmt.Sprintf("group %.200q has members with group.protocol=classic: stop them all first, or use that protocol too", req.Group)
	return &kmsg.ConsumerGroupHeartbeatResponse{ErrorCode: kerr.GroupIDNotFound.Code, ErrorMessage: &message}
}

// refuseClassic returns the error code for a classic member that wants to join members of KIP-848. The response has no message.
func (g *group) refuseClassic() int16 {
	g.coordinator.log.Warn("classic member refused: stop the members with group.protocol=consumer first, or use that protocol too",
		slog.String("group", g.name))
	return kerr.InconsistentGroupProtocol.Code
}

// retiredEpoch returns the epoch of a group whose last members were of KIP-848, and false for other groups.
func (c *Coordinator) retiredEpoch(name string) (int32, bool) {
	if s, kept := c.Kept(name); kept && s.Type == ConsumerType {
		return s.Generation, true
	}
	saved, err := coordinator.ParseConsumerGroup(c.journal.Remains(name))
	if err != nil || saved == nil { // the next member replaces what can't be read
		return 0, false
	}
	return saved.Epoch, true
}

// load gives a new group its saved members, of either protocol.
func (g *group) load(records []coordinator.Record) error {
	saved, err := coordinator.ParseConsumerGroup(records)
	switch {
	case err != nil:
		return err
	case saved == nil:
		return g.restore(records)
	}
	g.consumers, err = kip848.Restore(&g.coordinator.shared, g.name, saved, g.lockedUnlessDropped)
	return err
}

// CheckFetch returns an error code if the sender of an OffsetFetch may not read a group's commits. Only the members of
// KIP-848 name themselves. Other senders have no member ID, and an epoch of −1.
func (c *Coordinator) CheckFetch(name string, memberID *string, epoch int32) (code int16) {
	if memberID == nil || *memberID == "" && epoch < 0 {
		return 0
	}
	c.with(name, func(g *group) {
		if g.consumers != nil {
			code = g.consumers.CheckFetch(*memberID, epoch)
		}
	})
	return code
}
