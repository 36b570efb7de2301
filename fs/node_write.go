package fs

import (
	"context"
	"path"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/fs/internal/writing"
	"klogfs/internal/schema"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// newWriter returns a function that makes the Writer behind each open file of a kind. It encodes with the schemas of a
// partition, and values with an ID unless that is zero.
func (m *Mount) newWriter(k kind, to source.Target, p source.Partition, id schema.ID) func() source.Writer {
	encoding := func(f format.Format) source.Writer {
		w := to.NewLineWriter(f)
		lines, isLines := w.(*produce.LineWriter)
		if schemas, ok := m.opts.Schemas.(schemaEncoder); ok && isLines {
			encoder := schemas.EncoderFor(p.TopicPartition(), id)
			ctx, topic := context.Background(), p.TopicPartition().Topic // the reads have their own time limit
			m.recent.AllowPlainJSON(ctx, encoder, topic)
			m.recent.GuardHeaders(ctx, encoder, topic)
			lines.SetEncoder(m.interruptible(encoder))
		}
		return w
	}
	switch k {
	case kindWriteBlob:
		return func() source.Writer { return to.NewValueWriter(nil) }
	case kindWriteJSONL:
		return func() source.Writer { return encoding(format.JSONL) }
	case kindWriteDecoded:
		return func() source.Writer { return encoding(format.Decoded) }
	case kindWriteTSV:
		return func() source.Writer { return to.NewLineWriter(format.TSV) }
	default:
		return func() source.Writer { return to.NewLineWriter(format.Values) }
	}
}

// writeNode produces what is written to it, to a partition or a topic.
type writeNode struct {
	node
	path string
	to   source.Target
	open func() source.Writer
	// id is the identity of the file. The file of a key can have several nodes: see versions.
	id gofs.StableAttr
	// guest is nil unless the node is for one user, who is shown as its owner.
	guest *guest
}

// enterWriter looks up a file that produces to a partition or topic.
func (n *node) enterWriter(ctx context.Context, name string, to source.Target, open func() source.Writer, id gofs.StableAttr, out *fuse.EntryOut) *gofs.Inode {
	w := &writeNode{node: node{m: n.m}, path: path.Join(n.Path(nil), name), to: to, open: open, id: id, guest: n.m.guestOf(ctx, id)}
	w.attr(ctx, &out.Attr)
	if n.m.info.Slow() || kernel.Of(ctx).IsRetry {
		// The kernel passes on one write to a node at a time, and the others can't be interrupted. With nodes of their
		// own, writers wait for the cluster together, and share batches. For retries, see twins.go in package writing.
		return n.NewInode(ctx, w, n.m.nodes.unique(id))
	}
	if !n.m.hasGuests() {
		out.SetEntryTimeout(nameTimeout)
	}
	return n.NewInode(ctx, w, w.guest.identify(n.m.writing.SharedNode(id)))
}

// Deleted implements kernel.Deletable.
func (n *writeNode) Deleted() bool { return n.to.Deleted() }

// Path returns the path in the mount. go-fuse forgets it when a lookup returns another node.
func (n *writeNode) Path(*gofs.Inode) string { return n.path }

// attr fills in the attributes. The file is empty, because what is written is stored elsewhere. Only a program that has
// just copied to it sees its copy: rclone compares the size, and would otherwise copy again.
func (n *writeNode) attr(ctx context.Context, a *fuse.Attr) {
	n.m.owner(a)
	a.Mode = syscall.S_IFREG | 0o444
	if n.to.Writable() {
		a.Mode |= writable
	}
	a.Mode &^= n.m.opts.Umask
	a.Nlink = 1
	a.Blksize = optimalIO
	setTime(a, n.to.ModTime())
	if copied, ok := n.m.writing.Writers.CopyOf(ctx, n.id.Ino); ok {
		setSize(a, copied.Size)
		setTime(a, copied.When) // if that changed, rclone would read the copy to compare it
	}
	n.guest.own(a)
}

// Getattr returns the attributes. It notes the size, because the caller may append there.
func (n *writeNode) Getattr(ctx context.Context, f gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.attr(ctx, &out.Attr)
	if errno := n.showOwnSize(ctx, f, &out.Attr); errno != 0 {
		return errno
	}
	if h, ok := f.(writing.Handle); ok && kernel.Of(ctx).Seeks {
		if end, ok := h.SeekEnd(); ok {
			setSize(&out.Attr, end)
		}
	}
	n.m.writing.Show(ctx, n.id.Ino, int64(out.Size))
	return 0
}

// showOwnSize sets the size of the value that the caller is writing, if there is one.
func (n *writeNode) showOwnSize(ctx context.Context, f gofs.FileHandle, a *fuse.Attr) syscall.Errno {
	size, isOwn, err := n.m.writing.SizeFor(ctx, n.id, n.StableAttr(), f)
	if isOwn {
		setSize(a, size)
	}
	return n.m.errno("stat", n.path, err)
}

// Setattr accepts what shells and tools do to a file that they write, and ignores it: truncation to 0
// or to what was written, new times, and a new mode or owner. A value that is being
// written can really be truncated or extended, as cp does for a file that ends in a hole.
func (n *writeNode) Setattr(ctx context.Context, f gofs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if !n.to.Writable() {
		return syscall.EROFS
	}
	if size, ok := in.GetSize(); ok {
		if errno := n.truncate(ctx, f, int64(size)); errno != 0 {
			return errno
		}
	}
	if n.refusesAccessChange(ctx, in, n.m.writing.IsOpen(n.id)) {
		return n.refuse(n.path, errFixedAccess)
	}
	n.attr(ctx, &out.Attr)
	return 0
}

func (n *writeNode) truncate(ctx context.Context, f gofs.FileHandle, size int64) syscall.Errno {
	if h, ok := f.(writing.Handle); ok {
		return h.Truncate(ctx, size)
	}
	if size != 0 {
		return n.m.errno("truncate", n.path, writing.ErrTruncate)
	}
	return 0
}

// Open opens the file for writing. Opening it for reading works as well, because some tools open
// all files of a tree, but there is nothing to read.
func (n *writeNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	switch {
	case !n.to.Writable() && flags&syscall.O_ACCMODE != syscall.O_RDONLY:
		return nil, 0, syscall.EROFS
	case n.to.Deleted():
		return nil, 0, syscall.ESTALE
	case flags&syscall.O_ACCMODE == syscall.O_RDONLY:
		return &contentHandle{}, fuse.FOPEN_DIRECT_IO, 0
	case n.m.admitGuest(ctx, n.id, flags) && n.guest == nil:
		return nil, 0, syscall.ESTALE // the kernel looks up the name again
	}
	h, errno := n.handle(ctx, flags)
	return h, fuse.FOPEN_DIRECT_IO, errno
}

func (n *writeNode) handle(ctx context.Context, flags uint32) (writing.Handle, syscall.Errno) {
	n.m.forgetLooks(kernel.Thread(ctx))
	return n.m.writing.Open(ctx, writing.Node{
		Path: n.path, To: n.to, NewWriter: n.open, File: n.id, ID: n.StableAttr(), InProc: n.descriptor(flags), IsGuest: n.guest != nil,
	}, flags)
}

// Fsync makes durable what was appended. It also works on a file that is open for reading only,
// because sync(1) opens it that way.
func (n *writeNode) Fsync(ctx context.Context, f gofs.FileHandle, flags uint32) syscall.Errno {
	if h, ok := f.(writing.Handle); ok {
		return h.Fsync(ctx, flags)
	}
	if errno := n.m.writing.AwaitBehind(ctx, func(open *writing.Node) bool { return open.File == n.id }); errno != 0 {
		return errno
	}
	return n.m.sync(ctx, n.to)
}

// sync makes durable what was appended to a partition or topic.
func (m *Mount) sync(ctx context.Context, to source.Target) syscall.Errno {
	if err := m.awaitClosed(ctx, writing.TopicOf(to)); err != nil {
		return toErrno(err)
	}
	return m.errno("fsync", to.Name(), to.Sync())
}
