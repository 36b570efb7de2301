package fs

import (
	"context"
	"encoding/binary"
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/source"
)

// klogfs cat reads record batches. The mount of a cluster has no raw/, so it has the files below instead.

// queryNode is a file that asks the cluster each time it is used. Its lookup doesn't, because the kernel holds a lock then.
type queryNode struct {
	node
	open func(context.Context) (gofs.FileHandle, syscall.Errno)
}

func (n *node) enterQuery(ctx context.Context, id gofs.StableAttr, open func(context.Context) (gofs.FileHandle, syscall.Errno), out *fuse.EntryOut) *gofs.Inode {
	n.m.fileAttr(&out.Attr, 0, n.m.started)
	return n.NewInode(ctx, &queryNode{node{m: n.m}, open}, id)
}

// Getattr returns the attributes. The size is 0, because it is unknown.
func (n *queryNode) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.m.fileAttr(&out.Attr, 0, n.m.started)
	return 0
}

// Open opens the file for reading.
func (n *queryNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	h, errno := n.open(ctx)
	return h, fuse.FOPEN_DIRECT_IO, errno
}

// enterEnds looks up tree.EndsFile.
func (n *topicNode) enterEnds(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if n.m.can.TopicEnds == nil {
		return nil, syscall.ENOENT
	}
	return n.enterQuery(ctx, n.fileID(kindEnds), func(ctx context.Context) (gofs.FileHandle, syscall.Errno) {
		var c content
		ends, err := n.m.can.TopicEnds(ctx, n.topic)
		if err == nil {
			c, err = n.m.json(ends, n.m.started)
		}
		return &contentHandle{c}, n.m.errno("find the ends", n.topic, err)
	}, out), 0
}

// enterFetch looks up tree.FetchFile.
func (n *partitionNode) enterFetch(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	p, ok := n.p.(source.FetchedPartition)
	if !ok {
		return nil, syscall.ENOENT
	}
	return n.enterQuery(ctx, n.id(syscall.S_IFREG, kindFetch), func(context.Context) (gofs.FileHandle, syscall.Errno) {
		return &fetchHandle{m: n.m, p: p}, 0
	}, out), 0
}

// fetchHandle is a tree.FetchFile that is open.
type fetchHandle struct {
	m *Mount
	p source.FetchedPartition

	mu sync.Mutex
	// data is the content from the position start on, or nil before the first read.
	start int64
	data  []byte
}

// Read reads the content. The first call fetches it.
func (h *fetchHandle) Read(ctx context.Context, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	const maxBytes = 1 << 20
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.data == nil {
		header, batches, err := h.p.Fetch(ctx, off, maxBytes)
		if err == nil {
			h.data, err = binary.Append(nil, binary.BigEndian, header)
		}
		if err != nil {
			return nil, h.m.errno("fetch", h.p.Name(), err)
		}
		h.start, h.data = off, append(h.data, batches...)
	}
	if off < h.start {
		return nil, syscall.ESPIPE
	}
	return slice(h.data, b, off-h.start), 0
}
