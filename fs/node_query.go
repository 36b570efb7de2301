package fs

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
)

// queryNode is a file for commands. Unlike a contentNode, it gets its content when it is opened: that may take long, and
// during a lookup the kernel makes other programs wait. So it has no size, and it isn't listed.
type queryNode struct {
	sizelessNode
	open func(context.Context) (gofs.FileHandle, error)
}

func (n *node) enterQuery(ctx context.Context, id gofs.StableAttr, open func(context.Context) (gofs.FileHandle, error), out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	n.m.fileAttr(&out.Attr, 0, n.m.started)
	return n.NewInode(ctx, &queryNode{sizelessNode{node{m: n.m}}, open}, id), 0
}

// Open opens the file for reading. There is nothing to flush, so a program can exit with it open even if the mount hangs.
func (n *queryNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	h, err := n.open(ctx)
	if err != nil {
		return nil, 0, n.m.errno("open", n.Path(nil), err)
	}
	return h, fuse.FOPEN_DIRECT_IO | fuse.FOPEN_NOFLUSH, 0
}

// enterReport looks up a queryNode with JSON. It doesn't wait for the report once the caller is terminated: that may be
// stuck in a call to a disk.
func (n *node) enterReport(ctx context.Context, id gofs.StableAttr, report func(context.Context) (any, error), out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	return n.enterQuery(ctx, id, func(request context.Context) (gofs.FileHandle, error) {
		data, err := abandonable(request, n.m, func(ctx context.Context) ([]byte, error) {
			v, err := report(ctx)
			if err != nil {
				return nil, err
			}
			return json.Marshal(v)
		})
		return &contentHandle{content{data: append(data, '\n')}}, err
	}, out)
}

// sample returns the content of tree.SampleFile.
func (m *Mount) sample(ctx context.Context) (any, error) {
	m.awaitClosedBriefly(ctx, kernel.AllTopics)
	s, err := m.store.Sample(ctx)
	if err == nil {
		m.traffic.addTo(s)
	}
	return s, err
}

// newest returns the content of tree.NewestFile.
func (n *partitionNode) newest(ctx context.Context) (any, error) {
	tp := n.p.TopicPartition()
	n.m.awaitClosedBriefly(ctx, tp.Topic)
	return n.m.store.Newest(ctx, tp)
}

// klogfs cat reads record batches. The mount of a cluster has no raw/, so it has the files below instead.

// enterEnds looks up tree.EndsFile.
func (n *topicNode) enterEnds(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if n.m.can.TopicEnds == nil {
		return nil, syscall.ENOENT
	}
	return n.enterQuery(ctx, n.fileID(kindEnds), func(ctx context.Context) (gofs.FileHandle, error) {
		if err := n.m.awaitClosed(ctx, n.topic); err != nil {
			return nil, err
		}
		var c content
		ends, err := n.m.can.TopicEnds(ctx, n.topic)
		if err == nil {
			c, err = n.m.json(ends, n.m.started)
		}
		return &contentHandle{c}, err
	}, out)
}

// enterFetch looks up tree.FetchFile or tree.FetchOneFile.
func (n *partitionNode) enterFetch(ctx context.Context, k kind, maxBytes int, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	p, ok := n.p.(source.FetchedPartition)
	if !ok {
		return nil, syscall.ENOENT
	}
	return n.enterQuery(ctx, n.id(syscall.S_IFREG, k), func(ctx context.Context) (gofs.FileHandle, error) {
		return &fetchHandle{m: n.m, p: p, maxBytes: maxBytes}, n.m.awaitClosed(ctx, n.p.TopicPartition().Topic)
	}, out)
}

// fetchHandle is a tree.FetchFile that is open.
type fetchHandle struct {
	m        *Mount
	p        source.FetchedPartition
	maxBytes int

	mu sync.Mutex
	// data is the content from the position start on, or nil before the first read.
	start int64
	data  []byte
}

// Read reads the content. The first call fetches it.
func (h *fetchHandle) Read(ctx context.Context, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.data == nil {
		header, batches, err := h.p.Fetch(ctx, off, h.maxBytes)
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
