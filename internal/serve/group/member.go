package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Client is the sender of a request.
type Client struct{ ID, Host string }

// A member is guarded by the lock of its group.
type member struct {
	id string
	// instanceID is nil unless the member is static.
	instanceID *string
	client     Client
	protocols  []kmsg.JoinGroupRequestProtocol
	assignment []byte
	// bytes is what the member has added to Coordinator.bytes.
	bytes int64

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

// account updates the memory of all members.
func (g *group) account(m *member) {
	now := m.size(g.name, g.protocolType)
	g.coordinator.bytes.Add(now - m.bytes)
	m.bytes = now
}

// refuse answers the requests of the member that wait.
func (m *member) refuse(err *kerr.Error) {
	if m.joining != nil {
		m.joining <- joinError(m.id, err.Code)
	}
	if m.syncing != nil {
		m.syncing <- &kmsg.SyncGroupResponse{ErrorCode: err.Code}
	}
	if m.joining != nil || m.syncing != nil {
		m.joining, m.syncing, m.seen = nil, nil, time.Now()
	}
}

// watch removes a member once it has been silent for its session timeout. A member that waits for an answer isn't silent.
func (g *group) watch(m *member) {
	m.expiry = time.AfterFunc(m.sessionTimeout, func() {
		g.locked(func() {
			switch left := m.sessionTimeout - time.Since(m.seen); {
			case m.expiry == nil: // it was removed
			case m.joining != nil || m.syncing != nil:
				m.expiry.Reset(m.sessionTimeout)
			case left > 0:
				m.expiry.Reset(left)
			default:
				g.remove(m, "its session has timed out")
			}
		})
	})
}

// find returns a member. If its instance ID now belongs to another member ID, it also returns an error code.
func (g *group) find(id string, instanceID *string) (*member, int16) {
	for _, m := range g.members {
		switch {
		case instanceID == nil && m.id == id:
			return m, 0
		case instanceID == nil || m.instanceID == nil || *m.instanceID != *instanceID:
		case m.id == id:
			return m, 0
		default:
			return m, kerr.FencedInstanceID.Code
		}
	}
	return nil, kerr.UnknownMemberID.Code
}

// check is like find, for a request of a generation. It counts as a sign of life.
func (g *group) check(id string, instanceID *string, generation int32) (*member, int16) {
	m, code := g.find(id, instanceID)
	if code == 0 && generation != g.generation {
		code = kerr.IllegalGeneration.Code
	}
	if code == 0 {
		m.seen = time.Now()
	}
	return m, code
}
