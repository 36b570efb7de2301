package fs

import (
	"time"

	"klogfs/internal/base/fingerprint"
)

// mostChanges is the number of files whose last change a mount remembers.
const mostChanges = 100_000

// lastChange is when the mount first saw a file's present text.
type lastChange struct {
	sum uint64
	at  time.Time
}

// dated returns the content of a file whose source has no time for it. rsync would skip a change that keeps its size and time.
func (m *Mount) dated(path string, data []byte) content {
	now := lastChange{fingerprint.OfNames(string(data)), m.started}
	if last, ok := m.changes.Get(path); ok && last.sum == now.sum {
		now = last
	} else if ok {
		now.at = time.Now()
	}
	m.changes.Add(path, now, 1)
	return content{data, now.at}
}
