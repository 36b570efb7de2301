package kernel

import (
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/base/touch"
)

// The child's requests for growing files never reach the tree. They get the attributes that the kernel has already, so they
// measure and change nothing.

// aliasesName is a directory in the root that only the child finds.
const aliasesName = ".aliases"

// These nodes exist only for the child. The requests of others get ESTALE.
const (
	aliasesID = 1<<63 + iota
	// standInID takes the place of a node that the child must not use, so that the directory still gets its event.
	standInID
)

// SetChild sets the child that makes events. It must be called before the first request.
func (f *FS) SetChild(child *touch.Child) { f.child = child }

func (f *FS) isChild(in *fuse.InHeader) bool { return f.child != nil && f.child.Has(in.Pid) }

// lookUpForChild answers a lookup of the child. It returns false for one that is left to the tree.
func (f *FS) lookUpForChild(in *fuse.InHeader, name string, out *fuse.EntryOut) (fuse.Status, bool) {
	switch {
	case in.NodeId == fuse.FUSE_ROOT_ID && name == aliasesName:
		out.NodeId = aliasesID
		out.Attr = childsAttr(aliasesID, syscall.S_IFDIR|0o500)
		out.SetAttrTimeout(time.Hour)
		return fuse.OK, true
	case in.NodeId == aliasesID:
		a, ok := f.aliases.LoadAndDelete(name)
		if !ok { // the name would keep its node in the kernel, which caches ENOENT, too
			return fuse.EINVAL, true
		}
		return f.Nodes.enterAlias(a.(alias), out), true
	}
	return fuse.OK, f.Nodes.enterNewest(place{in.NodeId, name}, out)
}

// enterAlias answers the lookup of an alias.
func (k *Nodes) enterAlias(a alias, out *fuse.EntryOut) fuse.Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	if a.action != touch.Unlink {
		k.enter(a, out)
		return fuse.OK
	}
	id := a.node.file.dir
	dir := k.nodes[id]
	if dir == nil || dir.inode == nil {
		return fuse.EINVAL
	}
	dir.countOwnLookup()
	out.NodeId, out.Generation = id, dir.inode.StableAttr().Gen
	out.Attr = childsAttr(dir.ino, syscall.S_IFDIR|0o700)
	out.SetAttrTimeout(NameTimeout) // the kernel may check the mode, and the deleted node wouldn't answer
	return fuse.OK
}

func (n *knownNode) countOwnLookup() {
	n.lookups++
	n.ownLookups++
}

// enterNewest answers a lookup with the node that has the name now. It returns false if no file grows there.
func (k *Nodes) enterNewest(at place, out *fuse.EntryOut) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	file := k.growing[at]
	if file == nil {
		return false
	}
	k.enter(alias{file.nodes[len(file.nodes)-1], touch.Touch}, out)
	return true
}

// enter counts a lookup of a node, or answers with the stand-in. The caller must hold mu.
func (k *Nodes) enter(a alias, out *fuse.EntryOut) {
	n := a.node
	if k.growingNode(n.id) != n || !k.isTouchable(n) {
		out.NodeId = standInID
		out.Attr = childsAttr(standInID, syscall.S_IFREG)
		return
	}
	k.nodes[n.id].countOwnLookup()
	n.touchedSize = n.attr.Size
	if a.action == touch.Touch {
		n.touched = time.Now()
	}
	out.NodeId, out.Generation, out.Attr = n.id, n.generation, n.attr
}

// childsAttr returns the attributes of a node that belongs to the child.
func childsAttr(ino uint64, mode uint32) fuse.Attr {
	return fuse.Attr{Ino: ino, Mode: mode, Nlink: 1, Owner: *fuse.CurrentOwner()}
}

// setAttrForChild accepts the child's call, and changes nothing.
func (k *Nodes) setAttrForChild(in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.growingNode(in.NodeId)
	if n == nil && in.NodeId == standInID {
		out.Attr = childsAttr(standInID, syscall.S_IFREG)
		return fuse.OK
	}
	if n == nil || !k.isTouchable(n) {
		return fuse.EAGAIN
	}
	n.isDue = false
	n.touchedSize, n.touched, n.touching = n.attr.Size, time.Now(), n.file.call
	out.Attr = n.attr
	return fuse.OK
}
