package fs

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/search/topictext"
	"klogfs/logstore"
)

// topicViewNode is a view of all partitions of a topic. Each lookup gets a node of its own, whose open files share one text.
type topicViewNode struct {
	viewNode
	topic wholeTopic
	// opening is full while a file is opened.
	opening chan struct{}
}

// newTopicView returns the node of a view with a path in the directory of a topic.
func newTopicView(t wholeTopic, k kind, name string, f logstore.Format, only logstore.Selection) *topicViewNode {
	path := t.Name() + "/" + name
	return &topicViewNode{
		viewNode: viewNode{node: node{m: t.m}, p: t, isTopic: true, name: path, number: t.m.viewNumber(t.Partition, k, path), format: f, only: only},
		topic:    t, opening: make(chan struct{}, 1),
	}
}

func (n *topicViewNode) newText() *topictext.Text {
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
		r, err := n.openText(waiting)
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

func (n *topicViewNode) openText(ctx context.Context) (*topictext.Reader, error) {
	if shared := textOf(n.reader()); shared != nil {
		if r, err := shared.Open(ctx); !errors.Is(err, fs.ErrClosed) { // it may have been closed since
			return r, err
		}
	}
	return n.newText().Open(ctx)
}

// Getattr returns the attributes, with the size and the inode number that suit the caller.
func (n *topicViewNode) Getattr(ctx context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	thread := kernel.Thread(ctx)
	program := thread.Program()
	text, isOpen := n.textFor(thread)
	size, err := n.sizeOf(ctx, program, text, isOpen)
	if errors.Is(err, fs.ErrClosed) {
		text = n.newText()
		size, err = n.sizeOf(ctx, program, text, false)
	}
	if err == nil {
		err = n.renumber(ctx, program, text)
	}
	errno := n.attr(ctx, &out.Attr, size, err)
	setTime(&out.Attr, text.ModTime())
	return errno
}

// textFor returns the text whose size a thread asks for, and whether the thread has it open.
//
// Programs such as DuckDB use stat in place of fstat. The size of another text could end within a line of theirs.
func (n *topicViewNode) textFor(thread caller.ID) (_ *topictext.Text, isOpen bool) {
	if text := textOf(n.reader()); text != nil {
		return text, n.isOpenIn(thread)
	}
	if open := n.m.openViews.like(&n.viewNode); len(open) > 0 && thread.IsVisible() {
		process := thread.Process()
		for _, h := range slices.Backward(open) {
			if h.opener.Process() == process {
				return textOf(h.r), true
			}
		}
	}
	return n.newText(), false
}

// sizeOf returns the size of a text for a program. It is like sizeFor, but no position can count from the end of an estimate.
func (n *topicViewNode) sizeOf(request context.Context, program caller.Program, text *topictext.Text, isOpen bool) (announced, error) {
	estimate, err := awaitText(request, &n.viewNode, func(ctx context.Context) (size announced, err error) {
		size.bytes, size.exact, err = text.Announce(ctx)
		return size, err
	})
	if err != nil || estimate.exact {
		return estimate, err
	}
	if program.Use == caller.Tails || program.Reach > 0 || program.Use == caller.Lists && isOpen {
		program.Use = caller.Unknown
	}
	use, err := n.useOf(request, program, nil)
	most := n.m.limitFor(use, isOpen)
	switch {
	case err != nil, use == caller.Streams:
		return estimate, err
	case use == caller.Tails: // the user has asked for estimates
		n.tell(func(t *told) { t.misled = true })
		return estimate, nil
	case use == caller.Lists:
		most = n.m.listedLimit()
	}
	bytes, err := n.measure(request, program.Name, text, most)
	switch {
	case !errors.Is(err, errOverLimit):
		return announced{bytes: bytes, exact: true}, err
	case use == caller.Lists:
		return estimate, nil
	case program.Name != "" && (!isOpen || n.reader() == nil): // it has asked by name, so no read can fail instead
		return announced{}, topictext.ErrTooLarge
	}
	// Most programs ask for the size when they open a file, and then read it straight through.
	n.tell(func(t *told) { t.misled = true })
	n.m.warn(n.name, 0, "a program has got an estimated size", topictext.ErrTooLarge.Error())
	return estimate, nil
}
