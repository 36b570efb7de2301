package fs

import (
	"context"
	"sync/atomic"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/base/timelimit"
)

// lookupPatience is how long a lookup waits for a cluster. Meanwhile the kernel makes other programs wait that open the
// same name, or create a file in the directory, and no signal can end these.
const lookupPatience = time.Second

// unknownSize is the size that a lookup gives if it doesn't know it. The kernel asks again for each stat, but some ways to read a
// file stop at this size.
const unknownSize = 1 << 50

// lookupFunc looks up one file or link.
type lookupFunc func(context.Context, *fuse.EntryOut) (*gofs.Inode, syscall.Errno)

// lookUpSoon calls lookup. If a cluster is slow, it returns a pendingNode with the given identity instead.
func (n *node) lookUpSoon(ctx context.Context, id gofs.StableAttr, out *fuse.EntryOut, lookup lookupFunc) (*gofs.Inode, syscall.Errno) {
	if !n.m.info.Slow() {
		return lookup(ctx, out)
	}
	soon, cancel := context.WithCancel(kernel.Of(ctx)) // a deadline would be logged as a timeout
	defer cancel()
	defer time.AfterFunc(timelimit.Of(lookupPatience), cancel).Stop()
	found, errno := lookup(soon, out)
	if errno != syscall.EINTR || ctx.Err() != nil {
		return found, errno
	}
	n.m.fileAttr(&out.Attr, unknownSize, n.m.started)
	if id.Mode == syscall.S_IFLNK {
		n.m.linkAttr(&out.Attr, "")
	}
	return n.NewInode(ctx, &pendingNode{node: node{m: n.m}, lookup: lookup}, n.m.nodes.unique(id)), 0
}

// pendingNode stands for a file or link whose lookup isn't finished. The next request finishes it, and the kernel holds
// no lock then. If the file doesn't exist, that request gets ENOENT.
type pendingNode struct {
	node
	lookup lookupFunc
	found  atomic.Pointer[gofs.Inode]
}

// forward calls f with the node that the lookup finds. If that lacks the method, it returns the given errno.
func forward[Method any](ctx context.Context, n *pendingNode, lacking syscall.Errno, f func(Method) syscall.Errno) syscall.Errno {
	if n.found.Load() == nil {
		found, errno := n.lookup(ctx, &fuse.EntryOut{})
		if errno != 0 {
			return errno
		}
		n.found.CompareAndSwap(nil, found)
	}
	if method, ok := n.found.Load().Operations().(Method); ok {
		return f(method)
	}
	return lacking
}

// Getattr returns the attributes.
func (n *pendingNode) Getattr(ctx context.Context, f gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	return forward(ctx, n, syscall.ENOTSUP, func(found gofs.NodeGetattrer) syscall.Errno { return found.Getattr(ctx, f, out) })
}

// Setattr changes the attributes.
func (n *pendingNode) Setattr(ctx context.Context, f gofs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	return forward(ctx, n, syscall.EPERM, func(found gofs.NodeSetattrer) syscall.Errno { return found.Setattr(ctx, f, in, out) })
}

// Open opens the file. The kernel must not cache it, because it doesn't know the size.
func (n *pendingNode) Open(ctx context.Context, flags uint32) (h gofs.FileHandle, fuseFlags uint32, errno syscall.Errno) {
	errno = forward(ctx, n, syscall.ENOTSUP, func(found gofs.NodeOpener) (errno syscall.Errno) {
		h, fuseFlags, errno = found.Open(ctx, flags)
		return errno
	})
	return h, fuseFlags | fuse.FOPEN_DIRECT_IO, errno
}

// Fsync syncs the open file.
func (n *pendingNode) Fsync(ctx context.Context, f gofs.FileHandle, flags uint32) syscall.Errno {
	return forward(ctx, n, syscall.ENOTSUP, func(found gofs.NodeFsyncer) syscall.Errno { return found.Fsync(ctx, f, flags) })
}

// Readlink returns the target.
func (n *pendingNode) Readlink(ctx context.Context) (target []byte, errno syscall.Errno) {
	errno = forward(ctx, n, syscall.EINVAL, func(found gofs.NodeReadlinker) (errno syscall.Errno) {
		target, errno = found.Readlink(ctx)
		return errno
	})
	return target, errno
}

// Getxattr returns an extended attribute.
func (n *pendingNode) Getxattr(ctx context.Context, name string, dest []byte) (size uint32, errno syscall.Errno) {
	errno = forward(ctx, n, syscall.ENODATA, func(found gofs.NodeGetxattrer) (errno syscall.Errno) {
		size, errno = found.Getxattr(ctx, name, dest)
		return errno
	})
	return size, errno
}

// Listxattr returns the names of the extended attributes.
func (n *pendingNode) Listxattr(ctx context.Context, dest []byte) (size uint32, errno syscall.Errno) {
	errno = forward(ctx, n, 0, func(found gofs.NodeListxattrer) (errno syscall.Errno) {
		size, errno = found.Listxattr(ctx, dest)
		return errno
	})
	return size, errno
}
