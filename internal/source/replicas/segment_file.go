//nolint:revive // package source documents these methods
package replicas

import (
	"errors"
	"fmt"
	"io"

	"klogfs/internal/source"
	"klogfs/logstore/disk"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// segmentFile is a source.SegmentFile.
type segmentFile struct {
	*segment.Segment
	log *partition.Log
}

func (s segmentFile) WithFd(use func(fd int) error) error {
	held, release, err := s.Hold()
	if err != nil {
		return err
	}
	defer release()
	return held.WithFd(use)
}

func (s segmentFile) Hold() (source.SegmentFile, func(), error) {
	shortened := s.log.TimesShortened()
	f, err := s.File.Acquire()
	if err != nil {
		return nil, nil, err
	}
	return &heldFile{s, f, shortened}, s.File.Release, nil
}

// heldFile is a segmentFile that is open.
type heldFile struct {
	segmentFile
	file disk.File
	// shortened is TimesShortened of the log.
	shortened int64
}

// checkWhole returns an error after a truncation, because the file may have other batches by now.
func (h *heldFile) checkWhole() error {
	if h.Gone() && h.log.TimesShortened() != h.shortened {
		return fmt.Errorf("%s may have been truncated", h.log.Name())
	}
	return nil
}

func (h *heldFile) ReadFull(b []byte, pos int64) error {
	if n, err := h.file.ReadAt(b, pos); n < len(b) {
		if errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return fmt.Errorf("read segment %d of %s: %w", h.Base, h.log.Name(), err)
	}
	return h.checkWhole()
}

func (h *heldFile) WithFd(use func(fd int) error) error {
	if h.file.Fd() < 0 {
		return errors.ErrUnsupported
	}
	if err := h.checkWhole(); err != nil {
		return err
	}
	return use(h.file.Fd())
}
