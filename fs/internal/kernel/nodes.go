package kernel

import (
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// Nodes keeps track of the nodes that the kernel knows, and so can correct the kernel's cache in two ways.
// nodes_expiry.go hides names that no longer exist, and nodes_eviction.go limits the number of nodes.
//
// Neither sends NotifyEntry, which waits for the lock of a directory. If klogfs were killed while a process holds that
// lock and waits for an answer, both would hang forever.
type Nodes struct {
	// forgetInTree passes forgotten lookups on to go-fuse.
	forgetInTree func(id, lookups uint64)
	// expiring is held until the kernel has expired all attributes.
	expiring sync.Mutex

	mu     sync.Mutex
	kernel Notifier
	nodes  map[uint64]*knownNode // by the ID in requests
	// growing has the files that grow, and dirs the IDs of directories. Both are empty without a child.
	growing map[place]*growingFile
	dirs    map[place]uint64
	// resized tells that a growing node has its new size in the kernel.
	resized sync.Cond
	// cached has the directories whose attributes the kernel may have cached.
	cached map[uint64]bool
	// expiries counts the calls of Expire.
	expiries uint64
	// clock counts the uses of nodes.
	clock uint64
	// keep is how many nodes an eviction leaves. added counts the new ones since the last eviction.
	keep, added int
}

// A Notifier sends notifications to the kernel. None of them waits for a request.
type Notifier interface {
	InodeNotify(node uint64, off, length int64) fuse.Status
	PruneNotify(nodes []uint64) fuse.Status
}

// knownNode is a node that the kernel has looked up, and not yet forgotten.
type knownNode struct {
	// dir is the directory in which the node was found. It is nil for the root.
	dir *gofs.Inode
	// inode is only set for the root, and if the kernel caches the node's name.
	inode *gofs.Inode
	ino   uint64
	// ownLookups are those of the lookups that go-fuse hasn't seen.
	lookups, ownLookups uint64
	// users counts the open files and the requests in progress.
	users    int
	lastUsed uint64 // by Nodes.clock
	isStream bool
	// growing and asDir are nil for most nodes.
	growing *growingNode
	asDir   *knownDir
}

func newNodes(root *gofs.Inode, forgetInTree func(id, lookups uint64)) *Nodes {
	k := &Nodes{
		forgetInTree: forgetInTree,
		nodes:        map[uint64]*knownNode{fuse.FUSE_ROOT_ID: {inode: root, lookups: 1, users: 1}},
		growing:      map[place]*growingFile{},
		dirs:         map[place]uint64{},
		cached:       map[uint64]bool{},
	}
	k.resized.L = &k.mu
	return k
}

// Connect sets the kernel, and how many nodes an eviction leaves in it.
func (k *Nodes) Connect(kernel Notifier, keep int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.kernel = kernel
	k.keep = keep
}

// Len returns the number of nodes.
func (k *Nodes) Len() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.nodes)
}

// use is what a request knows about its node when it begins.
type use struct {
	inode    *gofs.Inode
	expiries uint64
}

// acquire keeps a node from being dropped until release. It returns false if the node was dropped.
func (k *Nodes) acquire(id uint64) (use, bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.nodes[id]
	if n == nil {
		return use{}, false
	}
	k.clock++
	n.lastUsed = k.clock
	n.users++
	return use{n.inode, k.expiries}, true
}

func (k *Nodes) release(id uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.nodes[id].users--
}

// inodeNumber returns the inode number of a node that is open.
func (k *Nodes) inodeNumber(id uint64) uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.nodes[id].ino
}

// open keeps a node until release, because a request has opened it.
func (k *Nodes) open(id uint64, out *fuse.OpenOut) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.nodes[id].users++
	k.nodes[id].isStream = out.OpenFlags&fuse.FOPEN_STREAM != 0
}

// isStream reports whether a node that is open can't seek.
func (k *Nodes) isStream(id uint64) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.nodes[id].isStream
}

// with keeps a node during a call. If the node was dropped or deleted, it fails instead.
func (k *Nodes) with(r *Request, id uint64, call func(use) fuse.Status) fuse.Status {
	u, ok := k.acquire(id)
	if !ok {
		return fuse.Status(syscall.ESTALE)
	}
	defer k.release(id)
	if isDeleted(u.inode) {
		return fuse.Status(errnoOfDeleted(r, u.inode))
	}
	return call(u)
}

// add counts a lookup that is about to be answered, and the files that its request has opened.
func (k *Nodes) add(dir use, name string, out *fuse.EntryOut, opened int) {
	var found *gofs.Inode
	if out.EntryTimeout() > 0 {
		found = childFor(dir.inode, name, out)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.nodes[out.NodeId]
	if n == nil {
		n = &knownNode{dir: dir.inode, ino: out.Ino}
		k.nodes[out.NodeId] = n
		k.countNew()
	}
	k.clock++
	n.lastUsed = k.clock
	n.lookups++
	n.users += opened
	if out.EntryTimeout() == 0 {
		return
	}
	if found != nil {
		n.inode = found
	}
	if found == nil || dir.expiries != k.expiries { // the answer may be outdated already
		out.SetEntryTimeout(0)
		out.SetAttrTimeout(0)
	} else if found.IsDir() {
		k.cached[out.NodeId] = true
	}
}

// childFor returns the node that a lookup has found, or nil if another request has replaced or removed it since.
func childFor(dir *gofs.Inode, name string, out *fuse.EntryOut) *gofs.Inode {
	if dir == nil {
		return nil
	}
	child := dir.GetChild(name)
	if child == nil || child.StableAttr().Ino != out.Ino || child.StableAttr().Gen != out.Generation {
		return nil
	}
	return child
}

// forget passes on lookups, except those of a node that was dropped.
func (k *Nodes) forget(id, lookups uint64) {
	if known := k.subtract(id, lookups); known > 0 {
		k.forgetInTree(id, known)
	}
}

// subtract subtracts lookups from a node, and returns how many of them go-fuse has counted. If a node is dropped during a lookup that
// finds it, the kernel has counted more.
func (k *Nodes) subtract(id, lookups uint64) uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.nodes[id]
	if n == nil {
		return 0
	}
	lookups = min(lookups, n.lookups)
	if lookups == n.lookups && n.users > 0 {
		lookups--
	}
	own := min(lookups, n.ownLookups)
	n.lookups -= lookups
	n.ownLookups -= own
	if n.lookups == 0 {
		k.remove(id)
	}
	return lookups - own
}

// remove removes a node. The caller must hold mu.
func (k *Nodes) remove(id uint64) {
	k.removeGrowing(id)
	k.removeDir(id)
	delete(k.nodes, id)
	delete(k.cached, id)
}
