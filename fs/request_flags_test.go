package fs

import (
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// tooFewReplicas refuses all writes.
type tooFewReplicas struct{ fuse.RawFileSystem }

func (tooFewReplicas) Write(<-chan struct{}, *fuse.WriteIn, []byte) (uint32, fuse.Status) {
	return 0, fuse.EAGAIN
}

// TestNoEAGAINWithoutBlocking checks that a program with O_NONBLOCK isn't told to wait for an event.
func TestNoEAGAINWithoutBlocking(t *testing.T) {
	for flags, want := range map[uint32]syscall.Errno{0: syscall.EAGAIN, syscall.O_NONBLOCK: syscall.ETIMEDOUT} {
		if _, got := (requestFlags{RawFileSystem: tooFewReplicas{}}).Write(nil, &fuse.WriteIn{Flags: flags}, nil); got != fuse.Status(want) {
			t.Errorf("a write with the flags %#x: %v, want %v", flags, got, want)
		}
	}
}
