package group

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/coordinator"
)

// A broker saves a classic group only when it is stable or empty. So after a restart during a rebalance, a member that had
// left would own its partitions again. Here, a rebalance is saved too. Its record has the generation that the rebalance leads
// to, the last assignments, and inRebalance in place of a time. A broker takes that for a stable group, whose leader joins
// again, and so starts a rebalance.
const inRebalance = coordinator.InRebalance

// save writes the record of a group that has members.
func (g *group) save() {
	g.unsaved = 0
	if g.coordinator.journal == nil {
		return
	}
	saved := coordinator.ClassicGroup{Name: g.name, ProtocolType: g.protocolType, Generation: g.generation, Changed: inRebalance}
	switch {
	case g.state == stable:
		saved.Changed = time.Now().UnixMilli()
	case g.state == preparing && !g.interrupted: // a rebalance that was loaded has that generation already
		saved.Generation++
	}
	for m := range g.all() {
		if !m.admitted {
			continue // it owns nothing, and may not know its ID
		}
		saved.Members = append(saved.Members, m.saved(g.protocol))
		if saved.Leader == nil || m.id == g.leader {
			saved.Leader = &m.id
			saved.Protocol = &g.protocol
		}
	}
	g.coordinator.journal.Write(g.name, saved.Record())
}

// saveRemovals saves a group that has lost members during a rebalance. The record has all members, so a large group is saved
// only when a part of them has gone. That is safe: their partitions get no other owner before the next record.
func (g *group) saveRemovals() {
	const parts = 32
	if g.unsaved*parts >= g.size() {
		g.save()
	}
}

func (m *member) saved(protocol string) coordinator.ClassicMember {
	subscription, has := m.metadata(protocol)
	if !has { // it has joined the rebalance with other protocols
		subscription = m.protocols[0].Metadata
	}
	return coordinator.ClassicMember{
		ID: m.id, InstanceID: m.instanceID, ClientID: m.client.ID, ClientHost: "/" + m.client.Host,
		RebalanceTimeout: int32(m.rebalanceTimeout.Milliseconds()), SessionTimeout: int32(m.sessionTimeout.Milliseconds()),
		Subscription: subscription, Assignment: m.assignment,
	}
}

// retire ends a group whose last member has gone.
func (g *group) retire() {
	g.enter(Empty, nil)
	g.generation++
	empty := coordinator.ClassicGroup{Name: g.name, ProtocolType: g.protocolType, Generation: g.generation, Changed: time.Now().UnixMilli()}
	g.coordinator.journal.Retire(g.name, empty.Record())
}

// resume lets a group without members go on from the generation at which it was retired.
func (g *group) resume() {
	if s, kept := g.coordinator.Kept(g.name); kept && s.Type == ClassicType {
		g.generation = s.Generation
	}
	for _, r := range g.coordinator.journal.Remains(g.name) {
		former, isClassic := coordinator.ParseClassicGroup(r)
		if isClassic {
			g.generation = max(g.generation, former.Generation)
		}
	}
}

// restore gives a new group its saved members. Their sessions begin now.
func (g *group) restore(records []coordinator.Record) error {
	saved, ok := coordinator.ParseClassicGroup(records[0])
	if !ok || len(records) > 1 || saved.Protocol == nil || saved.Leader == nil {
		return errors.New("its records are not those of a classic group")
	}
	err := checkDistinct(saved.Members)
	if err != nil {
		return err
	}
	g.protocolType = saved.ProtocolType
	g.protocol = *saved.Protocol
	g.leader = *saved.Leader
	g.generation = saved.Generation
	for i := range saved.Members {
		g.restoreMember(&saved.Members[i])
	}
	g.interrupted = saved.Changed == inRebalance
	if g.interrupted {
		g.enter(preparing, g.joinTimedOut)
	} else {
		g.enter(stable, nil)
	}
	return nil
}

func checkDistinct(members []coordinator.ClassicMember) error {
	ids, instances := map[string]bool{}, map[string]bool{}
	for _, m := range members {
		if ids[m.ID] || m.InstanceID != nil && instances[*m.InstanceID] {
			return fmt.Errorf("it has the member %.100q twice", m.ID)
		}
		ids[m.ID] = true
		if m.InstanceID != nil {
			instances[*m.InstanceID] = true
		}
	}
	return nil
}

func (g *group) restoreMember(saved *coordinator.ClassicMember) {
	m := g.newMember(saved.ID, saved.InstanceID)
	m.admitted = true
	m.client = Client{ID: saved.ClientID, Host: strings.TrimPrefix(saved.ClientHost, "/")}
	m.assignment = bytes.Clone(saved.Assignment)
	g.enroll(m)
	g.setProtocols(m, []kmsg.JoinGroupRequestProtocol{{Name: g.protocol, Metadata: bytes.Clone(saved.Subscription)}})
	g.beginSession(m, saved.SessionTimeout, saved.RebalanceTimeout)
	m.seat.Restore(m.size(g.name, g.protocolType))
}
