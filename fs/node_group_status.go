package fs

import (
	"context"
	"sync/atomic"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source/grouplag"
	"klogfs/internal/source/tree"
)

// groupStatus is the content of a group's status.json.
type groupStatus struct {
	Group string `json:"group"`
	// State and Members are null if the source can't tell them.
	State      *string         `json:"state"`
	Members    *int            `json:"members"`
	Partitions []*grouplag.Row `json:"partitions"`
}

func (n *groupNode) idStatus() gofs.StableAttr {
	return namedInode(syscall.S_IFREG, 0, kindCommittedLag, n.group, tree.StatusFile)
}

// enterStatus looks up status.json.
func (n *groupNode) enterStatus(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	n.m.fileAttr(&out.Attr, unknownSize, n.m.started)
	return n.NewInode(ctx, &groupStatusNode{node: node{m: n.m}, of: n}, n.m.nodes.unique(n.idStatus())), 0
}

// groupStatusNode is a group's status.json. Its content takes a batch from each partition. So unlike a contentNode, it gets that
// only at the first open or stat. Each lookup returns a new node.
type groupStatusNode struct {
	node
	of   *groupNode
	made atomic.Pointer[content]
}

// Getattr returns the attributes. Behind a network, programs that only show the size, such as ls, get an estimate.
func (n *groupStatusNode) Getattr(ctx context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	const estimate = 1 << 20
	isCostly := n.made.Load() == nil && n.m.isRemote()
	if isCostly && !n.m.opts.ExactSizes && kernel.Thread(ctx).Program().Use == caller.Lists {
		n.m.fileAttr(&out.Attr, estimate, time.Now())
		return 0
	}
	c, err := n.content(ctx)
	n.m.fileAttr(&out.Attr, int64(len(c.data)), c.modified)
	return n.m.errno("stat", n.Path(nil), err)
}

// Open opens the file for reading.
func (n *groupStatusNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	c, err := n.content(ctx)
	if err != nil {
		return nil, 0, n.m.errno("open", n.Path(nil), err)
	}
	return &contentHandle{c}, fuse.FOPEN_DIRECT_IO, 0
}

// content returns the same content each time.
func (n *groupStatusNode) content(request context.Context) (content, error) {
	if c := n.made.Load(); c != nil {
		return *c, nil
	}
	n.m.awaitClosedBriefly(request, kernel.AllTopics)
	st, err := abandonable(request, n.m, n.of.describe)
	if err != nil {
		return content{}, err
	}
	c, err := n.m.json(st, time.Now())
	if err != nil {
		return content{}, err
	}
	n.made.CompareAndSwap(nil, &c)
	return *n.made.Load(), nil
}

func (n *groupNode) describe(ctx context.Context) (groupStatus, error) {
	st := groupStatus{Group: n.group}
	commits, partitions, err := n.partitions(ctx)
	if err != nil {
		return st, err
	}
	members, err := n.m.store.Members(ctx, n.group)
	if err != nil {
		return st, err
	}
	if n.m.can.GroupState != nil {
		state, count, err := n.m.can.GroupState(ctx, n.group)
		if err != nil {
			return st, err
		}
		st.State = &state
		st.Members = &count
	}
	st.Partitions = grouplag.Rows(n.group, commits, members, partitions)
	return st, grouplag.AddAges(ctx, n.m.store, st.Partitions)
}
