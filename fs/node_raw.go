package fs

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"path"
	"slices"
	"strconv"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/raw"
)

// rawNode is raw/, which shows the store as a single log directory.
type rawNode struct {
	dirNode
	store source.RawStore
}

// umask returns the mode bits that a file or directory lacks. Without AllowOther, the kernel keeps other users out whatever the
// modes are. But copies of raw/ have only their modes to protect them.
func (m *Mount) umask(isRaw bool) uint32 {
	if isRaw && !m.opts.AllowOther {
		return m.opts.Umask | 0o077
	}
	return m.opts.Umask
}

func idRawRoot(name string) gofs.StableAttr {
	return namedInode(syscall.S_IFREG, 0, kindRawRootFile, name)
}

// Lookup finds a partition, or a file at the root of the log directory.
func (n *rawNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if slices.Contains(logstore.RootFileNames, name) {
		read := func(context.Context) (content, error) {
			f, err := n.store.RootFile(name)
			return content{f.Content, f.ModTime}, err
		}
		file := &contentNode{node: node{m: n.m}, extraMode: ownerWritable, isRaw: true}
		return n.enterSmallFile(ctx, idRawRoot(name), read, file, out)
	}
	p, errno := n.m.partition(ctx, name)
	if errno != 0 {
		return nil, errno
	}
	raw, ok := p.(source.RawPartition)
	if !ok {
		return nil, syscall.ENOENT
	}
	dir := &rawPartitionNode{dirNode{node: node{m: n.m}, isRaw: true}, raw}
	return n.enterDir(ctx, dir, inode(syscall.S_IFDIR, p.ID(), kindRawPartition, 0), out), 0
}

// hasWholeRaw reports whether raw/ can be listed.
func (m *Mount) hasWholeRaw() bool { return m.can.Raw != nil && !m.info.IsSelection }

var errPartialRaw = errors.New("the mount shows only some topics, so a copy of raw/ would be no backup; " +
	"mount without --topic and --exclude, or copy the segments/ of a partition")

// Opendir fails for some topics. With an empty listing, rsync --delete would empty an earlier copy.
func (n *rawNode) Opendir(context.Context) syscall.Errno {
	if n.m.hasWholeRaw() {
		return 0
	}
	n.m.refused(tree.RawDir, errPartialRaw)
	return syscall.EPERM
}

// Readdir lists the log directory.
func (n *rawNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	var entries []fuse.DirEntry
	for _, name := range n.store.RootFiles() {
		entries = append(entries, entry(name, idRawRoot(name)))
	}
	for _, p := range n.m.store.Partitions(ctx) {
		entries = append(entries, entry(p.Name(), inode(syscall.S_IFDIR, p.ID(), kindRawPartition, 0)))
	}
	if err := n.store.CheckLogDirs(); err != nil {
		return nil, n.m.listingErrno(tree.RawDir, err)
	}
	return listEntries(entries...)
}

// listingErrno reports why a directory in raw/ can't be listed. The errno is always EIO: glibc takes ENOENT for the end of the
// listing, and rsync --delete would then empty its copy.
func (m *Mount) listingErrno(name string, err error) syscall.Errno {
	m.log.Error("list", slog.String("name", name), slog.Any("cause", err))
	m.refused(name, err)
	return syscall.EIO
}

// rawPartitionNode is a partition's directory in raw/, with its segments.
type rawPartitionNode struct {
	dirNode
	p source.RawPartition
}

// Deleted implements kernel.Deletable.
func (n *rawPartitionNode) Deleted() bool { return n.p.Deleted() }

// HasEndlessNames implements kernel.EndlessDir.
func (*rawPartitionNode) HasEndlessNames() {}

// DeletedErrno returns the errno for a directory whose partition was deleted, 0 if it wasn't. If
// there is a new partition with the same name, ESTALE makes the kernel look it up.
func (n *rawPartitionNode) DeletedErrno(ctx context.Context) syscall.Errno {
	if !n.p.Deleted() {
		return 0
	}
	if _, err := n.m.store.Partition(ctx, n.p.TopicPartition()); err != nil {
		return syscall.ENOENT
	}
	return syscall.ESTALE
}

// errnoUnlessDeleted returns the errno for an error, or DeletedErrno if the partition was
// deleted.
func (n *rawPartitionNode) errnoUnlessDeleted(ctx context.Context, operation, name string, err error) syscall.Errno {
	if errno := n.DeletedErrno(ctx); errno != 0 {
		return errno
	}
	return n.m.errno(operation, name, err)
}

// rawID returns the identity of a file. A growing file gets a new one when it is sealed, because
// the kernel reads sealed files from the disk. A file that a broker's cleaner has replaced gets a
// new one, too. That includes the inode number, by which klogfs cat notices the replacement.
func (n *rawPartitionNode) rawID(f raw.File) gofs.StableAttr {
	if f.Sealed {
		return namedInode(syscall.S_IFREG, n.p.ID(), kindRawSealed, f.Name, strconv.FormatUint(f.Inode, 10))
	}
	return inode(syscall.S_IFREG, n.p.ID(), kindRawGrowing, f.Number())
}

// Lookup finds a file.
func (n *rawPartitionNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if errno := n.m.await(ctx, n.p); errno != 0 {
		return nil, errno
	}
	err := n.m.refresh(ctx, n.p)
	var f raw.File
	if err == nil {
		f, err = n.p.RawFile(name)
	}
	if err != nil {
		return nil, n.errnoUnlessDeleted(ctx, "look up", n.p.Name()+"/"+name, err)
	}
	file := &rawFileNode{node{m: n.m}, n.p, name, f.Sealed, f.Inode}
	file.attr(&out.Attr, f.Size, f.ModTime)
	if f.Sealed {
		out.SetAttrTimeout(nameTimeout)
	}
	return n.NewInode(ctx, file, n.rawID(f)), 0
}

// Readdir lists the files.
func (n *rawPartitionNode) Readdir(ctx context.Context) (gofs.DirStream, syscall.Errno) {
	if errno := n.m.await(ctx, n.p); errno != 0 {
		return nil, errno
	}
	err := n.m.refresh(ctx, n.p)
	var files []raw.File
	if err == nil {
		files, err = n.p.RawFiles()
	}
	name := path.Join(tree.RawDir, n.p.Name())
	if gone := n.m.can.Raw.CheckLogDirs(); gone != nil {
		return nil, n.m.listingErrno(name, gone)
	}
	if err != nil {
		_, _ = n.m.store.Partition(ctx, n.p.TopicPartition()) // so that the store notices if a broker has deleted it
		if errno := n.DeletedErrno(ctx); errno != 0 {
			return nil, errno
		}
		return nil, n.m.listingErrno(name, err)
	}
	entries := make([]fuse.DirEntry, 0, len(files))
	for _, f := range files {
		entries = append(entries, entry(f.Name, n.rawID(f)))
	}
	return listEntries(entries...)
}

// rawFileNode is a file of a partition's log.
type rawFileNode struct {
	node
	p         source.RawPartition
	name      string
	sealed    bool
	diskInode uint64
}

// attr fills in the attributes of a file in raw/. Its mode is the one that a copy needs so
// that a broker can use it. The file itself can't be opened for writing.
func (n *rawFileNode) attr(a *fuse.Attr, size int64, modified time.Time) {
	n.m.fileAttr(a, size, modified)
	a.Mode |= ownerWritable
	a.Mode &^= n.m.umask(true)
	if !n.sealed || !n.m.passthrough(n.p.LogDir()) { // without requests, a buffer that fits the processor's cache is faster
		setBlockSize(a)
	}
}

// Getattr returns the current attributes.
func (n *rawFileNode) Getattr(_ context.Context, f gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	if h, ok := f.(*rawHandle); ok {
		n.attr(&out.Attr, h.r.Size(), h.r.ModTime())
		return 0
	}
	file, err := n.p.RawFile(n.name)
	if err != nil {
		return n.m.errno("stat", n.p.Name()+"/"+n.name, err)
	}
	n.attr(&out.Attr, file.Size, file.ModTime)
	return 0
}

// Open opens the file. If possible, the kernel reads a sealed file without klogfs. Otherwise
// klogfs reads it, and the kernel caches the pages.
func (n *rawFileNode) Open(_ context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	r, err := n.p.OpenRaw(n.name)
	if err != nil {
		return nil, 0, n.m.errno("open", n.p.Name()+"/"+n.name, err)
	}
	if !n.sealed {
		return &rawHandle{n, r}, fuse.FOPEN_DIRECT_IO, 0
	}
	if !r.Sealed() || r.Inode() != n.diskInode {
		r.Close() // the kernel must look up the name again
		return nil, 0, syscall.ESTALE
	}
	h := &sealedHandle{rawHandle{n, r}}
	if !n.m.passthrough(n.p.LogDir()) {
		return &h.rawHandle, fuse.FOPEN_KEEP_CACHE, 0
	}
	return h, fuse.FOPEN_KEEP_CACHE, 0
}

// rawHandle is a rawFileNode that is open.
type rawHandle struct {
	n *rawFileNode
	r *raw.Reader
}

// Read reads the file.
func (h *rawHandle) Read(_ context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	size := min(int64(len(dest)), h.r.Size()-off)
	if size <= 0 {
		return reply{}, 0
	}
	if fd := h.r.Fd(); fd >= 0 && size >= spliceFrom && size <= spliceTo {
		return fuse.ReadResultFd(uintptr(fd), off, int(size)), 0
	}
	n, err := h.r.ReadAt(dest[:size], off)
	if err != nil && (n == 0 || !errors.Is(err, io.EOF)) { // the kernel would take a short read for the end
		return nil, h.n.m.errno("read", h.n.p.Name()+"/"+h.n.name, err)
	}
	return reply{b: dest[:n]}, 0
}

// Release closes the file.
func (h *rawHandle) Release(context.Context) syscall.Errno {
	h.r.Close()
	return 0
}

// sealedHandle is a file that the kernel can read without klogfs.
type sealedHandle struct{ rawHandle }

var _ gofs.FilePassthroughFder = (*sealedHandle)(nil)

// PassthroughFd returns the file descriptor for the kernel.
func (h *sealedHandle) PassthroughFd() (int, bool) { return h.r.Fd(), true }
