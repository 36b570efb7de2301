package fs

import (
	"errors"
	"sync"
)

// openMemory limits the memory that all open files keep between requests: unfinished records and configurations, and
// records that are being read.
type openMemory struct {
	mu   sync.Mutex
	used int
}

const (
	openMemoryLimit = 256 << 20
	// Files that keep up to smallShare may also use the reserve. So a few large records don't stop all other writers.
	smallShare        = 1 << 20
	openMemoryReserve = 64 << 20
)

var errOpenMemory = errors.New("the open files of the mount would hold more than 256 MiB of unfinished or copied records")

// memoryShare is the part of openMemory that an open file has. It is not safe for concurrent use.
type memoryShare struct {
	of   *openMemory
	size int
	// unlimited lets the share exceed the limit while the others are small. It is for writers, which max.message.bytes
	// limits.
	unlimited bool
}

// Hold sets the size of the share. If the share can't grow, it returns errOpenMemory.
func (s *memoryShare) Hold(size int) error {
	if size == s.size {
		return nil
	}
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	others := s.of.used - s.size
	switch {
	case size < s.size, others+size <= openMemoryLimit:
	case size <= smallShare && others+size <= openMemoryLimit+openMemoryReserve:
	case s.unlimited && others <= openMemoryReserve:
	default:
		return errOpenMemory
	}
	s.of.used, s.size = others+size, size
	return nil
}

func (s *memoryShare) release() { _ = s.Hold(0) } // only growth is refused
