package kernel

import (
	"slices"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// A file that grows can have several nodes at a time. An inotify watch is on the node that the lookup of its path has got, which
// may never be opened. So Nodes keeps all nodes of such a file, each with the attributes that the kernel has for it.

// Growth is what a node says about the size in its attributes.
type Growth int

const (
	// NoGrowth is for a node that gets no events.
	NoGrowth Growth = iota
	// ExactSize is the length of the file.
	ExactSize
	// InexactSize is an estimate, or stands for an unknown size.
	InexactSize
)

// place is a name in a directory.
type place struct {
	dir  uint64
	name string
}

// growingFile is a file that grows. Nodes.mu guards it.
type growingFile struct {
	place
	// nodes are in the order of their last lookups.
	nodes []*growingNode
	// watches counts the calls of FS.Watch that haven't ended.
	watches int
	// isDue is set while the directory lacks an event.
	isDue bool
	// call is closed when the child's last call for an event has ended.
	call chan struct{}
}

// growingNode is a node of a growingFile. Nodes.mu guards it.
type growingNode struct {
	file           *growingFile
	id, generation uint64
	created        time.Time
	// isDue is set while the node lacks an event.
	isDue bool

	// attr is what a program was told last, at the time told.
	attr   fuse.Attr
	growth Growth
	told   time.Time

	// touchedSize is the size that the child has got last, and touched when it has got one for an event.
	touchedSize uint64
	touched     time.Time
	// touching is the call of the file in which the child has last set attributes, or nil.
	touching chan struct{}
}

// addGrowing notes that a lookup has found a node of a growing file. It must follow add.
func (k *Nodes) addGrowing(at place, out *fuse.EntryOut) {
	k.mu.Lock()
	defer k.mu.Unlock()
	known := k.nodes[out.NodeId]
	if known == nil { // it was dropped already
		return
	}
	if known.growing == nil {
		if k.growing[at] == nil {
			k.growing[at] = &growingFile{place: at}
		}
		known.growing = &growingNode{file: k.growing[at], id: out.NodeId, generation: out.Generation, created: time.Now(), attr: out.Attr}
	}
	n := known.growing
	n.leaveFile()
	n.file.nodes = append(n.file.nodes, n)
}

func (n *growingNode) leaveFile() {
	n.file.nodes = slices.DeleteFunc(n.file.nodes, func(other *growingNode) bool { return other == n })
}

// removeGrowing forgets a node, and its file with the last one. The caller must hold mu.
func (k *Nodes) removeGrowing(n *growingNode) {
	n.leaveFile()
	if len(n.file.nodes) == 0 {
		delete(k.growing, n.file.place)
	}
}

// growingNode returns nil for a node that is unknown, or doesn't grow. The caller must hold mu.
func (k *Nodes) growingNode(id uint64) *growingNode {
	if known := k.nodes[id]; known != nil {
		return known.growing
	}
	return nil
}

// tell notes the attributes in the answer to a request.
func (n *growingNode) tell(r *Request, attr *fuse.Attr) {
	if n.told.After(r.begun) && n.attr.Size > attr.Size { // another request has overtaken this one
		return
	}
	n.attr, n.growth, n.told = *attr, r.Growth, time.Now()
}

// isTouchable reports whether the child may use a node now. The caller must hold mu.
//
// If the size is inexact, the kernel takes a short read of pages for the end of the file, unless it has got attributes meanwhile.
// So the child must avoid such a node while it is open, or about to be. No watch is on it then, because no other lookup finds it.
func (k *Nodes) isTouchable(n *growingNode) bool {
	const lookupToOpen = 100 * time.Millisecond
	return n.growth == ExactSize || k.nodes[n.id].users == 0 && time.Since(n.created) > lookupToOpen
}
