package group

import (
	"container/list"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A roster has the members of a classic group. Nothing that concerns one member takes longer in a large group.
type roster struct {
	// order has the members, the oldest first.
	order            list.List
	byID, byInstance map[string]*member
	// supporters counts the members that have each protocol.
	supporters map[string]int
	// joining counts the members that wait for the answer to JoinGroup.
	joining int
}

// size returns the number of members with the classic protocol.
func (r *roster) size() int { return r.order.Len() }

// all returns the members, the oldest first. The loop may drop the current one.
func (r *roster) all() iter.Seq[*member] {
	return func(yield func(*member) bool) {
		for e := r.order.Front(); e != nil; {
			next := e.Next()
			if !yield(e.Value.(*member)) {
				return
			}
			e = next
		}
	}
}

// enroll adds a member that has no protocols yet.
func (r *roster) enroll(m *member) {
	if r.byID == nil {
		r.byID = map[string]*member{}
		r.byInstance = map[string]*member{}
		r.supporters = map[string]int{}
	}
	m.place = r.order.PushBack(m)
	r.byID[m.id] = m
	if m.instanceID != nil {
		r.byInstance[*m.instanceID] = m
	}
}

func (r *roster) drop(m *member) {
	r.setProtocols(m, nil)
	r.order.Remove(m.place)
	m.place = nil
	delete(r.byID, m.id)
	if m.instanceID != nil {
		delete(r.byInstance, *m.instanceID)
	}
}

func (r *roster) rename(m *member, id string) {
	delete(r.byID, m.id)
	m.id = id
	r.byID[id] = m
}

func (r *roster) setProtocols(m *member, protocols []kmsg.JoinGroupRequestProtocol) {
	r.countSupport(m, -1)
	m.protocols = protocols
	r.countSupport(m, 1)
}

func (r *roster) countSupport(m *member, change int) {
	for i, p := range m.protocols {
		repeated := slices.ContainsFunc(m.protocols[:i], func(earlier kmsg.JoinGroupRequestProtocol) bool { return earlier.Name == p.Name })
		if repeated {
			continue
		}
		r.supporters[p.Name] += change
		if r.supporters[p.Name] == 0 {
			delete(r.supporters, p.Name)
		}
	}
}

// allHave reports whether all members have a protocol, except one, which may be nil.
func (r *roster) allHave(protocol string, except *member) bool {
	lacking := r.size() - r.supporters[protocol]
	if except == nil {
		return lacking == 0
	}
	_, has := except.metadata(protocol)
	return lacking == 0 || lacking == 1 && !has
}

// find returns a member. If its instance ID now belongs to another member ID, it also returns an error code.
func (r *roster) find(id string, instanceID *string) (*member, int16) {
	m := r.byID[id]
	if instanceID != nil {
		m = r.byInstance[*instanceID]
	}
	switch {
	case m == nil:
		return nil, kerr.UnknownMemberID.Code
	case m.id != id:
		return m, kerr.FencedInstanceID.Code
	}
	return m, 0
}
