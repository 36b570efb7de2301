package fs

import (
	"context"
	"encoding/binary"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/remote"
)

// klogfs cat reads record batches. The mount of a cluster has no raw/, so it has the files below instead.

// endsFinder is the Store of a cluster.
type endsFinder interface {
	// TopicEnds returns the ends of all partitions of a topic.
	TopicEnds(ctx context.Context, topic string) ([]remote.End, error)
}

// enterEnds looks up the file with the ends of a topic's partitions.
func (n *topicNode) enterEnds(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	store, ok := n.m.store.(endsFinder)
	if !ok {
		return nil, syscall.ENOENT
	}
	return n.enterFile(ctx, n.fileID(kindEnds), func(ctx context.Context) (content, error) {
		ends, err := store.TopicEnds(ctx, n.topic)
		if err != nil {
			return content{}, err
		}
		return n.m.json(ends, n.m.started)
	}, out)
}

// fetcher is a Partition of a cluster.
type fetcher interface {
	Partition
	Fetch(ctx context.Context, offset int64, maxBytes int) (batches []byte, next int64, err error)
}

// fetchNode has the batches from an offset on. It fetches them when it is opened, because the kernel remembers nodes
// for long.
type fetchNode struct {
	node
	p      fetcher
	offset int64
}

// enterFetch looks up the fetchNode for an offset.
func (n *offsetsNode) enterFetch(ctx context.Context, number string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	p, canFetch := n.p.(fetcher)
	offset, ok := parseOffset(number)
	if !canFetch || !ok {
		return nil, syscall.ENOENT
	}
	n.m.fileAttr(&out.Attr, 0, p.ModTime())
	return n.NewInode(ctx, &fetchNode{node{m: n.m}, p, offset}, inode(syscall.S_IFREG, p.ID(), kindFetch, offset)), 0
}

// Getattr returns the attributes. The size is 0, because it is unknown.
func (n *fetchNode) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.m.fileAttr(&out.Attr, 0, n.p.ModTime())
	return 0
}

// Open fetches the batches.
func (n *fetchNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	const maxBytes = 1 << 20
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	batches, next, err := n.p.Fetch(ctx, n.offset, maxBytes)
	if err != nil {
		return nil, 0, n.m.errno("fetch", n.p.Name(), err)
	}
	head := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, uint64(next)), uint64(len(batches)))
	return &contentHandle{content{data: append(head, batches...)}}, fuse.FOPEN_DIRECT_IO, 0
}
