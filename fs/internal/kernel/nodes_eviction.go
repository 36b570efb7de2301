package kernel

import (
	"cmp"
	"slices"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// The kernel forgets a node only when the machine is short of memory, even if its record was deleted long ago. Each
// takes about 1 KiB in klogfs, and a log has ever new offsets. So klogfs evicts the nodes that weren't used for longest.

// keptNodes is how many nodes an eviction leaves. The next one begins when as many have been added.
const keptNodes = 1 << 14

// countNew counts a new node, and starts an eviction if one is due. The caller must hold mu.
func (k *Nodes) countNew() {
	k.added++
	if k.added >= k.keep {
		k.added = 0
		go k.evict(k.kernel)
	}
}

// evict asks the kernel to forget old nodes. It keeps those that a process still refers to. Linux before 6.18 can't be
// asked, so klogfs drops them by itself.
func (k *Nodes) evict(kernel Notifier) {
	old := k.leastRecentlyUsed()
	if len(old) == 0 || kernel.PruneNotify(old) == fuse.OK {
		return
	}
	for _, id := range old {
		if lookups := k.drop(id); lookups > 0 {
			k.forgetInTree(id, lookups)
		}
	}
}

// leastRecentlyUsed returns the nodes that aren't in use, except the newest that are kept.
func (k *Nodes) leastRecentlyUsed() []uint64 {
	type idle struct{ id, since uint64 }
	k.mu.Lock()
	keep := k.keep
	all := make([]idle, 0, len(k.nodes))
	for id, n := range k.nodes {
		if n.users == 0 {
			all = append(all, idle{id, n.lastUsed})
		}
	}
	k.mu.Unlock()
	slices.SortFunc(all, func(a, b idle) int { return cmp.Compare(a.since, b.since) })
	ids := make([]uint64, max(len(all)-keep, 0))
	for i := range ids {
		ids[i] = all[i].id
	}
	return ids
}

// drop removes a node that the kernel still knows, and returns its lookups. Its name gets a new node at the next use.
// A working directory or a bind mount has no name to look up, so drop leaves the nodes that may be one: there is only
// a fixed number of them for each partition and group.
func (k *Nodes) drop(id uint64) (lookups uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.nodes[id]
	if n == nil || n.users > 0 {
		return 0
	}
	if n.growing != nil && n.growing.file.watches > 0 { // it may have an inotify watch
		return 0
	}
	if !hasEndlessNames(n.dir) && !isDeleted(n.dir) && !isDeleted(n.inode) {
		return 0
	}
	k.remove(id)
	return n.lookups - n.ownLookups
}

// An EndlessDir is a directory that can have ever new files.
type EndlessDir interface{ HasEndlessNames() }

func hasEndlessNames(dir *gofs.Inode) bool {
	if dir == nil {
		return false
	}
	_, ok := dir.Operations().(EndlessDir)
	return ok
}
