package fs

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/search/topictext"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// topicViewNode is a view of all partitions of a topic. Each lookup gets a node of its own, whose open files share one text.
type topicViewNode struct {
	viewNode
	topic wholeTopic
	// opening is full while a file is opened.
	opening chan struct{}
}

// newTopicView returns the node of a view with a path in the directory of a topic.
func newTopicView(t wholeTopic, k kind, name string, f format.Format, only view.Selection) *topicViewNode {
	path := t.Name() + "/" + name
	return &topicViewNode{
		viewNode: viewNode{node: node{m: t.m}, p: t, isTopic: true, name: path, number: t.m.viewNumber(t.Partition, k, path), format: f, only: only},
		topic:    t, opening: make(chan struct{}, 1),
	}
}

func (n *topicViewNode) newText() *topictext.Text {
	if n.isLatest {
		return n.m.topicTexts.Latest(n.topic.Partition, n.format)
	}
	return n.m.topicTexts.Text(n.topic.Partition, n.format, n.only)
}

// textOf returns the text of an open file, or nil if r is nil.
func textOf(r viewReader) *topictext.Text {
	if r, ok := r.(*topictext.Reader); ok {
		return r.Text
	}
	return nil
}

// Open opens the view.
func (n *topicViewNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	var h *viewHandle
	err := n.m.untilEnded(ctx, func(waiting context.Context) error {
		select {
		case n.opening <- struct{}{}:
			defer func() { <-n.opening }()
		case <-waiting.Done():
			return waiting.Err()
		}
		r, err := n.openText(waiting, kernel.Thread(ctx))
		if err == nil {
			h = n.opened(ctx, r)
		}
		return err
	})
	if err != nil {
		return nil, 0, n.m.errno("open view", n.p.Name(), err)
	}
	return h, fuse.FOPEN_DIRECT_IO, 0
}

func (n *topicViewNode) openText(ctx context.Context, thread caller.ID) (*topictext.Reader, error) {
	text := textOf(n.reader())
	if measured, ok := n.m.justMeasured.LoadAndDelete(n.by(thread)); ok && text == nil {
		text = measured.(*topictext.Text)
	}
	if text != nil {
		if r, err := text.Open(ctx); !errors.Is(err, fs.ErrClosed) { // it may have been closed since
			return r, err
		}
	}
	return n.newText().Open(ctx)
}

// A program may ask for the size by name, before or after it opens the file. Its lookup has another node, but it must get the size
// of the same text: that of another one could end within a line.

// viewBy is a view of a topic that a thread uses.
type viewBy struct {
	thread caller.ID
	path   string
	topic  uint32
}

func (n *topicViewNode) by(thread caller.ID) viewBy { return viewBy{thread, n.name, n.p.ID()} }

// keepForNextOpen gives a text to the thread if that opens the view right now.
func (n *topicViewNode) keepForNextOpen(thread caller.ID, text *topictext.Text) {
	n.m.justMeasured.Store(n.by(thread), text)
	time.AfterFunc(sameCall, func() { n.m.justMeasured.CompareAndDelete(n.by(thread), text) })
}

// forgetLooks is called when a thread begins to change records. What it has just looked up would be older than that.
func (m *Mount) forgetLooks(thread caller.ID) {
	m.foundKeys.Delete(thread)
	for by := range m.justMeasured.Range {
		if by.(viewBy).thread == thread {
			m.justMeasured.Delete(by)
		}
	}
}

// openInProcess returns the file that the process of a thread has open under the view's name, or nil.
func (n *topicViewNode) openInProcess(thread caller.ID) *viewHandle {
	open := n.m.openViews.like(&n.viewNode)
	if len(open) == 0 || !thread.IsVisible() {
		return nil
	}
	process := thread.Process()
	for _, h := range slices.Backward(open) {
		if h.process == process && h.n.isOpenIn(thread) { // RELEASE comes after close(2) has returned
			return h
		}
	}
	return nil
}

// Getattr returns the attributes, with the size and the inode number that suit the caller.
func (n *topicViewNode) Getattr(ctx context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	thread := kernel.Thread(ctx)
	program := thread.Program()
	size, err := announced{}, fs.ErrClosed
	text := textOf(n.reader())
	if text != nil {
		size, err = n.stat(ctx, program, text, text, &n.viewNode)
	} else if h := n.openInProcess(thread); h != nil {
		text = textOf(h.r)
		size, err = n.stat(ctx, program, text, currentNumbering{text}, h.n)
	}
	if errors.Is(err, fs.ErrClosed) { // no file is open, or it was closed since
		text = n.newText()
		size, err = n.stat(ctx, program, text, text, nil)
		if err == nil && size.exact && thread != 0 {
			n.keepForNextOpen(thread, text)
		}
	}
	errno := n.answerStat(ctx, program, &out.Attr, size, err)
	setTime(&out.Attr, text.ModTime())
	return errno
}

// currentNumbering is that of a name while a text is open. It changes when the text grows, because the next open gets another order.
type currentNumbering struct{ *topictext.Text }

// Numbering implements sizedText.
func (c currentNumbering) Numbering(ctx context.Context) (uint64, error) {
	return c.CurrentNumbering(ctx)
}

// stat returns the size of a text, and sets the inode number. open is the node with which the text is open, or nil.
func (n *topicViewNode) stat(
	request context.Context, program caller.Program, text *topictext.Text, numbered sizedText, open *viewNode,
) (announced, error) {
	if open != nil && !open.isOpenIn(kernel.Thread(request)) { // lsof looks at the files of others
		open = nil
	}
	size, err := n.sizeOf(request, program, text, open)
	if err == nil {
		err = n.renumber(request, program, numbered)
	}
	return size, err
}

// sizeOf returns the size of a text for a program. It is like sizeFor, but no position can count from the end of an estimate.
// open is nil unless the program has the text open.
func (n *topicViewNode) sizeOf(request context.Context, program caller.Program, text *topictext.Text, open *viewNode) (announced, error) {
	estimate, err := awaitText(request, &n.viewNode, func(ctx context.Context) (size announced, err error) {
		size.bytes, size.exact, err = text.Announce(ctx)
		return size, err
	})
	if err != nil || estimate.exact {
		return estimate, err
	}
	if open == nil && n.onlyLists(request, program) {
		return n.listedSize(request, program, text)
	}
	if program.Use == caller.Tails || program.Reach > 0 || program.Use == caller.Lists && open != nil {
		program.Use = caller.Unknown
	}
	use, err := n.useOf(request, program, nil)
	if err != nil || use == caller.Streams {
		return estimate, err
	}
	if use != caller.Tails { // else the user has asked for estimates
		bytes, err := n.measure(request, program.Name, text, n.limitFor(use, open != nil))
		if !errors.Is(err, errOverLimit) {
			return announced{bytes: bytes, exact: true}, err
		}
	}
	if use == caller.Unknown {
		n.m.warn(n.name, 0, "a program has got an estimated size", topictext.ErrTooLarge.Error())
	}
	if open != nil { // most programs ask for the size when they open a file, and then read it straight through
		open.tell(func(t *told) { t.misled = true })
	}
	return estimate, nil
}

// listedSize returns the size for ls. A listing of the topic's directory downloads nothing.
func (n *topicViewNode) listedSize(request context.Context, program caller.Program, text *topictext.Text) (announced, error) {
	if !n.m.isRemote() || n.only != view.Everything() {
		bytes, err := n.measure(request, program.Name, text, n.m.listedLimit())
		if !errors.Is(err, errOverLimit) {
			return announced{bytes: bytes, exact: true}, err
		}
	}
	bytes, err := awaitText(request, &n.viewNode, text.Estimate)
	return announced{bytes: bytes}, err
}

// limitFor is like that of the mount. A topic is larger than a partition, so all sizes by name share the limit of an open file.
func (n *topicViewNode) limitFor(use caller.Use, isOpen bool) limit {
	most := n.m.limitFor(use, true)
	switch {
	case use == caller.Lists:
		return n.m.listedLimit()
	case use == caller.Unknown && !isOpen:
		most.budget = &n.m.measuring.topicBudget
	}
	return most
}
