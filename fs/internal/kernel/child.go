package kernel

import (
	"fmt"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/touch"
)

// The child's requests are answered here, with the attributes that programs get. So they wait for no cluster, and measure nothing.

// aliasesName is a directory in the root that only the child finds.
const aliasesName = ".aliases"

// These nodes exist only for the child. The requests of others get ESTALE.
const (
	aliasesID = 1<<63 + iota
	// standInID takes the place of a node that the child must not use, so that the directory still gets its event.
	standInID
)

// childsFile is the handle of the files that the child opens.
const childsFile = 1 << 63

// SetChild sets the child. It must be called before the first request.
func (f *FS) SetChild(child *touch.Child) { f.child = child }

func (f *FS) isChild(in *fuse.InHeader) bool { return f.child != nil && f.child.Has(in.Pid) }

// An alias is a name by which the child can look up a node once. For touch.Unlink, it leads to the node's directory.
type alias struct {
	node   *growingNode
	action touch.Action
}

// withAlias makes a call by an alias.
func (f *FS) withAlias(a alias, call func(touch.Call) error) error {
	name := fmt.Sprint(f.lastAlias.Add(1))
	f.aliases.Store(name, a)
	defer f.aliases.Delete(name)
	path := aliasesName + "/" + name
	if a.action == touch.Unlink {
		path += "/" + a.node.file.name
	}
	return call(touch.Call{Action: a.action, Path: touch.Path(path), Repeats: true})
}

func (f *FS) lookUpForChild(in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	if in.NodeId == fuse.FUSE_ROOT_ID && name == aliasesName {
		out.NodeId = aliasesID
		out.Attr = childsAttr(aliasesID, syscall.S_IFDIR|0o500)
		out.SetAttrTimeout(time.Hour)
		return fuse.OK
	}
	if in.NodeId != aliasesID {
		return f.Nodes.enterName(in.NodeId, name, out)
	}
	a, ok := f.aliases.LoadAndDelete(name)
	if !ok { // the name would keep its node in the kernel, which caches ENOENT, too
		return fuse.EINVAL
	}
	return f.Nodes.enterAlias(a.(alias), out)
}

// enterName answers a lookup with the directory or the growing node that has had a name last.
func (k *Nodes) enterName(parent uint64, name string, out *fuse.EntryOut) fuse.Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	at := k.placeIn(parent, name)
	if file := k.growing[at]; file != nil {
		return k.enterFile(alias{file.nodes[len(file.nodes)-1], touch.Touch}, out)
	}
	return k.enterDir(k.dirs[at], out)
}

func (k *Nodes) enterAlias(a alias, out *fuse.EntryOut) fuse.Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	if a.action == touch.Unlink {
		return k.enterDir(a.node.file.dir, out)
	}
	return k.enterFile(a, out)
}

// enterDir answers a lookup with a directory. The caller must hold mu.
func (k *Nodes) enterDir(id uint64, out *fuse.EntryOut) fuse.Status {
	n := k.nodes[id]
	if n == nil || n.asDir == nil {
		return fuse.ENOENT
	}
	n.countOwnLookup()
	*out = fuse.EntryOut{NodeId: id, Generation: n.asDir.generation, Attr: n.asDir.attr}
	return fuse.OK
}

// enterFile answers a lookup with a growing node, or with the stand-in. The caller must hold mu.
func (k *Nodes) enterFile(a alias, out *fuse.EntryOut) fuse.Status {
	n := a.node
	if a.action != touch.CheckSize {
		k.awaitSize(n)
	}
	if k.growingNode(n.id) != n || !k.isTouchable(n) {
		out.NodeId = standInID
		out.Attr = standInAttr()
		return fuse.OK
	}
	k.nodes[n.id].countOwnLookup()
	*out = fuse.EntryOut{NodeId: n.id, Generation: n.generation, Attr: n.attr}
	return fuse.OK
}

func (n *knownNode) countOwnLookup() {
	n.lookups++
	n.ownLookups++
}

// childsAttr returns the attributes of a node that belongs to the child.
func childsAttr(ino uint64, mode uint32) fuse.Attr {
	return fuse.Attr{Ino: ino, Mode: mode, Nlink: 1, Owner: *fuse.CurrentOwner()}
}

func standInAttr() fuse.Attr { return childsAttr(standInID, syscall.S_IFREG|0o400) }

// attrForChild answers a request for attributes. The kernel sends one to check a mode. With sets, the child has set the time.
func (k *Nodes) attrForChild(id uint64, sets bool, out *fuse.AttrOut) fuse.Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.awaitSize(k.growingNode(id))
	known, n := k.nodes[id], k.growingNode(id)
	switch {
	case id == standInID:
		out.Attr = standInAttr()
	case known != nil && known.asDir != nil:
		out.Attr = known.asDir.attr
	case n == nil || !k.isTouchable(n):
		return fuse.EAGAIN
	default:
		out.Attr = n.attr
		if sets {
			n.isDue, n.timeSet = false, n.file.called
		}
	}
	return fuse.OK
}
