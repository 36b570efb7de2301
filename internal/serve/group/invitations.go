package group

import (
	"hash/maphash"
	"sync"
	"time"
)

// invitations remembers the IDs that new members must join with. So a client that repeats its request adds only one member.
//
// An invitation is used within moments, so only the newest ones are kept, as hashes. A client whose invitation is lost gets
// UNKNOWN_MEMBER_ID, and asks for another.
type invitations struct {
	mu sync.Mutex
	// The maps have the time at which each invitation ends. When newer is full, it replaces older.
	newer, older map[uint64]time.Time
}

// mostInvitations is the size of a full map. It is above the default limit on connections.
const mostInvitations = 1 << 14

var invitationSeed = maphash.MakeSeed()

func invitationKey(group, id string) uint64 {
	return maphash.Comparable(invitationSeed, [2]string{group, id})
}

func (v *invitations) add(group, id string, timeout time.Duration) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.newer == nil || len(v.newer) >= mostInvitations {
		v.older = v.newer
		v.newer = map[uint64]time.Time{}
	}
	v.newer[invitationKey(group, id)] = time.Now().Add(timeout)
}

// take forgets an invitation, and reports whether there was one.
func (v *invitations) take(group, id string) bool {
	key := invitationKey(group, id)
	v.mu.Lock()
	defer v.mu.Unlock()
	end, ok := v.newer[key]
	if !ok {
		end = v.older[key]
	}
	delete(v.newer, key)
	delete(v.older, key)
	return time.Now().Before(end)
}
