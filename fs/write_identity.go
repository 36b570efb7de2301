package fs

import (
	"time"

	"klogfs/fs/internal/caller"

	gofs "github.com/hanwen/go-fuse/v2/fs"
)

// /proc tells which node a descriptor belongs to, but not which open file. So no process gets two open files on one node:
// its second open gets ESTALE, the kernel looks up the name again, and that lookup returns a node that nobody else gets.
// Unrelated processes share a node, whose name the kernel caches. All nodes of a file have the same inode number and
// the same locks.
//
// A path that leads to the node without a lookup, such as /dev/stdout, can't get another node. Its record may end only
// at Release.

// hasTwin reports whether the process that opens a file has another open file on its node.
func (h *writeHandle) hasTwin() bool {
	others := h.n.m.writing.othersOnNode(h)
	if len(others) == 0 || h.by.Opener == 0 {
		return false
	}
	hasOpened := false
	for _, o := range others { // a file has no descriptor while another thread opens or closes it
		if !o.idle.Load() && (o.by.Process == h.by.Process || o.by.Workers.Has(h.by.Opener)) {
			return true
		}
		hasOpened = hasOpened || o.by.Process == h.by.Process
	}
	opener := nodeOpener{h.n.StableAttr(), h.by.Process, h.by.Mode}
	const sameProcess = time.Second // IDs are used again
	if !hasOpened && h.n.m.inheritedNothing.Within(sameProcess, opener) {
		return false
	}
	open, _ := h.by.Search(h.by.Opener) // without a view of the descriptors, another node wouldn't help
	if !open {
		h.n.m.inheritedNothing.Add(opener)
	}
	return open
}

// nodeOpener is a process that opens a node with a mode.
type nodeOpener struct {
	node    gofs.StableAttr
	process caller.ID
	mode    uint32
}

// othersOnNode returns the other handles of a handle's node.
func (w *writeHandles) othersOnNode(h *writeHandle) (others []*writeHandle) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for o := range h.file.open {
		if o != h && o.n == h.n {
			others = append(others, o)
		}
	}
	return others
}

// leaveNode makes later lookups return another node than that of a handle. So a shell that keeps the file open doesn't
// get ESTALE for each echo.
func (w *writeHandles) leaveNode(h *writeHandle) {
	next := h.n.m.nodes.unique(h.file.id)
	w.mu.Lock()
	defer w.mu.Unlock()
	h.file.node = next
}

// sharedNode returns the identity of the node that the lookups of a file share.
func (w *writeHandles) sharedNode(file gofs.StableAttr) gofs.StableAttr {
	w.mu.Lock()
	defer w.mu.Unlock()
	if f := w.files[file]; f != nil {
		return f.node
	}
	return file
}
