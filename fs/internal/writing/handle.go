package writing

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"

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
	shownSize(ctx context.Context) (size int64, ok bool, err error)
}

// handle is what all kinds of Handle have in common.
//
// Each request that uses the writer takes mu: a write, a close that may end the record, and a value's read, truncate, fsync or lock.
// So do an ioctl, the deletion of a key, and the unmount. A write holds mu while it waits for a cluster, but nobody holds it for a
// sync to the disk. The holder may take Files.mu and file.storing, but never the mu of another handle.
type handle struct {
	// kind is the Handle that embeds this one.
	kind Handle
	opening
	progress

	mu sync.Mutex
	output

	// These need no lock of the handle.
	late     lateClose
	failures failures
}

// opening is what a handle gets when its file is opened. The fields never change afterward.
type opening struct {
	all  *Files
	node Node
	file *file
	by   *caller.File
	// openedAt is Files.clock when the file was opened.
	openedAt int64
}

// progress is the state of a handle that is read without mu, for two reasons. A stat, a seek, an open and a close must not wait for
// a write that waits for a cluster. And two handles of one file read each other's state while each holds its own mu.
type progress struct {
	// writes counts the writes that hold mu or wait for it. A close reads it to decide whether it may wait for mu.
	writes atomic.Int32
	// size is the size that an ordinary file would have. It changes under mu. A stat, a seek and the closes of other handles read it.
	size atomic.Int64
	// idle is set if a descriptor was closed since the last write, and no record is unfinished. It changes under mu. A stat reads it,
	// and so do the opens and closes of other handles.
	idle atomic.Bool
	// appends is set by O_APPEND, and the kernel's offsets must then be ignored. A write can set it under mu, because make adds that
	// flag to a file that is open already. A stat and a seek read it.
	appends atomic.Bool
	// soughtEnd is set if lseek(2) has asked for the size since the last write. The seek sets it without mu, and a write reads it.
	soughtEnd atomic.Bool
}

// output is the writer of a handle, and what decides the fate of its unfinished record. handle.mu guards it.
type output struct {
	// w is never replaced, so only its use needs the lock.
	w source.Writer
	// memory is what w keeps between requests.
	memory Share
	// request is the context of the last request that has used w.
	request context.Context
	// sync makes a record durable when a close ends it. Only a value changes it, so lines reads it without the lock.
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
	h := &handle{
		opening: opening{all: all, node: n},
		output:  output{w: n.NewWriter(), memory: all.mount.NewShare(true), sync: flags&(syscall.O_DSYNC|syscall.O_SYNC) != 0},
	}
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
func (h *handle) host() produce.Host { return produce.Host{Hold: h.memory.Hold, Warn: h.Warn} }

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
