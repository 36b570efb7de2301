package fs

import (
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// tooFewReplicas refuses all writes. Like the nodes of go-fuse, it answers both kinds of request.
type tooFewReplicas struct{ fuse.RawFileSystem }

func (tooFewReplicas) Write(<-chan struct{}, *fuse.WriteIn, []byte) (uint32, fuse.Status) {
	return 0, fuse.EAGAIN
}

func (tooFewReplicas) Writev(<-chan struct{}, *fuse.WriteIn, [][]byte) (uint32, fuse.Status) {
	return 0, fuse.EAGAIN
}

// TestNoEAGAINWithoutBlocking checks that a program with O_NONBLOCK isn't told to wait for an event. It writes as
// go-fuse does.
func TestNoEAGAINWithoutBlocking(t *testing.T) {
	layers := newRequests(requestFlags{RawFileSystem: tooFewReplicas{}})
	for flags, want := range map[uint32]syscall.Errno{0: syscall.EAGAIN, syscall.O_NONBLOCK: syscall.ETIMEDOUT} {
		_, got := layers.Writev(nil, &fuse.WriteIn{Flags: flags}, nil)
		if got == fuse.ENOSYS {
			_, got = layers.Write(nil, &fuse.WriteIn{Flags: flags}, nil)
		}
		if got != fuse.Status(want) {
			t.Errorf("a write with the flags %#x: %v, want %v", flags, got, want)
		}
	}
}
