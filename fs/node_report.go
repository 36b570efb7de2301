package fs

import (
	"context"
	"encoding/json"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// reportNode is a JSON file for klogfs top or cat. Unlike a contentNode, it gets its content when it is opened: that may take
// long, and during a lookup the kernel makes other programs wait. So it has no size, and it isn't listed.
type reportNode struct {
	sizelessNode
	report func(context.Context) (any, error)
}

func (n *node) enterReport(ctx context.Context, id gofs.StableAttr, report func(context.Context) (any, error), out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	n.m.fileAttr(&out.Attr, 0, n.m.started)
	return n.NewInode(ctx, &reportNode{sizelessNode{node{m: n.m}}, report}, id), 0
}

// Open makes the report. There is nothing to flush, so a program can exit with the file open even if the mount hangs.
func (n *reportNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	data, err := n.await(ctx)
	if err != nil {
		return nil, 0, n.m.errno("open", n.Path(nil), err)
	}
	return &contentHandle{content{data: append(data, '\n')}}, fuse.FOPEN_DIRECT_IO | fuse.FOPEN_NOFLUSH, 0
}

// await returns the report. It doesn't wait for it once the caller is terminated: the report may be stuck in a call to
// a disk.
func (n *reportNode) await(request context.Context) ([]byte, error) {
	return abandonable(request, n.m, func(ctx context.Context) ([]byte, error) {
		report, err := n.report(ctx)
		if err != nil {
			return nil, err
		}
		return json.Marshal(report)
	})
}

// sample returns the content of tree.SampleFile.
func (m *Mount) sample(ctx context.Context) (any, error) {
	s, err := m.can.Sample(ctx)
	if err == nil {
		m.traffic.addTo(s)
	}
	return s, err
}
