package fs

import (
	"sync"
	"syscall"

	"klogfs/fs/internal/caller"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// knownNodes keeps track of the nodes that the kernel knows, and so can correct the kernel's cache in two ways.
// known_expiry.go hides names that no longer exist, and known_eviction.go limits the number of nodes.
//
// Neither sends NotifyEntry, which waits for the lock of a directory. If klogfs were killed while a process holds that
// lock and waits for an answer, both would hang forever.
type knownNodes struct {
	fuse.RawFileSystem
	kernel notifier
	// expiring is held until the kernel has expired all attributes.
	expiring sync.Mutex
	// retries has the threads that have got ESTALE since their last open. The kernel repeats a call only once.
	retries caller.Events[caller.ID]

	mu    sync.Mutex
	nodes map[uint64]*knownNode // by the ID in requests
	// cached has the directories whose attributes the kernel may have cached.
	cached map[uint64]bool
	// expiries counts the calls of expire.
	expiries uint64
	// clock counts the uses of nodes.
	clock uint64
	// keep is how many nodes an eviction leaves. added counts the new ones since the last eviction.
	keep, added int
}

// notifier sends notifications to the kernel. None of them waits for a request.
type notifier interface {
	InodeNotify(node uint64, off, length int64) fuse.Status
	PruneNotify(nodes []uint64) fuse.Status
}

// knownNode is a node that the kernel has looked up, and not yet forgotten.
type knownNode struct {
	// dir is the directory in which the node was found. It is nil for the root.
	dir *gofs.Inode
	// inode is only set for the root, and if the kernel caches the node's name.
	inode   *gofs.Inode
	ino     uint64
	lookups uint64
	// users counts the open files and the requests in progress.
	users    int
	lastUsed uint64 // by knownNodes.clock
}

func newKnownNodes(next fuse.RawFileSystem, root *gofs.Inode) *knownNodes {
	return &knownNodes{
		RawFileSystem: next,

		nodes:  map[uint64]*knownNode{fuse.FUSE_ROOT_ID: {inode: root, lookups: 1, users: 1}},
		cached: map[uint64]bool{},
		keep:   keptNodes,
	}
}

// Init is called before the first request.
func (k *knownNodes) Init(server *fuse.Server) {
	k.kernel = server
	k.RawFileSystem.Init(server)
}

// use is what a request knows about its node when it begins.
type use struct {
	inode    *gofs.Inode
	expiries uint64
}

// acquire keeps a node from being dropped until release. It returns false if the node was dropped.
func (k *knownNodes) acquire(id uint64) (use, bool) {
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

func (k *knownNodes) release(id uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.nodes[id].users--
}

// inodeNumber returns the inode number of a node that is open.
func (k *knownNodes) inodeNumber(id uint64) uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.nodes[id].ino
}

// with runs a request for a node. If the node was dropped or deleted, it returns ESTALE instead. The kernel then looks up
// the whole path again.
func (k *knownNodes) with(cancel <-chan struct{}, in *fuse.InHeader, request func(use) fuse.Status) (status fuse.Status) {
	defer func() {
		if status == fuse.Status(syscall.ESTALE) {
			k.retries.Add(caller.ID(in.Pid))
		}
	}()
	u, ok := k.acquire(in.NodeId)
	if !ok {
		return fuse.Status(syscall.ESTALE)
	}
	defer k.release(in.NodeId)
	if isDeleted(u.inode) {
		return fuse.Status(errnoOfDeleted(&fuse.Context{Caller: in.Caller, Cancel: cancel}, u.inode))
	}
	return request(u)
}

// find is like with, for a request that finds or creates an entry of a directory.
func (k *knownNodes) find(cancel <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut, request func() fuse.Status) fuse.Status {
	return k.with(cancel, in, func(dir use) fuse.Status {
		status := request()
		if status == fuse.OK {
			k.add(dir, name, out, 0)
		}
		return status
	})
}

// open is like with, for a request that opens the node.
func (k *knownNodes) open(cancel <-chan struct{}, in *fuse.InHeader, request func() fuse.Status) fuse.Status {
	return k.with(cancel, in, func(use) fuse.Status {
		status := request()
		k.retries.Remove(caller.ID(in.Pid))
		if status == fuse.OK {
			k.acquire(in.NodeId)
		}
		return status
	})
}

// add counts a lookup that is about to be answered, and the files that its request has opened.
func (k *knownNodes) add(dir use, name string, out *fuse.EntryOut, opened int) {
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

// Forget passes on the lookups that the kernel forgets, except those of a node that was dropped.
func (k *knownNodes) Forget(id, lookups uint64) {
	if lookups = k.subtract(id, lookups); lookups > 0 {
		k.RawFileSystem.Forget(id, lookups)
	}
}

// subtract subtracts lookups from a node, and returns how many of them it had. If a node is dropped during a lookup that
// finds it, the kernel has counted more.
func (k *knownNodes) subtract(id, lookups uint64) uint64 {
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
	n.lookups -= lookups
	if n.lookups == 0 {
		delete(k.nodes, id)
		delete(k.cached, id)
	}
	return lookups
}
