package segment

import (
	"errors"
	"fmt"
	"io/fs"

	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// ErrFileLost is returned if another program has taken records out of our own log.
var ErrFileLost = errors.New("another program has changed the log")

// CheckFile returns ErrFileLost if another program has deleted or truncated the log file of our own segment.
func (s *Segment) CheckFile() error {
	_, err := s.findFile()
	return err
}

// CheckOpenFile is like CheckFile, but also returns ErrFileLost if another file has taken the name, even a copy. Appends and syncs
// would succeed on the old file, which is still open.
func (s *Segment) CheckOpenFile() error {
	named, err := s.findFile()
	if err != nil || s.Env.Renumbered() {
		return err
	}
	f, err := s.File.Acquire()
	if err != nil {
		return s.unlessGone(err)
	}
	defer s.File.Release()
	opened, err := f.Stat()
	if err == nil && opened.Inode != named.Inode {
		return s.fileLost("replaced", "start klogfs again")
	}
	return err
}

func (s *Segment) findFile() (disk.Info, error) {
	const putBack = "put it back, or start klogfs again to drop its records, also from later copies of raw/"
	size := s.Size() // first, because an append may follow
	named, err := s.statLog()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = s.fileLost("deleted", putBack)
	case err == nil && named.Size < size:
		err = s.fileLost("truncated", putBack)
	}
	return named, err
}

// statLog describes the file that has the name of the segment's log. The cleaner may be taking SuffixSwap off that name.
func (s *Segment) statLog() (disk.Info, error) {
	path := s.Env.Path(layout.SegmentFile(s.Base, layout.SuffixLog))
	if s.HasSwapSuffix() {
		info, err := s.Env.Disk.Stat(path + layout.SuffixSwap)
		if !errors.Is(err, fs.ErrNotExist) {
			return info, err
		}
	}
	return s.Env.Disk.Stat(path)
}

func (s *Segment) fileLost(how, advice string) error {
	return s.unlessGone(fmt.Errorf("%w: it has %s %s: %s", ErrFileLost, how, s.Path(layout.SuffixLog), advice))
}

// unlessGone returns nil if the log itself has deleted or replaced the segment meanwhile.
func (s *Segment) unlessGone(err error) error {
	if s.Gone() {
		return nil
	}
	return err
}
