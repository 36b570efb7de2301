package fs

import (
	"context"
	"hash/fnv"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// content is the data of a small file, and when it last changed.
type content struct {
	data     []byte
	modified time.Time
}

// hash returns a hash of the data and the time.
func (c content) hash() uint64 {
	h := fnv.New64a()
	_, _ = h.Write(c.data) // it never fails
	return h.Sum64() ^ uint64(c.modified.UnixNano())
}

// contentNode is a small file. It keeps the content that it had when it was looked up. If the
// content has changed, the next lookup returns another node: see versions.
type contentNode struct {
	node
	content
	// extraMode is added to the mode bits for reading.
	extraMode uint32
	// isRaw is set in raw/, whose modes end up in copies.
	isRaw bool
}

func (n *contentNode) attr(a *fuse.Attr, c content) {
	n.m.fileAttr(a, int64(len(c.data)), c.modified)
	a.Mode |= n.extraMode
	a.Mode &^= n.m.umask(n.isRaw)
}

// Getattr returns the attributes.
func (n *contentNode) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.attr(&out.Attr, n.content)
	return 0
}

// Setattr accepts what tools do to a file that they write, and changes nothing: truncation, new times,
// and a new mode or owner.
func (n *contentNode) Setattr(ctx context.Context, f gofs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	size, _ := in.GetSize()
	if n.extraMode&writable != writable || size != 0 && f == nil || n.refusesAccessChange(ctx, in, f != nil) {
		return n.node.Setattr(ctx, f, in, out)
	}
	n.attr(&out.Attr, n.content)
	return 0
}

// Open opens the file for reading.
func (n *contentNode) Open(_ context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	return &readHandle{contentHandle{n.content}, n.m.nodes.read(n.StableAttr())}, fuse.FOPEN_DIRECT_IO, 0
}

// contentHandle is a small file that is open.
type contentHandle struct{ content }

// Read reads the content.
func (h *contentHandle) Read(_ context.Context, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	return slice(h.data, b, off), 0
}

// readHandle is a contentHandle that is open for reading only.
type readHandle struct {
	contentHandle
	done func()
}

// Release closes the file.
func (h *readHandle) Release(context.Context) syscall.Errno {
	h.done()
	return 0
}

// enterFile is like enterDir, for a read-only file. make returns its content.
func (n *node) enterFile(ctx context.Context, id gofs.StableAttr, make func(context.Context) (content, error), out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	return n.enterSmallFile(ctx, id, make, &contentNode{node: node{m: n.m}}, out)
}

// smallFile is a node that embeds contentNode.
type smallFile interface {
	gofs.InodeEmbedder
	set(c content, a *fuse.Attr)
}

func (n *contentNode) set(c content, a *fuse.Attr) {
	n.content = c
	n.attr(a, c)
}

// enterSmallFile is like enterFile, for any smallFile.
func (n *node) enterSmallFile(ctx context.Context, id gofs.StableAttr, make func(context.Context) (content, error), f smallFile, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	c, err := make(ctx)
	if err != nil {
		return nil, n.m.errno("look up", n.Path(nil), err)
	}
	f.set(c, &out.Attr)
	return n.NewInode(ctx, f, n.m.nodes.id(ctx, id, c.hash())), 0
}
