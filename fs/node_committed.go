package fs

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/groups"
)

// committedNode is the directory of a consumer group's partition: its committed offset, and the
// records that it hasn't read.
type committedNode struct {
	dirNode
	group string
	tp    logstore.TopicPartition
}

const (
	nameOffset = "offset"
	nameLag    = "lag"
)

// committed returns what the group committed, or ErrUnknownGroup.
func (n *committedNode) committed(ctx context.Context) (groups.Committed, error) {
	all, err := n.m.store.Group(ctx, n.group)
	if err != nil {
		return groups.Committed{}, err
	}
	c, ok := all[n.tp]
	if !ok {
		return c, fmt.Errorf("%s of group %q: %w", n.tp, n.group, logstore.ErrUnknownGroup)
	}
	return c, nil
}

// fileID returns the identity of a file in the directory.
func (n *committedNode) fileID(k kind) gofs.StableAttr {
	return namedInode(syscall.S_IFREG, 0, k, n.group, n.tp.String())
}

// Lookup finds a file.
func (n *committedNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if name == nameOffset {
		return n.enterSmallFile(ctx, n.fileID(kindCommittedOffset), n.offset, n.offsetFile(), out)
	}
	if p, err := n.m.store.Partition(ctx, n.tp); err == nil {
		if errno := n.m.awaitTransactions(ctx, p); errno != 0 {
			return nil, errno
		}
	}
	switch name {
	case nameLag:
		return n.enterFile(ctx, n.fileID(kindCommittedLag), n.lag, out)
	case nameValues:
		return n.enterUnread(ctx, name, logstore.FormatValues, kindUnreadValues, out)
	case nameJSONL:
		return n.enterUnread(ctx, name, logstore.FormatJSONL, kindUnreadJSONL, out)
	case nameDecoded:
		return n.enterUnread(ctx, name, logstore.FormatDecoded, kindUnreadDecoded, out)
	}
	return nil, syscall.ENOENT
}

// Readdir lists the offset, if one was committed, and the lag, if the partition exists. The views
// aren't listed: otherwise a program that reads all files of the mount would commit their records
// as read.
func (n *committedNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	var entries []fuse.DirEntry
	if _, err := n.committed(ctx); err == nil {
		entries = append(entries, entry(nameOffset, n.fileID(kindCommittedOffset))) // first: rm -r removes it before the lag
	} else if !hasNoCommits(err) {
		return nil, n.m.errno("list", n.Path(nil), err)
	}
	if _, err := n.m.store.Partition(ctx, n.tp); err == nil {
		entries = append(entries, entry(nameLag, n.fileID(kindCommittedLag)))
	}
	return listEntries(entries...)
}

// Unlink deletes the committed offset. The other files depend on it, and can't be deleted while
// it exists.
func (n *committedNode) Unlink(ctx context.Context, name string) syscall.Errno {
	_, err := n.committed(ctx)
	if name != nameOffset && err == nil {
		return n.denied()
	}
	return n.deleteOffsets(ctx, n.group, n.tp)
}

// lag returns how many offsets the group is behind.
func (n *committedNode) lag(ctx context.Context) (content, error) {
	at, err := n.m.store.GroupPosition(ctx, n.group, n.tp)
	if err != nil {
		return content{}, err
	}
	return number(at.Lag, at.Committed), nil
}

func number(v int64, c groups.Committed) content {
	return content{fmt.Appendf(nil, "%d\n", v), time.UnixMilli(max(c.Timestamp, 0))}
}

// enterUnread looks up a view of the records that the group hasn't read.
func (n *committedNode) enterUnread(ctx context.Context, name string, f logstore.Format, k kind, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	p, err := n.m.store.Partition(ctx, n.tp)
	if err != nil {
		return nil, n.m.errno("look up", n.Path(nil), err)
	}
	at, err := n.m.store.GroupPosition(ctx, n.group, n.tp)
	if err != nil {
		return nil, n.m.errno("look up", n.Path(nil), err)
	}
	unread := logstore.Everything()
	unread.From = at.Next
	group, _ := tree.Escape(n.group) // it was looked up by this name
	path := tree.GroupsDir + "/" + group + "/" + p.Name() + "/" + name
	v := &unreadNode{viewNode{node: node{m: n.m}, p: p, name: path, number: n.m.viewNumber(p, k, path), format: f, only: unread}, n.group}
	return n.enterView(ctx, v, out)
}

// unreadNode shows the records that a group hadn't read at the lookup, and later ones.
type unreadNode struct {
	viewNode
	group string
}

// Open opens the view.
func (n *unreadNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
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
	by := *n.openFile()
	by.opener, by.user = callerID(ctx), callerID(ctx)
	return &unreadHandle{viewHandle: n.opened(r), group: r, mayCommit: n.m.mayWrite(ctx), by: by}, fuse.FOPEN_DIRECT_IO, 0
}

// unreadHandle is an unreadNode that is open.
type unreadHandle struct {
	*viewHandle
	group     GroupReader
	mayCommit bool // whether the process that opened it may commit

	mu sync.Mutex
	by openFile
}

// Read reads the text.
func (h *unreadHandle) Read(ctx context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	h.mu.Lock()
	h.by.user = callerID(ctx)
	h.mu.Unlock()
	return h.viewHandle.Read(ctx, dest, off)
}

// Flush is called at each close(2). It commits what was read to the end, unless a process that
// may still be working on the records has the file open.
func (h *unreadHandle) Flush(ctx context.Context) syscall.Errno {
	h.mu.Lock()
	by := h.by
	h.mu.Unlock()
	if h.abandoned.Load() || !h.group.Pending() || !by.isLastClose(callerID(ctx)) {
		return 0
	}
	return h.commit(ctx)
}

// Release closes the view. It commits what no Flush has committed.
func (h *unreadHandle) Release(ctx context.Context) syscall.Errno {
	errno := h.commit(ctx)
	_ = h.viewHandle.Release(ctx) // it never fails
	return errno
}

func (h *unreadHandle) commit(ctx context.Context) syscall.Errno {
	if !h.mayCommit || h.abandoned.Load() || !h.group.Pending() {
		return 0
	}
	return h.n.m.errno("commit at close", h.n.p.Name(), h.group.CommitContext(ctx))
}
