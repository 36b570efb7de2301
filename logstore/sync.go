package logstore

import (
	"errors"
	"log/slog"

	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// rolledLogs are logs that have begun a new segment, and wait to be synced in the background.
type rolledLogs struct {
	mu   locks.Mutex[locks.RolledMu]
	logs map[*partition.Log]bool
	more chan struct{} // has a value if a log was added
}

func newRolledLogs() *rolledLogs {
	return &rolledLogs{logs: map[*partition.Log]bool{}, more: make(chan struct{}, 1)}
}

// add adds a log.
func (r *rolledLogs) add(log *partition.Log) {
	r.mu.Lock()
	r.logs[log] = true
	r.mu.Unlock()
	select {
	case r.more <- struct{}{}:
	default:
	}
}

// take removes all logs and returns them.
func (r *rolledLogs) take() map[*partition.Log]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	logs := r.logs
	r.logs = map[*partition.Log]bool{}
	return logs
}

// syncRolled syncs logs after they have begun a new segment, until Close. It writes the checkpoints once for
// all logs that were waiting.
func (s *Store) syncRolled() {
	for {
		select {
		case <-s.logs.Done:
			return
		case <-s.rolled.more:
			outdated := map[*logdir.Dir]bool{}
			for p := range s.rolled.take() {
				if s.logs.Closed.Load() {
					return // Close syncs all logs
				}
				err := p.Sync()
				if !errors.Is(err, layout.ErrDeleted) {
					p.Report(slog.LevelError, "rolled segments can't be synced", err)
				}
				outdated[p.Dir] = true
			}
			for d := range outdated {
				d.Changes.RLock()
				s.reportCheckpoints(d, s.writeCheckpoints(d))
				d.Changes.RUnlock()
			}
		}
	}
}
