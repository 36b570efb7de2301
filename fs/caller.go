package fs

import (
	"context"
	"errors"
	"fmt"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
)

// callerID returns the thread that made a request.
func callerID(ctx context.Context) caller.ID {
	c, ok := fuse.FromContext(ctx)
	if !ok {
		return 0
	}
	return caller.ID(c.Pid)
}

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

// untilTerminated calls f with the context of a request. The kernel cancels that context at any
// signal to the caller, for instance when a child of it ends. Few programs expect stat(2) or
// read(2) of a file to fail because of that. So unless the signal asks the caller to end,
// untilTerminated calls f again, with a context that is canceled when such a signal arrives.
// Without that, the caller couldn't be stopped before the request is answered.
func untilTerminated(request context.Context, f func(context.Context) error) error {
	err := f(request)
	if !errors.Is(err, context.Canceled) {
		return err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(request))
	defer cancel()
	go callerID(request).AwaitTermination(ctx.Done(), cancel)
	return f(ctx)
}

// untilEnded is like untilTerminated, also for a cluster. There, interrupts has filtered the signals, and lookUpSoon may
// end the context, too.
func (m *Mount) untilEnded(request context.Context, f func(context.Context) error) error {
	if m.info.Slow() {
		return f(request)
	}
	return untilTerminated(request, f)
}
