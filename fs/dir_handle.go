package fs

import (
	"context"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// OpendirHandle opens the directory, unless the node's own Opendir returns an error.
func (n *dirNode) OpendirHandle(ctx context.Context, _ uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	dir := n.Operations()
	if o, ok := dir.(gofs.NodeOpendirer); ok {
		if errno := o.Opendir(ctx); errno != 0 {
			return nil, 0, errno
		}
	}
	return &dirHandle{list: dir.(gofs.NodeReaddirer).Readdir}, 0, 0
}

// dirHandle is an open directory. The stream of its entries must also implement
// gofs.FileSeekdirer: the Off of an entry is the position after it, to which seekdir(3) can
// return.
type dirHandle struct {
	list    func(context.Context) (gofs.DirStream, syscall.Errno)
	entries gofs.DirStream // nil before the first read
	begun   bool           // whether an entry was returned
}

// waitingStream is a stream of entries that may have to wait for the next one.
type waitingStream interface{ setRequest(ctx context.Context) }

func (h *dirHandle) open(ctx context.Context) syscall.Errno {
	if d, ok := h.entries.(waitingStream); ok {
		d.setRequest(ctx)
	}
	if h.entries != nil {
		return 0
	}
	var errno syscall.Errno
	h.entries, errno = h.list(ctx)
	return errno
}

// Readdirent returns the next entry, nil at the end.
func (h *dirHandle) Readdirent(ctx context.Context) (*fuse.DirEntry, syscall.Errno) {
	if errno := h.open(ctx); errno != 0 {
		return nil, errno
	}
	if !h.entries.HasNext() {
		if !h.begun { // still at the start: the next read lists the directory again
			h.Releasedir(ctx, 0)
		}
		return nil, 0
	}
	h.begun = true
	e, errno := h.entries.Next()
	return &e, errno
}

// Seekdir moves to a position. At the start, the directory is listed again, as rewinddir(3)
// requires.
func (h *dirHandle) Seekdir(ctx context.Context, off uint64) syscall.Errno {
	if off == 0 {
		h.Releasedir(ctx, 0)
		return 0
	}
	if errno := h.open(ctx); errno != 0 {
		return errno
	}
	h.begun = true
	return h.entries.(gofs.FileSeekdirer).Seekdir(ctx, off)
}

// Releasedir closes the directory.
func (h *dirHandle) Releasedir(context.Context, uint32) {
	if h.entries != nil {
		h.entries.Close()
		h.entries, h.begun = nil, false
	}
}
