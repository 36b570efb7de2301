package partition

import (
	"errors"
	"time"

	"klogfs/internal/base/system"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// advanceTimes gives each new file a later second than the file whose name it gets. Both may have the same size, and then rsync
// would never copy the new one. The caller must hold the log's replaceMu.
func (l *Replacement) advanceTimes() error {
	if l.Log.Env.Bucket != nil {
		return nil // passes are rare there
	}
	first := l.segs[0]
	for _, suffix := range first.files {
		if err := first.advanceTime(suffix); err != nil {
			return err
		}
	}
	return nil
}

func (s *cleanedSegment) advanceTime(suffix string) error {
	old, err := s.p.Env.Disk.Stat(s.path(suffix))
	if err != nil {
		return layout.IgnoreMissing(err)
	}
	fresh, err := s.p.Env.Disk.Stat(s.path(suffix) + layout.SuffixCleaned)
	if err != nil || fresh.ModTime.Unix() > old.ModTime.Unix() {
		return err
	}
	return s.setModTime(suffix, time.Unix(old.ModTime.Unix()+1, 0))
}

// keepAge sets the modification times of the new segments that have no timestamps. Retention and a broker's search by time
// take these instead. Other segments keep their new times, so rsync copies them again. The caller must hold the log's replaceMu.
func (l *Replacement) keepAge(old []*segment.Segment) error {
	for _, s := range l.segs {
		if newest, _ := s.builder.MaxTimestamp(); newest >= 0 {
			continue
		}
		modified := system.LongAgo() // so that an empty segment hides no later one
		if s.size > 0 {
			var err error
			if modified, err = inheritedTime(old); err != nil {
				return err
			}
		}
		if err := s.setModTime(layout.SuffixLog, modified); err != nil {
			return err
		}
	}
	return nil
}

// inheritedTime returns the modification time for a segment that is as old as the youngest of those that it replaces.
func inheritedTime(old []*segment.Segment) (time.Time, error) {
	var inherited, first int64
	for i, s := range old {
		info, err := s.Env.Disk.Stat(s.Path(layout.SuffixLog))
		if err != nil {
			return time.Time{}, err
		}
		largest, err := s.LargestTimestamp()
		if err != nil {
			return time.Time{}, err
		}
		if i == 0 {
			first = info.ModTime.Unix()
		}
		if s.Size() > 0 {
			inherited = max(inherited, min(largest, info.ModTime.UnixMilli()))
		}
	}
	modified := time.UnixMilli(inherited)
	// A merged segment may have the size of the one whose name it gets, and rsync compares only sizes and whole seconds.
	if len(old) > 1 && modified.Unix() == first {
		return time.Unix(first+1, 0), nil
	}
	return modified, nil
}

// timeSetter is a disk whose files have no descriptors, such as a bucket.
type timeSetter interface {
	SetModTime(name string, modified time.Time) error
}

// setModTime sets the modification time of a finished file, if its disk can do that.
func (s *cleanedSegment) setModTime(suffix string, modified time.Time) error {
	name := s.path(suffix) + layout.SuffixCleaned
	if d, ok := s.p.Env.Disk.(timeSetter); ok {
		return d.SetModTime(name, modified)
	}
	f, err := s.p.Env.Disk.Edit(name)
	if err != nil {
		return err
	}
	if f.Fd() >= 0 {
		err = system.SetModTime(f.Fd(), modified)
	}
	return errors.Join(err, f.Close())
}
