package spool

import (
	"slices"
	"strings"
	"time"

	"klogfs/internal/bucket/format"
	"klogfs/logstore/disk"
)

// node is a file or a directory. Spool.mu guards it.
type node struct {
	inode    uint64
	modified time.Time
	// links has a directory's name, or those of a file. It is empty after the node was removed.
	links []link
	// children is nil for a file.
	children map[string]*node

	// The content is that of pieces, parts and tail, in this order. Snapshots share the memory of pieces and tail, so
	// their elements never change.
	pieces []format.Piece
	parts  []part
	tail   []byte
	size   int64
	// inline is the size up to which the file is only a tail.
	inline int
	// handles counts the open files.
	handles int
}

type link struct {
	dir  *node
	name string
}

// part is the first bytes of a run that isn't uploaded yet.
type part struct {
	run  *run
	size int64
}

func (n *node) isDir() bool { return n.children != nil }

// find returns the node at a relative path, or nil.
func (n *node) find(path string) *node {
	for name := range strings.SplitSeq(path, "/") {
		if name != "" && n != nil {
			n = n.children[name]
		}
	}
	return n
}

func (n *node) add(name string, child *node) {
	n.children[name] = child
	child.links = append(child.links, link{n, name})
}

func (n *node) remove(name string) {
	child := n.children[name]
	delete(n.children, name)
	child.links = slices.DeleteFunc(child.links, func(l link) bool { return l == link{n, name} })
}

// path returns one path of the node from the root, or "" if it has none.
func (n *node) path() string {
	if len(n.links) == 0 {
		return ""
	}
	return n.links[0].dir.path() + "/" + n.links[0].name
}

// walk visits all nodes below a directory, with their paths after a prefix.
func (n *node) walk(prefix string, visit func(path string, n *node)) {
	for name, child := range n.children {
		visit(prefix+name, child)
		if child.isDir() {
			child.walk(prefix+name+"/", visit)
		}
	}
}

func (n *node) info(name string) disk.Info {
	kind := disk.KindFile
	if n.isDir() {
		kind = disk.KindDir
	}
	return disk.Info{Name: name, Size: n.size, ModTime: n.modified, Kind: kind, Inode: n.inode}
}

// tailStart returns the position of the tail.
func (n *node) tailStart() int64 { return n.size - int64(len(n.tail)) }

// shorten removes the content from a position on.
func (n *node) shorten(size int64) {
	start := n.tailStart()
	n.size = size
	if size > start {
		n.tail = slices.Clip(n.tail[:size-start])
		return
	}
	n.tail = nil
	for len(n.parts) > 0 && start > size {
		last := &n.parts[len(n.parts)-1]
		cut := min(last.size, start-size)
		last.size -= cut
		start -= cut
		last.run.shorten(last.size)
		if last.size == 0 {
			n.parts = n.parts[:len(n.parts)-1]
		}
	}
	if start > size {
		n.pieces = format.FirstBytes(n.pieces, size)
	}
}

// Small files are kept in the listings, where reading them needs no request.
const (
	inlineFile = 4 << 10
	// inlineTail is for files that grow, whose tail is uploaded with each commit.
	inlineTail = 256
	inlineRoot = 1 << 30
)

// inlineLimit returns node.inline for a new file. Records are never inline, because only those in pieces get erased.
func (s *Spool) inlineLimit(dir *node, name string) int {
	switch {
	case dir == s.root:
		return inlineRoot
	case strings.Contains(name, ".log"):
		return 0
	}
	return inlineFile
}

// touch notes that the next snapshot must look at a node. The caller must hold mu.
func (s *Spool) touch(n *node) {
	for _, l := range n.links {
		s.touchName(l.dir, l.name)
	}
}

func (s *Spool) touchName(dir *node, name string) {
	if dir == s.root {
		s.changed[name] = true
	} else {
		s.touch(dir)
	}
}
