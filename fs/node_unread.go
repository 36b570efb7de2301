package fs

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"sync"
	"sync/atomic"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/view"
)

// unreadFile describes the two views of the records that a group hasn't read, in one format.
type unreadFile struct {
	// committing is the name of the view that commits what was read, and plain that of the view that never does.
	committing, plain string
	format            logstore.Format
	kind              kind
}

var unreadFiles = []unreadFile{
	{nameValues, "unread", logstore.FormatValues, kindUnreadValues},
	{nameJSONL, "unread.jsonl", logstore.FormatJSONL, kindUnreadJSONL},
	{nameDecoded, "unread.decoded.jsonl", logstore.FormatDecoded, kindUnreadDecoded},
}

// enterUnread looks up a view of the records that the group hasn't read.
func (n *committedNode) enterUnread(ctx context.Context, name string, file unreadFile, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	p, err := n.m.store.Partition(ctx, n.tp)
	if err != nil {
		return nil, n.m.errno("look up", n.Path(nil), err)
	}
	at, err := n.m.store.GroupPosition(ctx, n.group, n.tp)
	if err != nil {
		return nil, n.m.errno("look up", n.Path(nil), err)
	}
	unread := view.StableFrom(at.Next)
	group, _ := tree.Escape(n.group) // it was looked up by this name
	path := tree.GroupsDir + "/" + group + "/" + p.Name() + "/" + name
	if name == file.plain {
		return n.enterView(ctx, n.m.newView(p, file.kind, path, file.format, unread), out)
	}
	v := &unreadNode{
		viewNode: viewNode{node: node{m: n.m}, p: p, name: path, number: n.m.viewNumber(p, file.kind, path), format: file.format, only: unread},
		group:    n.group, plain: file.plain,
	}
	return n.enterView(ctx, v, out)
}

// unreadNode shows the records that a group hadn't read at the lookup, and later ones. It commits those that were read.
type unreadNode struct {
	viewNode
	group string
	plain string // the name of the view that never commits
}

// Open opens the view.
func (n *unreadNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	if !n.m.mayWrite(ctx) {
		return n.viewNode.Open(ctx, flags)
	}
	r, err := n.m.store.OpenGroup(ctx, n.group, n.p.TopicPartition(), n.format)
	if err != nil {
		return nil, 0, n.m.errno("open view", n.p.Name(), err)
	}
	if r.Position().Next != n.only.From {
		// Another consumer has committed since the lookup. The file behaves as if it had been opened before that: it has
		// the records of the lookup, and commits nothing.
		r.Close()
		return n.viewNode.Open(ctx, flags)
	}
	opener := kernel.Thread(ctx)
	h := &unreadHandle{viewHandle: n.opened(ctx, r), file: n, group: r, by: caller.Open(*n.inProc(), opener, caller.GuessUser), duckDB: opener.DuckDB()}
	h.commits = true
	h.isRclone = opener.Program().Name == "rclone"
	return h, fuse.FOPEN_DIRECT_IO, 0
}

// advice ends a message for a program that can't commit by reading.
func (n *unreadNode) advice() string {
	return fmt.Sprintf("%s/%s, and then write to %[1]s/%[3]s", path.Dir(n.name), n.plain, nameOffset)
}

// unreadHandle is an unreadNode that is open.
type unreadHandle struct {
	*viewHandle
	file    *unreadNode
	group   GroupReader
	by      *caller.File
	release kernel.Release
	wasRead atomic.Bool

	mu sync.Mutex
	// duckDB tells whether DuckDB reads the file. The first read turns HasDuckDB into one of the other values.
	duckDB caller.DuckDB
	// isRclone is set for rclone. It reads a file again for its checksum, and would discard a good copy.
	isRclone bool
	// killed is set when a signal has ended a consumer. Then the file never commits: later readers begin after
	// the records that the consumer has taken.
	killed error
	warned bool
}

// Read reads the text.
func (h *unreadHandle) Read(ctx context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	h.n.m.releases.End(&h.release)
	h.wasRead.Store(true)
	h.noteReader(kernel.Thread(ctx))
	return h.viewHandle.Read(ctx, dest, off)
}

func (h *unreadHandle) noteReader(thread caller.ID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.by.SetUser(thread)
	h.by.Workers.AddWithAncestors(thread, h.by.Process) // in `{ cat > batch; work batch; } < values`, the shell works on what cat has read
	if h.duckDB != caller.HasDuckDB {
		return
	}
	h.duckDB = caller.NoDuckDB
	// A child that has inherited the file is no DuckDB: that opens its files itself.
	if thread.Process() == h.by.Process && thread.ReadsLikeDuckDB(&h.by.Descriptor) {
		h.duckDB = caller.IsDuckDB
	}
}

// Flush is called at each close(2). It commits what was read to the end, unless a process that
// may still be working on the records has the file open.
func (h *unreadHandle) Flush(ctx context.Context) syscall.Errno {
	h.findEndForCat(ctx)
	if !h.group.Pending() {
		h.noteKill(h.by.KilledWorker(kernel.Thread(ctx)))
		return 0
	}
	state, cause := h.by.Close(kernel.Thread(ctx))
	h.noteKill(cause)
	if state == caller.Hidden { // the next reader would get the same records
		h.n.m.releases.Expect(&h.release, h.n.p.TopicPartition().Topic)
	}
	if state == caller.StillOpen || state == caller.Hidden {
		return 0
	}
	return h.commit(ctx)
}

func (h *unreadHandle) noteKill(cause error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.killed = cmp.Or(h.killed, cause)
}

// Release closes the view. It commits what no Flush has committed.
func (h *unreadHandle) Release(ctx context.Context) syscall.Errno {
	h.release.Begin()
	defer h.n.m.releases.End(&h.release)
	errno := h.commit(ctx)
	_ = h.viewHandle.Release(ctx) // it never fails
	return errno
}

func (h *unreadHandle) commit(ctx context.Context) syscall.Errno {
	if h.abandoned.Load() || !h.group.Pending() || !h.isConsumed() {
		return 0
	}
	return h.n.m.errno("commit at close", h.n.p.Name(), h.group.CommitContext(ctx))
}

// isConsumed reports whether the records that were read count as consumed. If they don't, it warns once.
func (h *unreadHandle) isConsumed() bool {
	h.noteKill(h.by.Workers.Killed())
	h.mu.Lock()
	defer h.mu.Unlock()
	var reason string
	switch {
	case h.killed != nil:
		reason = h.killed.Error() + ", so the next reader gets the same records"
	case h.duckDB == caller.IsDuckDB:
		reason = "DuckDB reads a file twice, and may return only some rows; query " + h.file.advice()
	case h.isRclone:
		reason = "rclone reads a file twice; copy " + h.file.advice()
	default:
		return true
	}
	if !h.warned {
		h.warned = true
		h.file.m.warn(h.file.name, 0, "nothing was committed", reason)
	}
	return false
}
