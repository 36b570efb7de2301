package partition

import (
	"fmt"
	"time"

	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// Sync makes all records durable that were appended before the call. It returns ErrOffline after a
// failed sync, because another one can't save what was lost, and ErrDeleted if the partition was
// deleted.
func (p *Log) Sync() error {
	if !p.Env.Own {
		return nil
	}
	end := p.end.Load()
	if p.recoveryPoint.Load() < end {
		return p.SyncTo(end)
	}
	if err := p.CheckUsable(); err != nil {
		return err
	}
	return p.checkWrittenFiles() // the records were synced, but may be gone
}

// SyncTo is like Sync, for the records below an offset. All callers that wait for a sync share the next one.
func (p *Log) SyncTo(want int64) error {
	for {
		if err := p.CheckUsable(); err != nil {
			return err
		}
		want = min(want, p.end.Load()) // the log may have been truncated meanwhile
		if p.recoveryPoint.Load() >= want {
			return nil
		}
		// A sync that is running may have begun before the records were appended. The loop then starts another.
		_, err, _ := p.running.Do("", func() (any, error) { return nil, p.syncAll() })
		if err != nil {
			return err
		}
	}
}

func (p *Log) syncAll() error {
	p.syncMu.Lock()
	defer p.syncMu.Unlock()
	if err := p.CheckUsable(); err != nil {
		return err
	}
	if p.recoveryPoint.Load() >= p.end.Load() {
		return nil
	}
	return p.syncSegments()
}

// syncLocked is like Sync, but the caller must hold mu.
func (p *Log) syncLocked() error {
	p.syncMu.Lock()
	defer p.syncMu.Unlock()
	if err := p.CheckUsable(); err != nil {
		return err
	}
	p.unflushed = 0
	return p.syncSegments()
}

// syncSegments syncs the segments above the recovery point, oldest first, and then moves the
// recovery point. The caller must hold syncMu.
func (p *Log) syncSegments() (err error) {
	defer func(begun time.Time) { p.Shared.Appended.recordSync(begun, err) }(time.Now())
	end, segs := p.end.Load(), p.unsynced()
	for _, s := range segs {
		if err := s.Sync(); err != nil && !s.Gone() {
			// The kernel drops data that it failed to write, so a second sync would succeed without
			// it. Only recovery can find out what is on disk.
			p.setOffline(fmt.Errorf("sync: %w", err))
			return fmt.Errorf("sync %s: %w", s.Path(layout.SuffixLog), err)
		}
	}
	if err := p.syncNames(segs[len(segs)-1]); err != nil {
		if p.deleted.Load() {
			return fmt.Errorf("%s: %w", p.Name(), layout.ErrDeleted)
		}
		p.setOffline(fmt.Errorf("sync: %w", err)) // as above
		return fmt.Errorf("sync the directory of %s: %w", p.Name(), err)
	}
	if err := p.checkWrittenFiles(); err != nil { // a deleted file syncs without an error
		return err
	}
	p.recoveryPoint.Store(end)
	return nil
}

// syncNames syncs the directories, unless that was done since newest, the last segment, was created.
func (p *Log) syncNames(newest *segment.Segment) error {
	if p.lastNamed == newest {
		return nil
	}
	for _, dir := range []string{p.Env.Dir, p.Dir.Path} {
		if err := p.Env.Disk.SyncDir(dir); err != nil {
			return err
		}
	}
	p.lastNamed = newest
	return nil
}

// unsynced returns the last segment and those before it that have not been synced since they were sealed, in
// order. During a roll, the last one can be sealed and synced, too.
func (p *Log) unsynced() []*segment.Segment {
	segs := p.Segments()
	i := len(segs) - 1
	for i > 0 && !segs[i-1].Durable() {
		i--
	}
	return segs[i:]
}
