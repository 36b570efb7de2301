package writing

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
	"klogfs/logstore/produce"
)

// A Handle is an open file that produces. Each has its own unfinished record.
type Handle interface {
	gofs.FileReader
	gofs.FileWriter
	gofs.FileFsyncer
	gofs.FileFlusher
	gofs.FileReleaser
	gofs.FileIoctler
	// Truncate is ftruncate(2).
	Truncate(ctx context.Context, size int64) syscall.Errno
	// SeekEnd returns where the next write must begin, for lseek(2). It returns false if the file appends.
	SeekEnd() (int64, bool)

	// shownSize returns the size for the processes that have this open file, or false if they see that of the node.
	shownSize() (size int64, ok bool, err error)
}

// handle is what all kinds of Handle have in common. It is the produce.Host of its writer.
type handle struct {
	// kind is the Handle that embeds this one.
	kind Handle
	all  *Files
	node Node
	file *file
	by   *caller.File
	// openedAt is Files.clock when the file was opened.
	openedAt int64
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
	// closedAt is nil unless the last close has left the record to Release.
	closedAt atomic.Pointer[time.Time]
	release  kernel.Release
	failures failures

	mu sync.Mutex
	Share
	w source.Writer
	// request is the context of the last request that has used w.
	request context.Context
	// sync makes a record durable when a close ends it.
	sync bool
	// closeErrno is set if a close has lost the record. Until the next write, all closes fail: the first one may have been
	// that of a child, which has only inherited the file.
	closeErrno syscall.Errno
	// unlinked is set when the file is deleted. Then nothing is produced any more.
	unlinked bool
}

// A hostedWriter limits its memory, and can lose its unfinished record.
type hostedWriter interface {
	SetHost(host produce.Host)
	Discard(cause error) error
}

var _ = []hostedWriter{(*produce.LineWriter)(nil), (*produce.ValueWriter)(nil), (*produce.BatchWriter)(nil), (*keyWriter)(nil)}

func (all *Files) newHandle(ctx context.Context, n Node, flags uint32) *handle {
	h := &handle{all: all, node: n, w: n.NewWriter(), Share: all.mount.NewShare(true), sync: flags&(syscall.O_DSYNC|syscall.O_SYNC) != 0}
	h.appends.Store(flags&syscall.O_APPEND != 0)
	guess := caller.GuessHidden
	if _, hasLines := h.w.(*produce.LineWriter); hasLines { // a cut line would be worse than an error that only the file errors has
		guess = caller.GuessNever
	}
	h.by = caller.Open(n.InProc, kernel.Thread(ctx), guess)
	h.by.HasOwnNode = true
	return h
}

func setHost(w source.Writer, host produce.Host) {
	if hosted, ok := w.(hostedWriter); ok {
		hosted.SetHost(host)
	}
}

// host returns what any writer asks of its file.
func (h *handle) host() produce.Host { return produce.Host{Hold: h.Hold, Warn: h.Warn} }

// Warn reports a line that is stored, but probably not as the user means it.
func (h *handle) Warn(line int64, message, detail string) {
	h.all.mount.Warn(h.node.Path, line, message, detail)
}

// write answers a request to write. It holds mu while take passes the data to the writer. endsLine is set if the data has
// the end of a record.
func (h *handle) write(ctx context.Context, endsLine bool, take func() (int, error)) (uint32, syscall.Errno) {
	h.prepare(ctx)
	h.writes.Add(1)
	defer h.writes.Add(-1)
	h.mu.Lock()
	thread := kernel.Thread(ctx)
	h.by.SetUser(thread)
	h.request = ctx
	h.closeErrno = 0
	h.idle.Store(false)
	if kernel.Of(ctx).Appends {
		h.appends.Store(true)
	}
	continues := h.w.Pending()
	n, err := 0, layout.ErrDeleted
	if !h.node.To.Deleted() {
		n, err = take()
	}
	if endsLine || !continues && err == nil {
		h.by.ForgetWorkers()
	}
	if err != nil || h.w.Pending() {
		h.by.Workers.Add(thread)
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

func (h *handle) prepare(ctx context.Context) {
	if to, ok := h.node.To.(source.PreparedTarget); ok {
		to.Prepare(ctx)
	}
}

// noteWriter lets the caller set attributes and see the size, if the file has taken something.
func (h *handle) noteWriter(ctx context.Context) {
	ino := h.node.File.Ino
	if h.node.IsGuest { // a copy may take longer than a guest is remembered
		h.all.Guests.Add(ctx, ino)
	}
	switch size := h.size.Load(); {
	case size > 0 && h.appends.Load():
		h.all.Writers.Add(ctx, ino)
	case size > 0:
		h.all.Writers.addCopy(ctx, ino, size)
	}
}

// syncLog makes durable what was appended.
func (h *handle) syncLog() (syscall.Errno, error) {
	err := h.node.To.Sync()
	if err != nil {
		h.failures.setLast(fmt.Errorf("%w; %w", err, produce.ErrUnconfirmed))
	}
	return h.all.mount.Fail("fsync", h.node.To.Name(), err), err
}
