package fs

import (
	"context"
	"fmt"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source/tree"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// unreadFile describes a view of the records that a group hasn't read.
type unreadFile struct {
	name string
	// like is the name of the partition's view in the same format.
	like   string
	format format.Format
	kind   kind
}

var unreadFiles = []unreadFile{
	{"unread", nameValues, format.Values, kindUnreadValues},
	{"unread.jsonl", nameJSONL, format.JSONL, kindUnreadJSONL},
	{"unread.decoded.jsonl", nameDecoded, format.Decoded, kindUnreadDecoded},
	{"unread.rows.jsonl", nameRows, format.Rows, kindUnreadRows},
}

// stablePath is like pathOf, but also works after the directory was removed. A view's inode number depends on its path.
func (n *committedNode) stablePath(name string) string {
	group, _ := tree.Escape(n.group) // it was looked up by this name
	return tree.GroupsDir + "/" + group + "/" + n.tp.String() + "/" + name
}

// explainNoView tells why a group's directory lacks a view that partitions have. The file errors keeps one line for all
// of them, because a wildcard looks up the name in each directory.
func (n *committedNode) explainNoView(file unreadFile) {
	const cause = "a group has no such file, because reading a file never commits"
	n.m.errors.add(cause, fmt.Sprintf("%s: %s; use klogfs consume, or read %s and then write the next offset to the file %s",
		n.stablePath(file.like), cause, file.name, nameOffset))
}

// enterUnread looks up a view of the records that the group hasn't read.
func (n *committedNode) enterUnread(ctx context.Context, file unreadFile, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	v, err := n.newUnread(ctx, file)
	switch errno := toErrno(err); errno {
	case 0:
		return n.enterView(ctx, v, out)
	case syscall.ENOENT, syscall.EINTR:
		return nil, errno
	}
	n.m.fileAttr(&out.Attr, unknownSize, n.m.started)
	return n.NewInode(ctx, &unreadableNode{node{m: n.m}, n.stablePath(file.name), err}, n.m.nodes.unique(n.fileID(file.kind))), 0
}

func (n *committedNode) newUnread(ctx context.Context, file unreadFile) (*unreadNode, error) {
	p, err := n.partition(ctx)
	if err != nil {
		return nil, err
	}
	if err := n.m.can.CheckComplete(n.tp.Topic); err != nil {
		return nil, err
	}
	if err := kernel.UntilTerminated(ctx, p.AwaitTransactions); err != nil {
		return nil, err
	}
	at, err := n.m.store.GroupPosition(ctx, n.group, n.tp)
	if err != nil {
		return nil, err
	}
	path := n.stablePath(file.name)
	return &unreadNode{viewNode{
		node: node{m: n.m}, p: p, name: path, number: n.m.viewNumber(p, file.kind, path), format: file.format,
		only: view.StableFrom(at.Next), deleted: at.Deleted,
	}}, nil
}

// unreadNode shows the records that a group hadn't read at the lookup, and later ones.
type unreadNode struct{ viewNode }

// Open opens the view, and warns if it begins after the committed offset.
func (n *unreadNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	h, fuseFlags, errno := n.viewNode.Open(ctx, flags)
	if errno == 0 && n.deleted > 0 {
		n.m.warn(n.name, 0, "records were deleted before the group read them", fmt.Sprintf("it lacks %s from offset %d on, and begins at %d",
			usertext.Count(n.deleted, "record", "records"), n.only.From-n.deleted, n.only.From))
	}
	return h, fuseFlags, errno
}

// unreadableNode stands for an unreadNode that can't be read. If its lookup failed, groups/G/*/unread would silently leave the
// partition out.
type unreadableNode struct {
	node
	name  string // the path in the mount
	cause error
}

// Getattr returns the attributes. The file must not look empty.
func (n *unreadableNode) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.m.fileAttr(&out.Attr, unknownSize, n.m.started)
	return 0
}

// Open fails.
func (n *unreadableNode) Open(context.Context, uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	return nil, 0, n.m.errno("open view", n.name, n.cause)
}
