package fs

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/logstore/format"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// viewReader is the part of a TextReader that an open view needs.
type viewReader interface {
	ReadText(ctx context.Context, pos int64, size int) ([]byte, *view.Bytes, error)
	ReadPages(ctx context.Context, pos int64, size int) ([]byte, *view.Bytes, error)
	SetUpperHalf(textfile.UpperHalf)
	StopAtKnownEnd(stops bool)
	Close()
}

// viewNode shows records of a partition as one text. The text grows, so the kernel must not cache
// it or its size.
//
// The kernel has only one size and one page cache for each node. So programs share a node only if its size is exact,
// and only as long as no text shifts. Otherwise each lookup returns a node of its own.
type viewNode struct {
	node
	p source.Partition
	// isTopic is set in a topicViewNode. Then p is a wholeTopic, and the node must not select its text.
	isTopic bool
	// isLatest is set if that has only the newest record of each key.
	isLatest bool
	name     string // the path in the mount
	number   viewNumber
	format   format.Format
	only     view.Selection
	// deleted is set in an unreadNode. It is the number of offsets before only.From that were deleted before the group read them.
	deleted int64
	// shownIno is the inode number that the kernel has got last, if it differs from that of the node.
	shownIno atomic.Uint64
	// lacksSize is set while the kernel has unknownSize, and isExact while it has the length of the text.
	lacksSize, isExact atomic.Bool
	// hasPages is set if the kernel has got pages since the last open, which has dropped the earlier ones.
	hasPages atomic.Bool
	// lookedUp is the text whose size a network was asked for last. The file that is opened next goes on with it.
	lookedUp atomic.Pointer[lookedUpText]

	mu sync.Mutex
	// open are the open files, which have the size that programs know.
	open []*viewHandle
	told told
}

type lookedUpText struct {
	source.Text
	at time.Time
}

// newView returns the node of a view with a path.
func (m *Mount) newView(p source.Partition, k kind, name string, f format.Format, only view.Selection) *viewNode {
	return &viewNode{node: node{m: m}, p: p, name: name, number: m.viewNumber(p, k, name), format: f, only: only}
}

// Getattr returns the attributes, with the size and the inode number that suit the caller.
func (n *viewNode) Getattr(ctx context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	program := kernel.Thread(ctx).Program()
	size, err := n.announceTo(ctx, program)
	if err == nil && !size.exact {
		size.bytes, size.exact, err = n.sizeFor(ctx, program, size)
	}
	if err == nil && !size.exact && n.onlyLists(ctx, program) {
		size.bytes, err = awaitText(ctx, n, size.text.(source.Text).Estimate)
	}
	if err == nil {
		err = n.renumber(ctx, program, size.text)
	}
	return n.answerStat(ctx, program, &out.Attr, size, err)
}

// answerStat is like attr, for a program's stat(2).
func (n *viewNode) answerStat(request context.Context, program caller.Program, a *fuse.Attr, size announced, err error) syscall.Errno {
	if last, ok := n.lastSize(request, program, err); ok {
		return n.attr(request, a, last, nil)
	}
	if err == nil {
		n.tell(func(t *told) { t.last = &announced{bytes: size.bytes, exact: size.exact} })
		n.noteEstimate(program, size)
		for _, h := range n.filesOf(kernel.Thread(request)) {
			h.tell(size)
		}
	}
	return n.attr(request, a, size, err)
}

// attr fills in the attributes, or returns the errno for err.
func (n *viewNode) attr(request context.Context, a *fuse.Attr, size announced, err error) syscall.Errno {
	if err != nil && n.mayFailLater(kernel.Thread(request), err) {
		size, err = announced{bytes: unknownSize}, nil
	}
	if err != nil {
		return n.m.errno("stat view", n.p.Name(), err)
	}
	n.m.fileAttr(a, size.bytes, n.p.ModTime())
	setBlockSize(a)
	n.lacksSize.Store(size.bytes == unknownSize)
	n.isExact.Store(size.exact)
	growth := kernel.InexactSize
	if size.exact {
		growth = kernel.ExactSize
	}
	kernel.Of(request).Growth = growth
	return 0
}

// inProc returns what the view's descriptors look like in /proc.
func (n *viewNode) inProc() *caller.Descriptor {
	return &caller.Descriptor{Mount: n.m.inProc, Ino: n.number.id(0).Ino, ShownIno: &n.shownIno, Mode: syscall.O_RDONLY}
}

// Open opens the view.
func (n *viewNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	if err := n.m.refreshToRead(ctx, n.p); err != nil {
		return nil, 0, n.m.errno("open view", n.p.Name(), err)
	}
	if r, ok := n.reader().(source.TextReader); ok {
		if err := n.askForEnd(ctx); err != nil {
			return nil, 0, n.m.errno("open view", n.p.Name(), err)
		}
		return n.opened(ctx, r.Again()), fuse.FOPEN_DIRECT_IO, 0
	}
	h, err := n.openFirst(ctx)
	if err != nil {
		return nil, 0, n.m.errno("open view", n.p.Name(), err)
	}
	return h, fuse.FOPEN_DIRECT_IO, 0
}

func (n *viewNode) opened(request context.Context, r viewReader) *viewHandle {
	r.StopAtKnownEnd(true)
	opener := kernel.Thread(request)
	h := &viewHandle{r: r, n: n, opener: opener, process: opener.Process(), end: newViewEnd(), events: n.m.watchView(request, n, r)}
	h.end.cleanings = h.cleanings()
	n.m.openViews.add(h)
	n.hasPages.Store(false)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open = append(n.open, h)
	return h
}

func (n *viewNode) closed(h *viewHandle) {
	h.events.stop()
	n.m.openViews.remove(h)
	if h.opened != nil {
		n.m.lastOpened.CompareAndDelete(h.opened.thread, h.opened)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.open = slices.DeleteFunc(n.open, func(other *viewHandle) bool { return other == h }); len(n.open) == 0 {
		n.told = told{}
	}
}

// reader returns the reader of an open file, or nil.
func (n *viewNode) reader() viewReader {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.open) == 0 {
		return nil
	}
	return n.open[0].r
}

// Fsync makes the records durable.
func (n *viewNode) Fsync(ctx context.Context, _ gofs.FileHandle, _ uint32) syscall.Errno {
	return n.m.sync(ctx, n.p)
}

// viewHandle is a view that is open.
type viewHandle struct {
	r viewReader
	n *viewNode
	// opener is a thread of process.
	opener, process caller.ID
	events          viewEvents
	end             viewEnd
	// opened is its entry in Mount.lastOpened, or nil.
	opened  *openedText
	pastEnd pagesPastEnd
}

// Read reads the text.
func (h *viewHandle) Read(ctx context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	if h.refusesPages(kernel.Of(ctx), off) {
		return nil, syscall.EINVAL
	}
	h.r.SetUpperHalf(h.n.upperHalf(kernel.Thread(ctx)))
	h.beginRead(kernel.Of(ctx), off)
	text, buf, err := h.readOrWait(ctx, dest, off)
	if err != nil {
		return nil, h.n.m.errno("read view", h.n.p.Name(), err)
	}
	text, err = h.n.format.CutAtUndecoded(text)
	if err != nil && (len(text) == 0 || !h.readsOn(kernel.Of(ctx), off)) {
		release(buf)
		return nil, h.n.m.errno("read view", h.n.name, err)
	}
	if len(text) == 0 && off > 0 && h.n.lacksSize.Load() && kernel.Of(ctx).FillsPages && h.pastEnd.refuses(off, len(dest)) {
		release(buf)
		return nil, syscall.EIO
	}
	if len(text) == 0 && h.isJump(kernel.Of(ctx), off) && h.n.comesFromEstimate(kernel.Thread(ctx), off) {
		release(buf)
		return nil, h.n.m.errno("read view", h.n.name, textfile.ErrEstimated)
	}
	if len(text) == 0 && !h.isPassed() { // a follower may have used up the event for the records after this end
		h.events.repeat()
	}
	h.endRead(off, len(text))
	h.n.m.traffic.countText(h.n.p, text)
	return reply{text, buf}, 0
}

// readOrWait returns the text for a read. Only a follower waits for the end of an outage.
func (h *viewHandle) readOrWait(ctx context.Context, dest []byte, off int64) ([]byte, *view.Bytes, error) {
	for {
		check := h.keptCheck()
		text, buf, err := h.read(ctx, off, len(dest))
		if err == nil && len(text) < len(dest) {
			text, err = h.complete(ctx, text, dest, off, check)
		}
		if err == nil {
			return text, buf, nil
		}
		release(buf)
		if repeats, err := h.outlast(ctx, off, err); !repeats {
			return nil, nil, err
		}
	}
}

// complete adds to a short read what belongs before the end of file.
func (h *viewHandle) complete(ctx context.Context, text, dest []byte, off int64, check keptCheck) ([]byte, error) {
	isEarly, err := h.endsEarly(ctx, off, len(text), check)
	switch {
	case err != nil:
		return nil, err
	case isEarly:
		h.r.StopAtKnownEnd(false)
		defer h.stopAgain()
		return h.readNew(ctx, text, dest, off)
	case h.mayLackRecords():
		return h.readNew(ctx, text, dest, off)
	}
	return text, nil
}

func (h *viewHandle) read(ctx context.Context, off int64, size int) (text []byte, buf *view.Bytes, err error) {
	pages := kernel.Of(ctx).FillsPages && !h.n.lacksSize.Load()
	read := func(ctx context.Context) (r reply, err error) {
		if pages {
			r.b, r.buf, err = h.r.ReadPages(ctx, off, size)
		} else {
			r.b, r.buf, err = h.r.ReadText(ctx, off, size)
		}
		return r, err
	}
	var r reply
	if !h.n.m.waitsForSchemas(h.n.format) {
		err = kernel.UntilTerminated(ctx, func(ctx context.Context) (err error) {
			r, err = read(ctx)
			return err
		})
		return r.b, r.buf, err
	}
	j := startJob(h.n.m, read)
	if err := kernel.UntilTerminated(ctx, j.await); err != nil {
		dropRead(j)
		return nil, nil, err
	}
	return j.value.b, j.value.buf, j.err
}

// mayLackRecords reports whether the log may be longer than klogfs knows, or is about to be.
func (h *viewHandle) mayLackRecords() bool {
	if h.n.isTopic || !h.isPassed() { // a topic's reader looks for them
		return false
	}
	return !h.n.p.Writable() || h.n.m.releases.Has(h.n.p.TopicPartition().Topic)
}

// readNew is called at the end of the known text. It appends what was written since.
func (h *viewHandle) readNew(ctx context.Context, text, dest []byte, off int64) ([]byte, error) {
	if err := kernel.UntilTerminated(ctx, func(ctx context.Context) error { return h.n.m.refresh(ctx, h.n.p) }); err != nil {
		return nil, err
	}
	rest, buf, err := h.read(ctx, off+int64(len(text)), len(dest)-len(text))
	if err != nil && len(text) == 0 { // no text would mean the end
		return nil, err
	}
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
