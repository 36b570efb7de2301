package fs

import (
	"context"
	"errors"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/base/timelimit"
	"klogfs/logstore"
)

// The kernel caches the names of directories and of the files that produce, and the attributes of directories. It
// caches no missing names and no listings. A cached name does no harm once its node is deleted, because each request for
// the node gets ESTALE. Only stat(2) of a directory needs no request, so a deletion makes those attributes expire.

// deletable is a node with a cached name that can cease to exist.
type deletable interface {
	// deleted must return at once.
	deleted() bool
}

func (n *offsetsNode) deleted() bool { return n.p.Deleted() }
func (n *timesNode) deleted() bool   { return n.p.Deleted() }
func (n *schemasNode) deleted() bool { return n.p.Deleted() }
func (n *writeNode) deleted() bool   { return n.to.Deleted() }

// isDeleted reports whether a node has ceased to exist. It accepts nil.
func isDeleted(n *gofs.Inode) bool {
	if n == nil {
		return false
	}
	d, ok := n.Operations().(deletable)
	return ok && d.deleted()
}

// errnoOfDeleted returns the errno of all requests for a deleted node.
func errnoOfDeleted(ctx context.Context, n *gofs.Inode) syscall.Errno {
	if raw, ok := n.Operations().(*rawPartitionNode); ok {
		return raw.deletedErrno(ctx)
	}
	return syscall.ESTALE
}

// Getattr returns the attributes, or the errno of Opendir.
func (n *committedNode) Getattr(ctx context.Context, f gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	if errno := n.Opendir(ctx); errno != 0 {
		return errno
	}
	return n.dirNode.Getattr(ctx, f, out)
}

// Opendir fails if the partition and the group's offset for it were deleted. The node isn't deletable, because it
// belongs to a name: it also stands for a later partition, and only the store knows whether there is one.
func (n *committedNode) Opendir(ctx context.Context) syscall.Errno {
	if _, err := n.m.store.Partition(ctx, n.tp); !errors.Is(err, logstore.ErrUnknownTopic) {
		return 0
	}
	_, err := n.committed(ctx)
	return staleIf(hasNoCommits(err))
}

// GetAttr notes that the kernel caches the attributes of a directory.
func (k *knownNodes) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	return k.with(cancel, &in.InHeader, func(u use) fuse.Status {
		status := k.RawFileSystem.GetAttr(cancel, in, out)
		if status != fuse.OK || !out.IsDir() {
			return status
		}
		k.mu.Lock()
		defer k.mu.Unlock()
		if u.expiries == k.expiries {
			k.cached[in.NodeId] = true
		} else { // the answer may be outdated already
			out.SetTimeout(0)
		}
		return status
	})
}

// expire makes the kernel ask for the attributes of all directories again. It may be called during a request.
func (k *knownNodes) expire() {
	k.expiring.Lock()
	defer k.expiring.Unlock()
	k.mu.Lock()
	cached := k.cached
	k.cached = map[uint64]bool{}
	k.expiries++
	k.mu.Unlock()

	const onlyAttributes = -1
	deadline := time.Now().Add(timelimit.Of(nameTimeout))
	for id := range cached {
		// If only klogfs knows the node, the kernel is about to get the answer to its lookup, or has just forgotten it.
		for k.kernel.InodeNotify(id, onlyAttributes, 0) == fuse.ENOENT && k.knows(id) && time.Now().Before(deadline) {
			time.Sleep(100 * time.Microsecond)
		}
	}
}

func (k *knownNodes) knows(id uint64) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.nodes[id] != nil
}
