package local

import (
	"errors"
	"path/filepath"

	"klogfs/internal/backup/status"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// mirrorStatus returns a function that reads the status of a mirror, and believes no more of it than the logs have.
func mirrorStatus(store *logstore.Store, d disk.FS) func() *status.Status {
	dir := store.LogDirs()[0]
	r := &status.Reader{Disk: d, Dir: dir}
	r.Logs = func() status.FindLog {
		logs := map[string]*logstore.Partition{}
		for _, p := range store.Partitions() {
			logs[p.TopicPartition().String()] = p
		}
		return func(name string, end int64) (status.Log, bool) {
			if p := logs[name]; p != nil {
				return currentLog(p, end)
			}
			_, err := d.Stat(filepath.Join(dir, name)) // the store may show only some topics
			return nil, layout.IsGone(err)
		}
	}
	return r.Read
}

// currentLog is status.FindLog for a partition of the store.
func currentLog(p *logstore.Partition, end int64) (status.Log, bool) {
	log := p.Files()
	if !log.IsReady() {
		return nil, false
	}
	if log.EndOffset() < end {
		_ = log.Poll() // a run may have ended since the last look; Offline has the error
	}
	return log, !errors.Is(log.Offline(), source.ErrUnavailable) // an outage says nothing about the log
}
