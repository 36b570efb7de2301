package partition

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/segment"
)

// appendCheckMs is how long our own log may take records after another program has deleted a segment.
const appendCheckMs = 500

// presence is what is known of the files of our own log. The log is offline while another program has taken one of them.
type presence struct {
	// lacksFile is set from when a check has missed a file until one finds all of them.
	lacksFile atomic.Bool
	// allFound is the state of the partition's directory when all segments were last found in it.
	allFound atomic.Pointer[logdir.Listing]
	// appendCheckedAt is when an append last checked the files, in milliseconds. mu guards it.
	appendCheckedAt int64
}

// CheckFiles returns ErrOffline if another program has deleted or truncated a segment of our own log.
func (p *Log) CheckFiles() error {
	if !p.Env.Own || p.Env.Bucket != nil {
		return nil
	}
	return p.offlineIfLost(findSegments(p.Segments()))
}

// checkWrittenFiles returns ErrOffline unless the files that the log writes and syncs are those that its next start would find.
func (p *Log) checkWrittenFiles() error {
	if p.Env.Bucket != nil {
		return nil
	}
	if err := p.offlineIfLost(p.findWrittenFiles()); err != nil {
		return err
	}
	if p.lacksFile.Swap(false) {
		p.Env.Log.Info("partition has its files again")
	}
	return nil
}

// checkFilesToAppend calls checkWrittenFiles, unless an append has just done so. The caller must hold mu.
func (p *Log) checkFilesToAppend(now int64) error {
	if age := now - p.appendCheckedAt; age >= 0 && age < appendCheckMs {
		return nil
	}
	if err := p.checkWrittenFiles(); err != nil {
		return err
	}
	p.appendCheckedAt = now
	return nil
}

// fileAbsent is like checkWrittenFiles, but looks at the disk only after a check has failed.
func (p *Log) fileAbsent() error {
	if !p.lacksFile.Load() {
		return nil
	}
	return p.checkWrittenFiles()
}

// findWrittenFiles looks for sealed segments only if a name in their directory has changed, because there may be thousands.
func (p *Log) findWrittenFiles() error {
	begun := time.Now()
	if err := p.active().CheckOpenFile(); err != nil {
		return err
	}
	dir, err := p.Env.Disk.Stat(p.Env.Dir)
	if err != nil {
		return err
	}
	if last := p.allFound.Load(); last != nil && !last.Stale(dir.ModTime, begun) && !p.lacksFile.Load() {
		return nil
	}
	if err := findSegments(p.Segments()); err != nil {
		return err
	}
	var found logdir.Listing
	found.Done(dir.ModTime, begun)
	p.allFound.Store(&found)
	return nil
}

func findSegments(segs []*segment.Segment) error {
	for _, s := range segs {
		if err := s.CheckFile(); err != nil {
			return err
		}
	}
	return nil
}

// offlineIfLost takes the log offline if the result of a check is segment.ErrFileLost. It returns the error for the caller.
func (p *Log) offlineIfLost(err error) error {
	switch {
	case err != nil && p.Deleted():
		return fmt.Errorf("%s: %w", p.Name(), layout.ErrDeleted)
	case !errors.Is(err, segment.ErrFileLost):
		return err
	}
	if gone := p.Dir.CheckWritable(); gone != nil {
		err = gone // not only this file
	} else if !p.lacksFile.Swap(true) {
		p.announceOffline(err)
	}
	return fmt.Errorf("%s: %w: %w", p.Name(), ErrOffline, err)
}
