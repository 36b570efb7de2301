package fs

import (
	"context"
	"fmt"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
)

// inGroup reports whether the caller belongs to a group, as its primary or a supplementary one.
func inGroup(c *fuse.Caller, gid uint32) bool { return c.Gid == gid || caller.ID(c.Pid).HasGroup(gid) }

// descriptor returns what the descriptors of the node look like in /proc, if it is opened with some flags.
func (n *node) descriptor(flags uint32) caller.Descriptor {
	id := n.StableAttr()
	return caller.Descriptor{Mount: n.m.inProc, Ino: id.Ino, Generation: uint32(id.Gen), Mode: flags & syscall.O_ACCMODE}
}

// killedWriter returns the error for a setting or a command whose writer was killed.
func killedWriter(cause error) error {
	return fmt.Errorf("%w while it wrote the file, so its text was not applied; write it again", cause)
}

// untilEnded is like kernel.UntilTerminated, also for a cluster. There, package kernel has filtered the signals, and lookUpSoon may
// end the context, too.
func (m *Mount) untilEnded(request context.Context, f func(context.Context) error) error {
	if m.info.Slow() {
		return f(request)
	}
	return kernel.UntilTerminated(request, f)
}
