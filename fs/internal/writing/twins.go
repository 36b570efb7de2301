package writing

import (
	"slices"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"

	"klogfs/fs/internal/caller"
)

// /proc tells which node a descriptor belongs to, but not which open file. So no process gets two open files on one node:
// its second open gets ESTALE, the kernel looks up the name again, and that lookup returns a node that nobody else gets.
// Unrelated processes share a node, whose name the kernel caches. All nodes of a file have the same inode number and
// the same locks. Threads of Python and Java open a file twice, and so does a shell with `exec 3>> write; echo >> write`.
//
// A path that leads to the node without a lookup, such as /dev/stdout, can't get another node. Its record may end only
// at Release.

// hasTwin reports whether the process that opens a file has another open file on its node.
func (h *handle) hasTwin() bool {
	others := h.others(h.isOnNodeOf)
	if len(others) == 0 || h.by.Opener == 0 {
		return false
	}
	if slices.ContainsFunc(others, h.isBusyTwin) {
		return true
	}
	hasOpened := slices.ContainsFunc(others, func(o *handle) bool { return o.by.Process == h.by.Process })
	opener := nodeOpener{h.node.ID, h.by.Process, h.by.Mode}
	const sameProcess = time.Second // IDs are used again
	if !hasOpened && h.all.inheritedNothing.Within(sameProcess, opener) {
		return false
	}
	open, _ := h.by.Search(h.by.Opener)               // without a view of the descriptors, another node wouldn't help
	if !open && hasOpened && !h.by.Opener.IsAlone() { // another thread may have moved the descriptor past the search
		open, _ = h.by.Search(h.by.Opener)
	}
	// During the search, another thread may have written to an idle file, and begun to close it.
	if open || slices.ContainsFunc(others, h.isBusyTwin) {
		return true
	}
	h.all.inheritedNothing.Add(opener)
	return false
}

// isBusyTwin reports whether the opener's process is using another open file. That has no descriptor while a thread opens or closes it.
func (h *handle) isBusyTwin(o *handle) bool {
	return !o.idle.Load() && (o.by.Process == h.by.Process || o.by.Workers.Has(h.by.Opener))
}

// nodeOpener is a process that opens a node with a mode.
type nodeOpener struct {
	node    gofs.StableAttr
	process caller.ID
	mode    uint32
}

func (h *handle) isOnNodeOf(o *handle) bool { return o.node.ID == h.node.ID }

// leaveNode makes later lookups of a file return another node. So a shell that keeps the file open doesn't
// get ESTALE for each echo.
func (all *Files) leaveNode(f *file) {
	next := all.mount.UniqueNode(f.id)
	all.mu.Lock()
	defer all.mu.Unlock()
	f.node = next
}

// SharedNode returns the identity of the node that the lookups of a file share.
func (all *Files) SharedNode(id gofs.StableAttr) gofs.StableAttr {
	all.mu.Lock()
	defer all.mu.Unlock()
	if f := all.files[id]; f != nil {
		return f.node
	}
	return id
}
