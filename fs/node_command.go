package fs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/base/usertext"
)

// commandNode is a small file that shows a value, and runs each line that is written to it.
type commandNode struct {
	contentNode
	// run executes a line with the context of the request. operation describes that in the log.
	operation string
	run       func(ctx context.Context, text string) error
	// check, unless it is nil, returns errNeedsAllowDelete if run would, and changes nothing.
	check func(ctx context.Context, text string) error
	// sync makes durable what run changed; nil if run does.
	sync func() error
	// maxLine is the length of the longest line, in bytes.
	maxLine int
}

func newCommandNode(m *Mount, operation string, run func(context.Context, string) error) *commandNode {
	n := &commandNode{contentNode: contentNode{node: node{m: m}}, operation: operation, run: run, maxLine: 64}
	if m.store.Writable() {
		n.extraMode = writable
	}
	return n
}

// Open opens the file for reading or writing.
func (n *commandNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE == syscall.O_RDONLY {
		return n.contentNode.Open(ctx, flags)
	}
	if !n.m.store.Writable() {
		return nil, 0, syscall.EROFS
	}
	if errno := n.m.nodes.write(ctx, n.StableAttr(), flags); errno != 0 {
		return nil, 0, errno
	}
	return n.handle(ctx, flags), fuse.FOPEN_DIRECT_IO, 0
}

func (n *commandNode) handle(ctx context.Context, flags uint32) *commandHandle {
	return &commandHandle{
		contentHandle: contentHandle{n.content}, n: n, syncsWrites: flags&syscall.O_DSYNC != 0,
		by: caller.Open(n.descriptor(flags), kernel.Thread(ctx), caller.GuessHidden),
	}
}

// commandHandle is a file that is open for writing.
type commandHandle struct {
	contentHandle
	n *commandNode
	// syncsWrites is set if the kernel sends an Fsync after each write, even in the middle of a line.
	syncsWrites bool
	by          *caller.File

	mu   sync.Mutex
	text string // the line so far
	// cut is set if the beginning of the line was discarded. Its rest must not run.
	cut bool
}

// Write collects a line. It runs the line before it returns, so that the writing process gets the
// error.
func (h *commandHandle) Write(ctx context.Context, data []byte, _ int64) (uint32, syscall.Errno) {
	h.mu.Lock()
	defer h.mu.Unlock()
	text := h.text + string(data)
	ended := strings.HasSuffix(text, "\n") || strings.HasSuffix(text, "\n\x00") // in UTF-16, a newline has two bytes
	if h.cut {
		h.cut = !ended
		return 0, h.errno(errCutLine)
	}
	if len(text) > h.n.maxLine {
		h.text, h.cut = "", !ended // closing the file must not run its beginning
		return 0, h.errno(fmt.Errorf("the text is over %d bytes; write one short line: %w", h.n.maxLine, syscall.EINVAL))
	}
	if !ended && h.n.check != nil { // the close would run the line, but a shell ignores its error
		if err := h.n.check(ctx, strings.TrimSpace(text)); errors.Is(err, errNeedsAllowDelete) {
			h.text, h.cut = "", true
			return 0, h.errno(err)
		}
	}
	if h.text == "" {
		h.by.ForgetWorkers()
	}
	h.text = text
	h.by.SetUser(kernel.Thread(ctx))
	h.n.m.writing.Writers.Add(ctx, h.n.StableAttr().Ino)
	if ended {
		return uint32(len(data)), h.run(ctx)
	}
	h.by.Workers.Add(h.by.Opener)
	h.by.Workers.Add(h.by.User())
	return uint32(len(data)), 0
}

var errCutLine = fmt.Errorf("the beginning of the line was discarded; write the whole line again: %w", syscall.EINVAL)

// Flush runs a line that has no newline, unless a process that may continue to write has the file
// open. If klogfs can't see the process, Flush runs the line as well: otherwise the process
// wouldn't get the error. It discards the line of a killed writer.
func (h *commandHandle) Flush(ctx context.Context) syscall.Errno {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.text == "" {
		return 0
	}
	state, err := h.by.Close(kernel.Thread(ctx))
	if state == caller.Killed {
		h.text, h.cut = "", true
		return h.errno(killedWriter(err))
	}
	if state != caller.LastClose {
		return 0
	}
	return h.run(ctx)
}

// Release runs a line that has no newline and that no Flush has run.
func (h *commandHandle) Release(ctx context.Context) syscall.Errno { return h.finish(ctx) }

// finish runs a line that has no newline.
func (h *commandHandle) finish(ctx context.Context) syscall.Errno {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.run(ctx)
}

// Fsync runs a line that has no newline, and makes the changes durable.
func (n *commandNode) Fsync(ctx context.Context, f gofs.FileHandle, _ uint32) syscall.Errno {
	if h, ok := f.(*commandHandle); ok && !h.syncsWrites {
		if errno := h.finish(ctx); errno != 0 {
			return errno
		}
	}
	if n.sync == nil {
		return 0
	}
	return n.m.errno("fsync", n.Path(nil), n.sync())
}

// run runs the line that was written. The caller must hold mu.
func (h *commandHandle) run(ctx context.Context) syscall.Errno {
	clean, err := usertext.Clean([]byte(h.text))
	h.text = ""
	if err != nil {
		return h.errno(fmt.Errorf("%w: %w", err, syscall.EINVAL))
	}
	if text := strings.TrimSpace(string(clean)); text != "" {
		return h.errno(h.n.run(ctx, text))
	}
	return 0
}

func (h *commandHandle) errno(err error) syscall.Errno {
	return h.n.m.errno(h.n.operation, h.n.Path(nil), err)
}
