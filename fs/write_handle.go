package fs

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/internal/source/recent"
	"klogfs/logstore"
	"klogfs/logstore/produce"
)

// writeHandle is a writeNode that is open. Each handle has its own unfinished record.
type writeHandle struct {
	n    *writeNode
	file *writtenFile
	sync bool
	// appends is set by O_APPEND, which make adds to a file that is open already. The kernel's offsets must then be ignored.
	appends atomic.Bool
	// writes is the number of writes in progress. They hold mu while they wait for a cluster.
	writes atomic.Int32
	// size is the size that an ordinary file would have.
	size atomic.Int64
	// soughtEnd is set if lseek(2) has asked for the size since the last write.
	soughtEnd atomic.Bool
	// idle is set if a descriptor was closed since the last write, and no record is unfinished.
	idle atomic.Bool
	by   *caller.File
	late kernel.Release
	// behind is nil unless writes return before their lines are stored.
	behind   *writeBehind
	failures failures
	// look compares lines with the topic's records. It is nil for other writers.
	look *recent.Look

	mu sync.Mutex
	memoryShare
	// request is the context of the last request that has used w.
	request context.Context
	w       Writer
	// value is w if everything that is written becomes a single value, otherwise nil.
	value ValueWriter
	wrote bool
	order writeOrder
	// stopped fails all later writes.
	stopped error
	// closeErrno is set if a close has lost the record. Until the next write, all closes fail: the first one may have been
	// that of a child, which has only inherited the file.
	closeErrno syscall.Errno
	// openedAt is writeHandles.count when the file was opened.
	openedAt int
	// emptied is set if the file was created or truncated to 0. If nothing is written, the
	// value is empty, unless emptyErr says why it isn't.
	emptied  bool
	emptyErr error
	// replacedBy is the program that has opened the blob again and written there, or nil.
	replacedBy atomic.Pointer[string]
	// unlinked is set when the file is deleted. Then nothing is produced any more.
	unlinked bool
}

func (n *writeNode) handle(ctx context.Context, flags uint32) *writeHandle {
	h := &writeHandle{
		n: n, w: n.open(), sync: flags&(syscall.O_DSYNC|syscall.O_SYNC) != 0,
		emptied: flags&syscall.O_TRUNC != 0,
	}
	h.appends.Store(flags&syscall.O_APPEND != 0)
	h.memoryShare = memoryShare{of: &n.m.memory, unlimited: true}
	h.value, _ = h.w.(ValueWriter)
	guess := caller.GuessHidden
	if _, hasLines := h.w.(*produce.LineWriter); hasLines {
		guess = caller.GuessNever
	}
	h.by = caller.Open(n.descriptor(flags), kernel.Thread(ctx), guess)
	h.by.HasOwnNode = true
	if key, ok := h.w.(*keyWriter); ok {
		key.h = h
		key.replaces = h.emptied
	}
	h.checkPlacement()
	var host produce.Host = h
	if _, hasLines := h.w.(*produce.LineWriter); hasLines && n.m.opts.WriteBehind && !h.sync {
		host = h.startBehind()
	}
	if w, ok := h.w.(interface{ SetHost(produce.Host) }); ok {
		w.SetHost(host)
	}
	n.m.writers.add(ctx, n.id.Ino) // the file looks empty again
	n.m.writing.add(h, n.id)
	return h
}

// Warn implements produce.Host.
func (h *writeHandle) Warn(line int64, message, detail string) {
	h.n.m.warn(h.n.Path(nil), line, message, detail)
}

// Predecessors tells the writer how many processes have written the last line, or 0 if the caller is one of them.
func (h *writeHandle) Predecessors() int {
	if h.by.Workers.Has(h.by.User()) {
		return 0
	}
	return h.by.Workers.Count()
}

// Write produces what is written.
func (h *writeHandle) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	h.n.m.late.remove(h)
	if h.value == nil {
		h.n.m.late.await(ctx, h.n.to, kernel.ReleaseWait/5) // briefly, because the kernel holds back other writes meanwhile
	}
	h.prepare(ctx)
	h.writes.Add(1)
	defer h.writes.Add(-1)
	h.mu.Lock()
	h.by.SetUser(kernel.Thread(ctx))
	h.request = ctx
	h.wrote = true
	h.closeErrno = 0
	h.idle.Store(false)
	continues := h.w.Pending()
	n, err := h.write(ctx, data, off)
	if hasNewline := h.value == nil && bytes.IndexByte(data, '\n') >= 0; hasNewline || !continues && err == nil {
		h.by.ForgetWorkers()
	}
	if err != nil || h.w.Pending() {
		h.by.Workers.Add(h.by.User())
	}
	h.failures.setLast(err)
	h.mu.Unlock()
	h.noteWriter(ctx)
	errno := h.errno("append", err)
	if n > 0 {
		return uint32(n), 0 // write(2) returns only one of them; the program writes the rest, and gets the error then
	}
	return 0, errno
}

func (h *writeHandle) write(ctx context.Context, data []byte, off int64) (int, error) {
	if h.n.to.Deleted() {
		return 0, logstore.ErrDeleted
	}
	if h.value != nil {
		h.n.m.writing.noteWrite(h)
	}
	if h.value != nil && h.by.SharesNode {
		h.replaceEmptyBlobs(h.isOnNodeOf)
	}
	if h.appends.Load() || kernel.Of(ctx).Appends {
		h.appends.Store(true)
		off = h.size.Load()
	} else if h.value != nil {
		return h.writeValueAt(data, off)
	}
	h.checkOrder(off)
	if h.stopped != nil {
		return 0, h.stopped
	}
	n, err := h.w.WriteContext(ctx, data)
	h.size.Store(off + int64(n))
	h.order.note(h.by.User(), off+int64(n))
	return n, err
}

func (h *writeHandle) truncateValue(ctx context.Context, size int64) syscall.Errno {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.emptied = h.emptied || size == 0
	h.wrote = h.wrote || size > 0
	h.idle.Store(false)
	h.by.Workers.Add(kernel.Thread(ctx))
	h.size.Store(size)
	h.order.first = min(h.order.first, size)
	return h.errno("truncate", h.value.Truncate(size-h.order.first))
}

func (h *writeHandle) prepare(ctx context.Context) {
	if to, ok := h.n.to.(source.PreparedTarget); ok {
		to.Prepare(ctx)
	}
}

// awaitBehind returns when the complete lines of earlier writes are stored.
func (h *writeHandle) awaitBehind(ctx context.Context, operation string) syscall.Errno {
	if h.behind == nil {
		return 0
	}
	return h.n.errno(operation, h.behind.wait(ctx))
}

// noteWriter lets the caller set attributes and see the size, if the file has taken something.
func (h *writeHandle) noteWriter(ctx context.Context) {
	if h.n.guest != nil { // a copy may take longer than a guest is remembered
		h.n.m.guests.add(ctx, h.n.id.Ino)
	}
	switch size := h.size.Load(); {
	case size > 0 && h.appends.Load():
		h.n.m.writers.add(ctx, h.n.id.Ino)
	case size > 0:
		h.n.m.writers.addCopy(ctx, h.n.id.Ino, size)
	}
}

// Read reads a value that is being written. Other files are empty.
func (h *writeHandle) Read(_ context.Context, b []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.value == nil {
		return reply{}, 0
	}
	return reply{b: b[:h.value.ReadAt(b, off-h.order.first)]}, 0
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
	err := h.n.to.Sync()
	if err != nil {
		h.failures.setLast(fmt.Errorf("%w; %w", err, produce.ErrUnconfirmed))
		h.mu.Lock()
		if h.sync && h.value == nil { // this fails a write whose records are in the log, and the program may repeat it
			h.stopped = fmt.Errorf("this open file takes no more after a failed sync: %w", err)
		}
		h.mu.Unlock()
	}
	return h.n.m.errno("fsync", h.n.to.Name(), err)
}
