package fs

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/logstore"
	"klogfs/logstore/textfile"
)

// viewNode shows records of a partition as one text. The text grows, so the kernel must not cache
// it or its size.
//
// If the size is not exact, each lookup returns a node of its own. The kernel has only one size and one page
// cache for each node, and after a read that reaches the end of the text, it knows the real size. A program
// that then reads from the end of the announced size would miss the text.
type viewNode struct {
	node
	p      Partition
	format logstore.Format
	only   logstore.Selection

	mu sync.Mutex
	// open are the open files, which have the size that programs know.
	open []*viewHandle
}

// Getattr returns the attributes with the current size.
func (n *viewNode) Getattr(ctx context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	_, errno := n.attrWith(ctx, &out.Attr, func(ctx context.Context) (size int64, exact bool, err error) {
		for _, r := range n.readers() {
			size, err = r.SizeContext(ctx)
			if !errors.Is(err, fs.ErrClosed) { // it may have been closed since
				return size, true, err
			}
		}
		return n.p.Select(n.format, n.only).Announce(ctx)
	})
	return errno
}

// attr fills in the attributes of a file that isn't open. exact is false if the size isn't exact.
func (n *viewNode) attr(ctx context.Context, a *fuse.Attr) (exact bool, errno syscall.Errno) {
	return n.attrWith(ctx, a, n.p.Select(n.format, n.only).Announce)
}

// announceFunc returns a size for a text, and whether it is exact.
type announceFunc func(context.Context) (int64, bool, error)

func (n *viewNode) attrWith(ctx context.Context, a *fuse.Attr, announce announceFunc) (exact bool, errno syscall.Errno) {
	var size viewSize
	err := n.p.Refresh()
	if err == nil {
		size, err = n.size(ctx, announce)
	}
	if err != nil {
		return false, n.m.errno("stat view", n.p.Name(), err)
	}
	n.m.fileAttr(a, size.bytes, n.p.ModTime())
	setBlockSize(a)
	return size.exact, 0
}

type viewSize struct {
	bytes int64
	exact bool
}

// size calls announce, until the caller is terminated.
func (n *viewNode) size(request context.Context, announce announceFunc) (size viewSize, err error) {
	measure := func(ctx context.Context) (s viewSize, err error) {
		s.bytes, s.exact, err = announce(ctx)
		return s, err
	}
	if n.format.Decodes() {
		return abandonable(request, n.m, measure)
	}
	err = n.m.untilEnded(request, func(ctx context.Context) (err error) {
		size, err = measure(ctx)
		return err
	})
	return size, err
}

// enterView looks up a view.
func (n *node) enterView(ctx context.Context, v viewFile, id gofs.StableAttr, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	return n.lookUpSoon(ctx, id, out, func(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
		exact, errno := v.attr(ctx, &out.Attr)
		switch {
		case errno != 0:
			return nil, errno
		case !exact || n.m.remote != nil: // a cluster's cleaner changes the text without notice
			return n.NewInode(ctx, v, n.m.nodes.unique(id)), 0
		}
		return n.NewInode(ctx, v, withEdition(id, v.edition())), 0
	})
}

// viewFile is a node that embeds viewNode.
type viewFile interface {
	gofs.InodeEmbedder
	attr(ctx context.Context, a *fuse.Attr) (exact bool, errno syscall.Errno)
	edition() uint64
}

// edition returns the edition of the current schemas. Files that were opened with earlier ones keep their node.
func (n *viewNode) edition() uint64 { return n.p.Formatter(n.format).Edition() }

// Open opens the view.
func (n *viewNode) Open(_ context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	if err := n.p.Refresh(); err != nil {
		return nil, 0, n.m.errno("open view", n.p.Name(), err)
	}
	if open := n.readers(); len(open) > 0 {
		return n.opened(open[0].Again()), fuse.FOPEN_DIRECT_IO, 0
	}
	return n.opened(n.p.Select(n.format, n.only).Open()), fuse.FOPEN_DIRECT_IO, 0
}

func (n *viewNode) opened(r TextReader) *viewHandle {
	h := &viewHandle{r, n}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open = append(n.open, h)
	return h
}

func (n *viewNode) closed(h *viewHandle) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open = slices.DeleteFunc(n.open, func(other *viewHandle) bool { return other == h })
}

// readers returns the readers of the open files.
func (n *viewNode) readers() []TextReader {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := make([]TextReader, len(n.open))
	for i, h := range n.open {
		all[i] = h.r
	}
	return all
}

// Fsync makes the records durable.
func (n *viewNode) Fsync(context.Context, gofs.FileHandle, uint32) syscall.Errno {
	return n.m.sync(n.p)
}

// viewHandle is a view that is open.
type viewHandle struct {
	r TextReader
	n *viewNode
}

// Read reads the text.
func (h *viewHandle) Read(ctx context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	if h.n.m.reads.pages.has(ctx) {
		ctx = textfile.ForPages(ctx)
	}
	text, buf, err := h.read(ctx, off, len(dest))
	if err == nil && len(text) < len(dest) && !h.n.p.Writable() {
		text, err = h.readNew(ctx, text, dest, off)
	}
	if err != nil {
		release(buf)
		return nil, h.n.m.errno("read view", h.n.p.Name(), err)
	}
	h.n.m.traffic.countText(h.n.p, text)
	return reply{text, buf}, 0
}

func (h *viewHandle) read(ctx context.Context, off int64, size int) (text []byte, buf Buffer, err error) {
	err = untilTerminated(ctx, func(ctx context.Context) (err error) {
		text, buf, err = h.r.ReadText(ctx, off, size)
		return err
	})
	return text, buf, err
}

// readNew is called at the end of the known text. It appends what another process has written
// since.
func (h *viewHandle) readNew(ctx context.Context, text, dest []byte, off int64) ([]byte, error) {
	if err := h.n.p.Refresh(); err != nil {
		return nil, err
	}
	rest, buf, err := h.read(ctx, off+int64(len(text)), len(dest)-len(text))
	if err == nil { // otherwise the next read returns the error
		text = append(text, rest...)
		release(buf)
	}
	return text, nil
}

// Release closes the view.
func (h *viewHandle) Release(context.Context) syscall.Errno {
	h.n.closed(h)
	h.r.Close()
	return 0
}
