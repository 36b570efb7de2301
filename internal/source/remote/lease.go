package remote

import "sync/atomic"

// A lease counts the users of the memory of a fetch, and lets later fetches use it after the last one. Whoever has fetched
// is the first user. A user that never calls release leaves the memory to the garbage collector. A nil lease does nothing.
type lease struct {
	others  atomic.Int32
	recycle func()
}

func newLease(recycle func()) *lease {
	if recycle == nil {
		return nil
	}
	return &lease{recycle: recycle}
}

// share adds a user.
func (l *lease) share() {
	if l != nil {
		l.others.Add(1)
	}
}

// release removes a user.
func (l *lease) release() {
	if l != nil && l.others.Add(-1) == -1 {
		l.recycle()
	}
}
