package fs

import (
	"context"
	"fmt"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/source/tree"
)

var idSizes = inode(syscall.S_IFREG, 0, kindSizes, 0)

// sizesNode is tree.SizesFile.
type sizesNode struct{ sizelessNode }

func (n *rootNode) enterSizes(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	n.m.fileAttr(&out.Attr, 0, n.m.started)
	return n.NewInode(ctx, &sizesNode{sizelessNode{node{m: n.m}}}, idSizes), 0
}

// Open opens the file for reading.
func (n *sizesNode) Open(_ context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	return &sizesHandle{n}, fuse.FOPEN_DIRECT_IO, 0
}

type sizesHandle struct{ n *sizesNode }

// Read measures all views, and returns how many bytes of the logs were measured.
func (h *sizesHandle) Read(ctx context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	if off > 0 {
		return slice(nil, dest, 0), 0
	}
	bytes, err := abandonable(ctx, h.n.m, h.n.m.can.MeasureSizes)
	if err != nil {
		return nil, h.n.m.errno("measure", tree.SizesFile, err)
	}
	return slice(fmt.Appendf(nil, "%d\n", bytes), dest, 0), 0
}
