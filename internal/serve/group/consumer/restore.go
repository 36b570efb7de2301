package consumer

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/kafka/coordinator"
)

// Restore returns a group as an earlier process has saved it. The members' timeouts begin anew. It writes nothing.
func Restore(shared *Shared, name string, saved *coordinator.ConsumerGroup, locked func(func())) (*Group, error) {
	g := New(shared, name, saved.Epoch, locked)
	g.assignmentEpoch = saved.AssignmentEpoch
	for id, m := range saved.Members {
		err := g.restore(id, m)
		if err != nil {
			return nil, fmt.Errorf("member %q: %w", id, err)
		}
	}
	for expression, p := range g.patterns {
		p.topics = slices.Sorted(slices.Values(saved.Patterns[expression]))
	}
	for _, m := range g.members {
		m.charged = g.sizeOf(m)
		m.seat = g.newSeat(m)
		m.seat.Restore(m.charged)
		g.watch(m)
	}
	g.unsaved = nil
	g.saved = true
	return g, nil
}

func (g *Group) restore(id string, saved *coordinator.ConsumerMember) error {
	s, err := g.subscriptionTo(saved.Topics, saved.Pattern)
	if err != nil {
		return err
	}
	g.subscribe(s)
	m := newMember(saved.InstanceID)
	m.details = details{
		id:                     id,
		clientID:               saved.ClientID,
		clientHost:             strings.TrimPrefix(saved.ClientHost, "/"),
		rackID:                 saved.RackID,
		assignor:               saved.Assignor,
		rebalanceTimeoutMillis: saved.RebalanceTimeoutMillis,
		subscription:           s,
	}
	m.epoch = saved.Epoch
	m.previousEpoch = saved.PreviousEpoch
	m.state = saved.State
	m.target = holdingOf(saved.Target, 0).sorted()
	m.assigned = holdingOf(saved.Assigned, max(m.epoch, 0))
	m.revoking = holdingOf(saved.Revoking, max(m.epoch, 0))
	if m.state == coordinator.MemberUnrevoked {
		m.awaitRevocation()
	}
	g.index(m, id)
	return g.claim(m)
}

// claim marks the partitions of a restored member as owned.
func (g *Group) claim(m *member) error {
	for _, p := range slices.AppendSeq(m.assigned.sorted(), maps.Keys(m.revoking)) {
		if g.owned[p] {
			return fmt.Errorf("its partition %d of topic %x has another owner", p.Number, p.Topic)
		}
		g.owned[p] = true
	}
	return nil
}
