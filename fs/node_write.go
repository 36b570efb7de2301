package fs

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/schema"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/produce"
)

// newWriter returns a function that makes the Writer behind each open file of a kind. It encodes with the schemas of a
// partition, and values with an ID unless that is zero.
func (m *Mount) newWriter(k kind, to Target, p Partition, id schema.ID) func() Writer {
	encoding := func(f logstore.Format) Writer {
		w := to.NewLineWriter(f)
		lines, isLines := w.(*produce.LineWriter)
		if schemas, ok := m.opts.Schemas.(schemaEncoder); ok && isLines {
			lines.SetEncoder(schemas.EncoderFor(p.TopicPartition(), id))
		}
		return w
	}
	switch k {
	case kindWriteBlob:
		return func() Writer { return to.NewValueWriter(nil) }
	case kindWriteJSONL:
		return func() Writer { return encoding(logstore.FormatJSONL) }
	case kindWriteDecoded:
		return func() Writer { return encoding(logstore.FormatDecoded) }
	case kindWriteTSV:
		return func() Writer { return to.NewLineWriter(logstore.FormatTSV) }
	default:
		return func() Writer { return to.NewLineWriter(logstore.FormatValues) }
	}
}

// writeNode produces what is written to it, to a partition or a topic.
type writeNode struct {
	node
	to   Target
	open func() Writer
	// id is the identity of the file. The file of a key can have several nodes: see versions.
	id gofs.StableAttr
}

// enterWriter looks up a file that produces to a partition or topic.
func (n *node) enterWriter(ctx context.Context, to Target, open func() Writer, id gofs.StableAttr, out *fuse.EntryOut) *gofs.Inode {
	n.m.writeAttr(&out.Attr, to)
	w := &writeNode{node: node{m: n.m}, to: to, open: open, id: id}
	if n.m.info.Slow() {
		// The kernel passes on one write to a node at a time, and the others can't be interrupted. With nodes of their
		// own, writers wait for the cluster together, and share batches.
		return n.NewInode(ctx, w, n.m.nodes.unique(id))
	}
	out.SetEntryTimeout(nameTimeout)
	return n.NewInode(ctx, w, id)
}

func (m *Mount) writeAttr(a *fuse.Attr, to Target) {
	m.owner(a)
	a.Mode = syscall.S_IFREG | 0o444
	if to.Writable() {
		a.Mode |= writable
	}
	a.Mode &^= m.opts.Umask
	a.Nlink = 1
	a.Blksize = optimalIO
	setTime(a, to.ModTime())
}

// Getattr shows an empty file, because what is written is stored elsewhere.
func (n *writeNode) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.m.writeAttr(&out.Attr, n.to)
	return 0
}

// Setattr accepts what shells and tools do to a file that they write, and ignores it: truncation to 0
// or to what was written, new times, and a new mode or owner. A value that is being
// written can really be truncated or extended, as cp does for a file that ends in a hole.
func (n *writeNode) Setattr(ctx context.Context, f gofs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if !n.to.Writable() {
		return syscall.EROFS
	}
	if size, ok := in.GetSize(); ok {
		if errno := n.truncate(f, int64(size)); errno != 0 {
			return errno
		}
	}
	if n.refusesAccessChange(ctx, in, n.m.writing.isOpen(n.id)) {
		return syscall.EPERM
	}
	n.m.writeAttr(&out.Attr, n.to)
	return 0
}

func (n *writeNode) truncate(f gofs.FileHandle, size int64) syscall.Errno {
	h, ok := f.(*writeHandle)
	if !ok || h.value == nil {
		if size != 0 && (!ok || size != h.written.Load()) {
			return n.errno("truncate", fmt.Errorf("records can only be appended, so truncate only to 0: %w", syscall.EINVAL))
		}
		return 0
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.emptied = h.emptied || size == 0
	return n.errno("truncate", h.value.Truncate(size))
}

// errno is like Mount.errno, for an error of this file.
func (n *writeNode) errno(operation string, err error) syscall.Errno {
	if err == nil {
		return 0
	}
	return n.m.errno(operation, n.Path(nil), err)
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
	}
	return n.handle(ctx, flags), fuse.FOPEN_DIRECT_IO, 0
}

func (n *writeNode) handle(ctx context.Context, flags uint32) *writeHandle {
	h := &writeHandle{
		n: n, by: n.newOpenFile(ctx, flags), w: n.open(), sync: flags&(syscall.O_DSYNC|syscall.O_SYNC) != 0,
		appends: flags&syscall.O_APPEND != 0, emptied: flags&syscall.O_TRUNC != 0,
	}
	h.memoryShare = memoryShare{of: &n.m.memory, unlimited: true}
	if w, ok := h.w.(interface{ SetHost(produce.Host) }); ok {
		w.SetHost(h)
	}
	if h.value, _ = h.w.(ValueWriter); h.value != nil {
		h.process = processField(fmt.Sprint(callerID(ctx)), "Tgid")
	} else if _, batches := h.w.(*produce.BatchWriter); n.m.opts.WriteBehind && !h.sync && !batches {
		h.behind = &writeBehind{
			produce: h.produceBehind, report: func(err error) { _ = n.errno("append", err) }, // the next request gets the errno
			room: leastBehind, hurry: make(chan struct{}, 1), memory: memoryShare{of: &n.m.memory},
		}
	}
	n.m.writing.add(h, n.id)
	return h
}

// writeHandle is a writeNode that is open. Each handle has its own unfinished record.
type writeHandle struct {
	n       *writeNode
	file    *writtenFile
	sync    bool
	appends bool // O_APPEND: the kernel's offsets must be ignored
	// writes is the number of writes in progress. They hold mu while they wait for a cluster.
	writes atomic.Int32
	// written is how many bytes were taken.
	written atomic.Int64
	// behind is nil unless writes return before their lines are stored. While it has any, only it may use w.
	behind *writeBehind

	mu sync.Mutex
	memoryShare
	by openFile
	w  Writer
	// value is w if everything that is written becomes a single value, otherwise nil.
	value ValueWriter
	wrote bool
	// process is the process that opened the file. It is only set if value is. openedAt is
	// writeHandles.count at that time.
	process  string
	openedAt int
	// emptied is set if the file was created or truncated to 0. If nothing is written, the
	// value is empty.
	emptied bool
	// unlinked is set when the file is deleted. Then nothing is produced any more.
	unlinked bool
}

// Warn implements produce.Host.
func (h *writeHandle) Warn(line int64, message, detail string) {
	h.n.m.warn(h.n.Path(nil), line, message, detail)
}

// Write produces what is written. The offset only matters within a value.
func (h *writeHandle) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	if h.n.to.Deleted() {
		return 0, h.n.errno("append", logstore.ErrDeleted)
	}
	if h.behind == nil {
		h.prepare(ctx)
	}
	h.writes.Add(1)
	defer h.writes.Add(-1)
	h.mu.Lock()
	h.by.user, h.wrote = callerID(ctx), true
	n, err := h.write(ctx, data, off)
	h.mu.Unlock()
	h.written.Add(int64(n))
	h.noteWriter(ctx)
	return uint32(n), h.n.errno("append", err)
}

func (h *writeHandle) prepare(ctx context.Context) {
	if to, ok := h.n.to.(source.PreparedTarget); ok {
		to.Prepare(ctx)
	}
}

// produceBehind produces lines for which no request waits.
func (h *writeHandle) produceBehind(lines []byte) (int, error) {
	h.prepare(context.Background())
	return h.w.WriteContext(context.Background(), lines)
}

// awaitBehind returns when the complete lines of earlier writes are stored.
func (h *writeHandle) awaitBehind(ctx context.Context, operation string) syscall.Errno {
	if h.behind == nil {
		return 0
	}
	return h.n.errno(operation, h.behind.wait(ctx))
}

// noteWriter lets the caller set attributes, if the file has taken something.
func (h *writeHandle) noteWriter(ctx context.Context) {
	if h.written.Load() > 0 {
		h.n.m.writers.add(ctx, h.n.id.Ino)
	}
}

func (h *writeHandle) write(ctx context.Context, data []byte, off int64) (int, error) {
	if h.behind != nil {
		return h.behind.write(ctx, data)
	}
	if h.value != nil {
		h.n.m.writing.noteWrite(h)
	}
	if h.value != nil && !h.appends {
		return h.value.WriteAt(data, off)
	}
	n, err := h.w.WriteContext(ctx, data)
	if n > 0 {
		return n, nil // write(2) returns only one of them; the program writes the rest, and gets the error then
	}
	return 0, err
}

// Fsync makes durable what was appended. It also works on a file that is open for reading only,
// because sync(1) opens it that way.
func (n *writeNode) Fsync(ctx context.Context, f gofs.FileHandle, flags uint32) syscall.Errno {
	if h, ok := f.(*writeHandle); ok {
		return h.Fsync(ctx, flags)
	}
	for _, h := range n.m.writing.all() {
		if h.n.id != n.id {
			continue
		}
		if errno := h.awaitBehind(ctx, "fsync"); errno != 0 {
			return errno
		}
	}
	return n.m.sync(n.to)
}

// sync makes durable what was appended to a partition or topic.
func (m *Mount) sync(to Target) syscall.Errno {
	return m.errno("fsync", to.Name(), to.Sync())
}

// Read reads a value that is being written. Other files are empty.
func (h *writeHandle) Read(_ context.Context, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.value == nil {
		return reply{}, 0
	}
	return reply{b: b[:h.value.ReadAt(b, off)]}, 0
}

// Fsync makes durable what was appended. A value that is still being written becomes durable when
// the file is closed.
func (h *writeHandle) Fsync(ctx context.Context, _ uint32) syscall.Errno {
	if errno := h.awaitBehind(ctx, "fsync"); errno != 0 {
		return errno
	}
	h.mu.Lock()
	h.sync = h.sync || h.value != nil
	h.mu.Unlock()
	return h.n.m.errno("fsync", h.n.to.Name(), h.n.to.Sync())
}

// Flush is called at each close(2). It finishes the record, unless a process that may continue to
// write has the file open. If a process wrote a value through several open files, closing the
// last one finishes it.
func (h *writeHandle) Flush(ctx context.Context) syscall.Errno {
	h.noteWriter(ctx)
	if h.value == nil {
		return h.closedBy(ctx)
	}
	var failed syscall.Errno
	for _, o := range h.n.m.writing.ofProcess(h) {
		if errno := o.closedBy(ctx); errno != 0 {
			failed = errno
		}
	}
	return failed
}

// closedBy finishes the record when a thread closes the file. If klogfs can't see the thread, it
// does so at once: this is the last chance to return an error.
func (h *writeHandle) closedBy(ctx context.Context) syscall.Errno {
	if h.writes.Load() > 0 { // the writer still has the file open
		return h.awaitBehind(ctx, "append at close")
	}
	pid := callerID(ctx)
	return h.finish(ctx, func() bool { return h.w.Pending() && (pid == 0 || h.by.isLastClose(pid)) })
}

// Release finishes the record, because nobody can write any more. If the file was truncated and
// nothing was written, it produces an empty value. Flush can't do that, because a shell closes a
// copy of its descriptor before it writes. There is no empty value either if the process has
// opened the file again and written there, as some versions of cp do.
func (h *writeHandle) Release(ctx context.Context) syscall.Errno {
	defer func() {
		h.n.m.writing.remove(h)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.release()
	}()
	if h.behind != nil { // nothing may end this wait: until then, the writer's memory is in use
		ctx = context.WithoutCancel(ctx)
	}
	return h.finish(ctx, func() bool {
		return h.w.Pending() || h.value != nil && !h.wrote && h.emptied && !h.n.m.writing.rewritten(h)
	})
}

// finish produces the unfinished record if due returns true.
func (h *writeHandle) finish(ctx context.Context, due func() bool) syscall.Errno {
	h.mu.Lock()
	if errno := h.awaitBehind(ctx, "append at close"); errno != 0 {
		h.mu.Unlock()
		return errno
	}
	if !due() || h.unlinked {
		h.mu.Unlock()
		return 0
	}
	err := h.w.FlushContext(ctx)
	sync := h.sync
	h.mu.Unlock() // other threads that write to the same open file must not wait for the disk
	if err == nil && sync {
		err = h.n.to.Sync()
	}
	return h.n.errno("append at close", err)
}
