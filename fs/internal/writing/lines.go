package writing

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/logstore/produce"
)

// lines is an open file that takes lines or record batches. Each is stored when it is complete.
type lines struct {
	*handle
	// behind is nil unless writes return before their lines are stored.
	behind *writeBehind

	// mu guards order and stopped, which fails all later writes.
	order   writeOrder
	stopped error
}

var _ gofs.FileSetlker = (*lines)(nil)

func newLines(common *handle, flags uint32) *lines {
	h := &lines{handle: common}
	h.order.emptied = flags&syscall.O_TRUNC != 0
	host := h.host()
	host.Predecessors = h.Predecessors
	host.Amend = h.Amend
	router := h.route()
	if _, hasLines := h.w.(*produce.LineWriter); hasLines && h.all.opts.WriteBehind && !h.sync {
		h.startBehind(router)
		host.Queue = h.behind.Queue
	}
	setHost(h.w, host)
	return h
}

// Predecessors tells the writer how many processes have written the last line, or 0 if the caller is one of them.
func (h *lines) Predecessors() int {
	if h.by.Workers.Has(h.by.User()) {
		return 0
	}
	return h.by.Workers.Count()
}

// Write produces the lines that end in the data.
func (h *lines) Write(ctx context.Context, data []byte, off int64) (uint32, syscall.Errno) {
	h.expectNoRelease()
	const briefly = kernel.ReleaseWait / 5 // the kernel holds back other writes meanwhile
	if errno := h.all.awaitClosed(ctx, h.node.topic(), briefly); errno != 0 {
		return 0, errno
	}
	return h.write(ctx, bytes.IndexByte(data, '\n') >= 0, func() (int, error) {
		if h.appends.Load() {
			off = h.size.Load()
		}
		h.checkOrder(off)
		if h.stopped != nil {
			return 0, h.stopped
		}
		n, err := h.w.WriteContext(ctx, data)
		h.size.Store(off + int64(n))
		h.order.note(h.by.User(), off+int64(n))
		return n, err
	})
}

// Read reads nothing: what is written is stored elsewhere.
func (*lines) Read(context.Context, []byte, int64) (fuse.ReadResult, syscall.Errno) {
	return fuse.ReadResultData(nil), 0
}

// ErrTruncate is the error for a size that a file of records can't get.
var ErrTruncate = fmt.Errorf("records can only be appended, so truncate only to 0: %w", syscall.EINVAL)

// Truncate accepts 0 and the size that was written, as Python's truncate() passes it. It changes nothing.
func (h *lines) Truncate(_ context.Context, size int64) syscall.Errno {
	written := h.size.Load()
	switch {
	case size == 0:
		h.mu.Lock()
		defer h.mu.Unlock()
		h.order.first = 0 // the program may begin again
		h.order.emptied = true
	case h.by.Mode == syscall.O_RDWR && written == 0: // dd seek=N truncates to where it begins
	case size != written:
		return h.all.mount.Fail("truncate", h.node.Path, ErrTruncate)
	}
	return 0
}

// Fsync makes the complete lines durable.
func (h *lines) Fsync(ctx context.Context, _ uint32) syscall.Errno {
	if errno := h.awaitBehind(ctx, "fsync"); errno != 0 {
		return errno
	}
	errno, err := h.syncLog()
	if err != nil && h.sync { // this fails a write whose records are in the log, and the program may repeat it
		h.mu.Lock()
		defer h.mu.Unlock()
		h.stopped = fmt.Errorf("this open file takes no more after a failed sync: %w", err)
	}
	return errno
}

// Setlk keeps the next holder of a lock from overtaking the lines that were written behind.
func (h *lines) Setlk(ctx context.Context, _ uint64, lock *fuse.FileLock, _ uint32) syscall.Errno {
	if lock.Typ != syscall.F_UNLCK {
		return 0
	}
	return h.awaitBehind(ctx, "unlock")
}

// Flush ends the last line, unless a process that may continue it has the file open.
func (h *lines) Flush(ctx context.Context) syscall.Errno {
	errno := h.close(ctx, h.endsRecord)
	behind := h.awaitBehindAtClose(ctx)
	return cmp.Or(errno, behind)
}

// Release ends the last line.
func (h *lines) Release(ctx context.Context) syscall.Errno {
	return h.end(ctx, func(ctx context.Context) syscall.Errno {
		errno := h.finish(ctx, h.w.Pending)
		behind := h.awaitBehindAtClose(ctx)
		return cmp.Or(errno, behind)
	})
}
