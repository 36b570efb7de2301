package fs

import (
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/fingerprint"
	"klogfs/internal/program"
	"klogfs/internal/timelimit"
	"klogfs/logstore"
	"klogfs/logstore/textfile"
)

// viewNode shows records of a partition as one text. The text grows, so the kernel must not cache
// it or its size.
//
// The kernel has only one size and one page cache for each node. So programs share a node only if its size is exact,
// and only as long as no text shifts. Otherwise each lookup returns a node of its own.
type viewNode struct {
	node
	p      Partition
	name   string // the path in the mount
	number viewNumber
	format logstore.Format
	only   logstore.Selection
	// shownIno is the inode number that the kernel has got last, if it differs from that of the node.
	shownIno atomic.Uint64

	mu sync.Mutex
	// open are the open files, which have the size that programs know.
	open []*viewHandle
	told told
}

// newView returns the node of a view with a path.
func (m *Mount) newView(p Partition, k kind, name string, f logstore.Format, only logstore.Selection) *viewNode {
	return &viewNode{node: node{m: m}, p: p, name: name, number: m.viewNumber(p, k, name), format: f, only: only}
}

// Getattr returns the attributes, with the size and the inode number that suit the caller.
func (n *viewNode) Getattr(ctx context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	caller := program.Of(callerID(ctx))
	size, err := n.announce(ctx)
	if err == nil && !size.exact {
		size.bytes, err = n.sizeFor(ctx, caller, size)
	}
	if err == nil {
		err = n.renumber(ctx, caller, size.text, out)
	}
	return n.attr(&out.Attr, size.bytes, err)
}

// attr fills in the attributes, or returns the errno for err.
func (n *viewNode) attr(a *fuse.Attr, size int64, err error) syscall.Errno {
	if err != nil {
		return n.m.errno("stat view", n.p.Name(), err)
	}
	n.m.fileAttr(a, size, n.p.ModTime())
	setBlockSize(a)
	return 0
}

// enterView looks up a view. It never waits for a long text to be measured: the kernel also looks up files that it only
// opens, and no signal ends the wait of others for the same name.
func (n *node) enterView(ctx context.Context, file viewFile, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	v := file.view()
	id := v.number.id(0)
	if input := n.inputOfTail(ctx, v); input != nil {
		size, err := input.announce(ctx)
		return input.Operations().EmbeddedInode(), input.attr(&out.Attr, size.bytes, err)
	}
	return n.lookUpSoon(ctx, id, out, func(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
		size, err := v.announce(ctx)
		if err == nil && !size.exact && n.m.opts.ExactSizes && n.m.remote == nil {
			size = v.measureBriefly(ctx, size)
		}
		if errno := v.attr(&out.Attr, size.bytes, err); errno != 0 {
			return nil, errno
		}
		text, ok := size.text.(stableText)
		if !size.exact || !ok {
			return n.NewInode(ctx, file, n.m.nodes.unique(id)), 0
		}
		content := fingerprint.Of(int64(v.p.ID()), int64(text.Generation()), v.only.From, v.only.Since, v.only.Before)
		return n.NewInode(ctx, file, withEdition(id, content)), 0
	})
}

// inputOfTail returns the node that a view has now, if that is the standard input of a caller that is tail. The tail of
// uutils opens its input again by name. If it got another node, its input would look deleted, and it would print nothing.
func (n *node) inputOfTail(ctx context.Context, v *viewNode) *viewNode {
	child := n.GetChild(path.Base(v.name))
	if child == nil {
		return nil
	}
	file, ok := child.Operations().(viewFile)
	if !ok || file.view().reader() == nil || file.view().p.ID() != v.p.ID() || program.Of(callerID(ctx)).Name != "tail" {
		return nil
	}
	input, _ := os.ReadFile(fmt.Sprintf("/proc/%d/fdinfo/0", callerID(ctx))) // without it, no number matches
	if !file.view().openFile().hasNumber(procField(input, "ino")) {
		return nil
	}
	return file.view()
}

// openFile returns what finds the view among the descriptors of a process.
func (n *viewNode) openFile() *openFile {
	return &openFile{ino: n.number.id(0).Ino, shownIno: &n.shownIno, mode: syscall.O_RDONLY}
}

// measureBriefly returns the exact size if that is quickly found, else the estimate. Programs then share the node, and
// their locks.
func (n *viewNode) measureBriefly(request context.Context, estimate announced) announced {
	ctx, cancel := context.WithTimeout(request, timelimit.Of(lookupPatience))
	defer cancel()
	if text, ok := estimate.text.(measurableText); ok {
		if size, err := text.SizeContext(ctx); err == nil { // else the next stat goes on, and gets the error
			estimate.bytes, estimate.exact = size, true
		}
	}
	return estimate
}

// stableText is a Text that never shifts without notice. Those of a cluster do, when its cleaner runs.
type stableText interface {
	// Generation changes when the text shifts.
	Generation() uint64
}

// viewFile is a node that embeds viewNode.
type viewFile interface {
	gofs.InodeEmbedder
	view() *viewNode
}

func (n *viewNode) view() *viewNode { return n }

// Open opens the view.
func (n *viewNode) Open(_ context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	if err := n.p.Refresh(); err != nil {
		return nil, 0, n.m.errno("open view", n.p.Name(), err)
	}
	if r := n.reader(); r != nil {
		return n.opened(r.Again()), fuse.FOPEN_DIRECT_IO, 0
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
	if n.open = slices.DeleteFunc(n.open, func(other *viewHandle) bool { return other == h }); len(n.open) == 0 {
		n.told = told{}
	}
}

// reader returns the reader of an open file, or nil.
func (n *viewNode) reader() TextReader {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.open) == 0 {
		return nil
	}
	return n.open[0].r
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
	if r, ok := h.r.(estimatingReader); ok {
		r.SetUpperHalf(h.n.upperHalf(callerID(ctx)))
	}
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
