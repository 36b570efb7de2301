package status

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
)

// hanging is the age of a status from which on its mirror doesn't count as running.
const hanging = time.Minute

// Read returns the status of the mirror in a log directory as it is now: UpToDate and AgeSeconds tell how old the copy is.
// If the mirror has stopped or hangs, it neither runs nor has caught up, and the time since its last update is added to
// the lag. d may be nil for the machine's file system. The error is fs.ErrNotExist if no run has got far enough.
func Read(d disk.FS, dir string) (*Status, error) {
	if d == nil {
		d = disk.OS{} //nolint:forbidigo // the default
	}
	path := filepath.Join(dir, layout.MirrorStatusFile)
	file, err := layout.ReadFile(d, path)
	if err != nil {
		return nil, err
	}
	var s Status
	if err := json.Unmarshal(file, &s); err != nil {
		return nil, fmt.Errorf("parse %s: %w", path, err)
	}
	locked, err := d.Locked(filepath.Join(dir, logdir.LockFile)) // if that is unknown, the age decides
	now := time.Now()
	s.setUpToDate(s.UpToDateAt(now), now)
	if s.isFromFuture(now) {
		s.Problems = append(s.Problems, fmt.Sprintf("the age is unknown, because %s was written in the future, at %s: check the clocks",
			layout.MirrorStatusFile, s.Updated.Format(time.RFC3339)))
	}
	silence := now.Sub(s.Updated)
	if !s.Running || silence.Abs() >= hanging || !locked && err == nil {
		s.markStopped(max(silence, 0))
	}
	return &s, nil
}

// markStopped changes the status of a mirror that has said nothing for some time.
func (s *Status) markStopped(silence time.Duration) {
	s.Running = false
	s.CaughtUp = false
	s.Quotas.End()
	s.Seconds = Seconds(s.Duration() + silence)
	for name, p := range s.Partitions {
		p.Seconds = Seconds(p.Duration() + silence)
		p.Stopped = true
		s.Partitions[name] = p
	}
}

// Reader reads the status of a mirror that another process writes. It is safe for concurrent use.
type Reader struct {
	// Disk and Dir are as for Read.
	Disk disk.FS
	Dir  string
	// Logs, if set, returns the argument for LimitTo.
	Logs func() FindLog

	mu   sync.Mutex
	last *Status
	read time.Time
}

// Read is like the function Read, but its result may be a second old, and the caller must not change it. An error
// becomes a problem.
func (r *Reader) Read() *Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.read) > time.Second {
		var err error
		if r.last, err = Read(r.Disk, r.Dir); err != nil {
			r.last = &Status{Summary: Summary{Problems: []string{fmt.Sprintf("the lag is unknown: %v", err)}}}
		}
		if r.Logs != nil && !r.last.Running {
			r.last.LimitTo(r.Logs())
		}
		r.read = time.Now()
	}
	return r.last
}
