package kernel

import (
	"context"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/base/timelimit"
)

// The kernel caches the names of directories and of the files that produce, and the attributes of directories. It
// caches no missing names and no listings. A cached name does no harm once its node is deleted, because each request for
// the node gets ESTALE. Only stat(2) of a directory needs no request, so a deletion makes those attributes expire.

// NameTimeout is how long the kernel may cache a name.
const NameTimeout = time.Second

// A Deletable is a node with a cached name that can cease to exist.
type Deletable interface {
	// Deleted must return at once.
	Deleted() bool
}

// A Vanishing node is a Deletable that doesn't always answer ESTALE.
type Vanishing interface {
	DeletedErrno(ctx context.Context) syscall.Errno
}

// isDeleted reports whether a node has ceased to exist. It accepts nil.
func isDeleted(n *gofs.Inode) bool {
	if n == nil {
		return false
	}
	d, ok := n.Operations().(Deletable)
	return ok && d.Deleted()
}

// errnoOfDeleted returns the errno of all requests for a deleted node.
func errnoOfDeleted(ctx context.Context, n *gofs.Inode) syscall.Errno {
	if v, ok := n.Operations().(Vanishing); ok {
		return v.DeletedErrno(ctx)
	}
	return syscall.ESTALE
}

// cache notes that the kernel is about to cache the attributes of a directory.
func (k *Nodes) cache(id uint64, u use, out *fuse.AttrOut) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if u.expiries == k.expiries {
		k.cached[id] = true
	} else { // the answer may be outdated already
		out.SetTimeout(0)
	}
}

// Expire makes the kernel ask for the attributes of all directories again. It may be called during a request.
func (k *Nodes) Expire() {
	k.expiring.Lock()
	defer k.expiring.Unlock()
	k.mu.Lock()
	cached, kernel := k.cached, k.kernel
	k.cached = map[uint64]bool{}
	k.expiries++
	k.mu.Unlock()

	const onlyAttributes = -1
	deadline := time.Now().Add(timelimit.Of(NameTimeout))
	for id := range cached {
		// If only klogfs knows the node, the kernel is about to get the answer to its lookup, or has just forgotten it.
		for kernel.InodeNotify(id, onlyAttributes, 0) == fuse.ENOENT && k.knows(id) && time.Now().Before(deadline) {
			time.Sleep(100 * time.Microsecond)
		}
	}
}

func (k *Nodes) knows(id uint64) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.nodes[id] != nil
}
