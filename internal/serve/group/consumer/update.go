package consumer

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source"
)

// update takes over what a heartbeat says about its sender, which becomes a member if it is none. A refusal changes nothing.
func (g *Group) update(m *member, client Client, req *kmsg.ConsumerGroupHeartbeatRequest, catalog *source.Catalog) *refusal {
	before := m.details
	after := before
	if req.MemberEpoch == joining { // it sends all that it has
		after = details{}
	}
	after = after.with(client, req)
	var refused *refusal
	after.subscription, refused = g.subscriptionAfter(after.subscription, req, catalog)
	if refused != nil || after == before {
		return refused
	}
	if !g.seat(m, client, after) {
		return errNoRoom
	}
	g.subscribe(after.subscription)
	if after.id != before.id {
		g.enroll(m, after.id)
	}
	m.details = after
	g.write(g.records.Metadata(m.id, m.metadata()))
	if after.id != before.id {
		g.write(g.records.Target(m.id, topicsOf(m.target)))
	}
	if before.subscription != nil {
		g.unsubscribe(before.subscription)
	}
	if after.subscription != before.subscription || after.assignor != before.assignor {
		g.raiseEpoch()
	}
	return nil
}

// seat takes the memory that a member needs with other details, and returns false if the room is full.
func (g *Group) seat(m *member, client Client, d details) bool {
	changed := *m
	changed.details = d
	if m.seat != nil {
		return m.charge(client, g.sizeOf(&changed))
	}
	m.seat = g.newSeat(m)
	if !m.charge(client, g.sizeOf(&changed)) {
		m.seat.Free()
		return false
	}
	return true
}

// enroll adds a new member to the group, or gives a static member the ID of the process that takes its place.
func (g *Group) enroll(m *member, id string) {
	if other := g.members[id]; other != nil {
		g.remove(other, "it has joined again with another instance ID")
	}
	if m.id == "" {
		g.watch(m)
	} else {
		delete(g.members, m.id)
		g.write(g.records.Removal(m.id)...)
	}
	g.index(m, id)
	g.Log.Info("member joined", slog.String("group", g.name), slog.String("member", id))
}

func (g *Group) index(m *member, id string) {
	g.members[id] = m
	if m.instanceID != "" {
		g.static[m.instanceID] = m
	}
}

// metadata returns the content of the member's record.
func (m *member) metadata() coordinator.ConsumerMetadata {
	return coordinator.ConsumerMetadata{
		InstanceID:             m.instanceID,
		RackID:                 m.rackID,
		ClientID:               m.clientID,
		ClientHost:             "/" + m.clientHost,
		Topics:                 m.subscription.names,
		Pattern:                m.subscription.expression(),
		RebalanceTimeoutMillis: m.rebalanceTimeoutMillis,
		Assignor:               m.assignor,
	}
}
