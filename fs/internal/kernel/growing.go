package kernel

import (
	"slices"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// A file that grows can have several nodes at a time. An inotify watch is on the node that the lookup of its path has got, which
// may never be opened. So Nodes keeps all nodes of such a file, and the directories that lead to it. Nodes.mu guards all that.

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

// place is a name in a directory. It doesn't use the directory's ID, which changes if the kernel forgets the directory.
type place struct {
	ino, generation uint64
	name            string
}

// knownDir is a directory with the answer to its last lookup.
type knownDir struct {
	place
	generation uint64
	attr       fuse.Attr
}

// growingFile is a file that grows.
type growingFile struct {
	place
	// dir is the ID of its directory at the last lookup.
	dir uint64
	// nodes are in the order of their last lookups.
	nodes []*growingNode
	// watches counts the calls of FS.Watch that haven't ended.
	watches int
	// growths counts the calls of GrowingFile.Grown.
	growths int64
	// isDue is set while the directory lacks an event.
	isDue bool
	// called is closed when the child's last call for an event has ended. It may be nil.
	called <-chan struct{}
}

// growingNode is a node of a growingFile.
type growingNode struct {
	file           *growingFile
	id, generation uint64
	created        time.Time
	// isDue is set while the node lacks an event.
	isDue bool
	sizeInKernel
}

// placeIn returns the place of a name in a directory. The caller must hold mu.
func (k *Nodes) placeIn(dir uint64, name string) place {
	if n := k.nodes[dir]; n != nil && n.asDir != nil {
		return place{n.ino, n.asDir.generation, name}
	}
	return place{ino: dir, name: name} // the root
}

// addDir notes that a lookup has found a directory. It must follow add.
func (k *Nodes) addDir(parent uint64, name string, out *fuse.EntryOut) {
	k.mu.Lock()
	defer k.mu.Unlock()
	known := k.nodes[out.NodeId]
	if known == nil { // it was dropped already
		return
	}
	k.removeDir(out.NodeId)
	known.asDir = &knownDir{k.placeIn(parent, name), out.Generation, out.Attr}
	k.dirs[known.asDir.place] = out.NodeId
}

// removeDir forgets the place of a node, if it is a directory. The caller must hold mu.
func (k *Nodes) removeDir(id uint64) {
	if dir := k.nodes[id].asDir; dir != nil && k.dirs[dir.place] == id {
		delete(k.dirs, dir.place)
	}
}

// addGrowing is like addDir, for a node of a growing file.
func (k *Nodes) addGrowing(parent uint64, name string, out *fuse.EntryOut) {
	k.mu.Lock()
	defer k.mu.Unlock()
	known := k.nodes[out.NodeId]
	if known == nil {
		return
	}
	if known.growing == nil {
		at := k.placeIn(parent, name)
		if k.growing[at] == nil {
			k.growing[at] = &growingFile{place: at}
		}
		known.growing = &growingNode{file: k.growing[at], id: out.NodeId, generation: out.Generation, created: time.Now()}
		known.growing.attr = out.Attr
	}
	n := known.growing
	n.leaveFile()
	n.file.nodes = append(n.file.nodes, n)
	n.file.dir = parent
}

func (n *growingNode) leaveFile() {
	n.file.nodes = slices.DeleteFunc(n.file.nodes, func(other *growingNode) bool { return other == n })
}

// removeGrowing forgets a node if it grows, and its file with the last one. The caller must hold mu.
func (k *Nodes) removeGrowing(id uint64) {
	n := k.growingNode(id)
	if n == nil {
		return
	}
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

// isTouchable reports whether the child may use a node now. The caller must hold mu.
//
// If the size is inexact, the kernel's fuse_short_read takes a short read of pages for the end of the file. But it doesn't if an answer
// with attributes has raised attr_version meanwhile. So the child must avoid such a node while it is open, or about to be. Watches are
// on other nodes: a lookup gets a new one.
func (k *Nodes) isTouchable(n *growingNode) bool {
	const lookupToOpen = 100 * time.Millisecond
	return n.growth == ExactSize || k.nodes[n.id].users == 0 && time.Since(n.created) > lookupToOpen
}
