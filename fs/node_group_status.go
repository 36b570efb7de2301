package fs

import (
	"context"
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

// enterStatus looks up status.json. Its content takes a batch from each partition, so it is made only when a program needs it.
func (n *groupNode) enterStatus(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	lookup := func(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
		return n.enterFile(ctx, n.idStatus(), n.status, out)
	}
	n.m.fileAttr(&out.Attr, unknownSize, n.m.started)
	return n.NewInode(ctx, &groupStatusNode{pendingNode{node: node{m: n.m}, lookup: lookup}}, n.m.nodes.unique(n.idStatus())), 0
}

// groupStatusNode is a group's status.json. It gets its content at the first open or stat.
type groupStatusNode struct{ pendingNode }

// Getattr returns the attributes. Behind a network, programs that only show the size, such as ls, get an estimate.
func (n *groupStatusNode) Getattr(ctx context.Context, f gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	const estimate = 1 << 20
	isCostly := n.found.Load() == nil && (n.m.info.Slow() || n.m.isBucket)
	if isCostly && !n.m.opts.ExactSizes && kernel.Thread(ctx).Program().Use == caller.Lists {
		n.m.fileAttr(&out.Attr, estimate, time.Now())
		return 0
	}
	return n.pendingNode.Getattr(ctx, f, out)
}

// status returns the content of status.json.
func (n *groupNode) status(request context.Context) (content, error) {
	n.m.awaitClosedBriefly(request, kernel.AllTopics)
	st, err := abandonable(request, n.m, n.describe)
	if err != nil {
		return content{}, err
	}
	return n.m.json(st, time.Now())
}

func (n *groupNode) describe(ctx context.Context) (groupStatus, error) {
	st := groupStatus{Group: n.group}
	commits, partitions, err := n.partitions(ctx)
	if err != nil {
		return st, err
	}
	members, err := n.m.can.Members(ctx, n.group)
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
	return st, grouplag.AddAges(ctx, n.m.can.Source, st.Partitions)
}
