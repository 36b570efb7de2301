package group

import (
	"container/list"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/serve/group/room"
)

// A Client is the sender of a request.
type Client struct {
	ID, Host string
	// Holder is its connection, for which the memory of its members counts.
	Holder *room.Holder
}

// A member is guarded by the lock of its group.
type member struct {
	id string
	// instanceID is nil unless the member is static.
	instanceID *string
	client     Client
	protocols  []kmsg.JoinGroupRequestProtocol
	assignment []byte
	seat       *room.Seat
	// place is the member's element of the roster. It is nil once the member is removed.
	place *list.Element
	// admitted is set once the member has been in a generation.
	admitted bool

	sessionTimeout, rebalanceTimeout time.Duration
	seen                             time.Time
	expiry                           *time.Timer
	// joining and syncing get the answer to a request that waits. synced is set once it has sent SyncGroup in this generation.
	joining chan<- *kmsg.JoinGroupResponse
	syncing chan<- *kmsg.SyncGroupResponse
	synced  bool
}

// memberBytes is about how much memory a member takes without what it has sent.
const memberBytes = 1 << 10

// metadata returns what the member has sent for a protocol, and whether it has that protocol.
func (m *member) metadata(protocol string) ([]byte, bool) {
	for _, p := range m.protocols {
		if p.Name == protocol {
			return p.Metadata, true
		}
	}
	return nil, false
}

// size returns about how much memory the member takes, with the names of its group.
func (m *member) size(group, protocolType string) int64 {
	n := memberBytes + len(group) + len(protocolType) + len(m.client.ID) + len(m.assignment)
	if m.instanceID != nil {
		n += len(*m.instanceID)
	}
	for _, p := range m.protocols {
		n += 64 + len(p.Name) + len(p.Metadata)
	}
	return int64(n)
}

// newMember returns a member that isn't enrolled yet.
func (g *group) newMember(id string, instanceID *string) *member {
	m := &member{id: id, instanceID: instanceID}
	m.seat = g.coordinator.room.NewSeat(func() {
		g.locked(func() {
			if m.place != nil {
				g.remove(m, "other members need its memory")
			}
		})
	})
	return m
}

// answerJoin answers the member's JoinGroup, which waits.
func (g *group) answerJoin(m *member, resp *kmsg.JoinGroupResponse) {
	m.joining <- resp
	m.joining = nil
	m.seen = time.Now()
	g.joining--
}

// answerSync answers the member's SyncGroup, which waits.
func (m *member) answerSync(resp *kmsg.SyncGroupResponse) {
	m.syncing <- resp
	m.syncing = nil
	m.seen = time.Now()
}

// refuse answers the requests of a member that wait.
func (g *group) refuse(m *member, err *kerr.Error) {
	if m.joining != nil {
		g.answerJoin(m, joinError(m.id, err.Code))
	}
	if m.syncing != nil {
		m.answerSync(&kmsg.SyncGroupResponse{ErrorCode: err.Code})
	}
}

// beginSession sets the timeouts of a member, in milliseconds, and counts as a sign of life.
func (g *group) beginSession(m *member, session, rebalance int32) {
	if rebalance <= 0 {
		rebalance = session // version 0 has none
	}
	m.sessionTimeout = time.Duration(session) * time.Millisecond
	m.rebalanceTimeout = time.Duration(rebalance) * time.Millisecond
	m.seen = time.Now()
	if m.expiry != nil {
		m.expiry.Reset(m.sessionTimeout)
		return
	}
	m.expiry = time.AfterFunc(m.sessionTimeout, func() {
		g.locked(func() { g.expire(m) })
	})
}

// expire removes a member if it has been silent for its session timeout. A member that waits for an answer isn't silent.
func (g *group) expire(m *member) {
	left := m.sessionTimeout - time.Since(m.seen)
	switch {
	case m.place == nil: // it was removed
	case m.joining != nil || m.syncing != nil:
		m.expiry.Reset(max(m.sessionTimeout, time.Second)) // the timeout may be 0
	case left > 0:
		m.expiry.Reset(left)
	default:
		g.remove(m, "its session has timed out")
	}
}

// check is like find, for a request of a generation. It counts as a sign of life.
func (g *group) check(id string, instanceID *string, generation int32) (*member, int16) {
	m, code := g.find(id, instanceID)
	current := generation == g.generation || g.interrupted && generation == g.generation-1
	if code == 0 && !current {
		code = kerr.IllegalGeneration.Code
	}
	if code == 0 {
		m.seen = time.Now()
	}
	return m, code
}
