package fs

import (
	"context"
	"sync"
	"time"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
)

// In a cluster, a lookup of a view asks nothing. Each open takes one round trip, and a stat at most one.

// sizesTakeRoundTrips reports whether the source must ask a cluster for each size.
func (m *Mount) sizesTakeRoundTrips() bool { return m.can.ListedSize != nil }

// sameCall is how long a size is kept for an open. A descriptor with O_PATH can be opened much later.
const sameCall = 100 * time.Millisecond

// keepForOpen lets the file that is opened next go on with the text of a size.
func (n *viewNode) keepForOpen(size announced) {
	if text, ok := size.text.(source.Text); ok && n.m.info.Slow() {
		n.lookedUp.Store(&lookedUpText{text, time.Now()})
	}
}

// openFirst opens the view while it has no open file.
func (n *viewNode) openFirst(request context.Context) (*viewHandle, error) {
	if text := n.lookedUp.Swap(nil); text != nil && time.Since(text.at) < sameCall {
		return n.opened(request, text.Open()), nil
	}
	var text source.Text
	err := n.m.untilEnded(request, func(ctx context.Context) (err error) {
		text, err = n.selectText(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	if !n.m.sizesTakeRoundTrips() {
		return n.opened(request, text.Open()), nil
	}
	size, err := awaitText(request, n, func(ctx context.Context) (announced, error) {
		bytes, exact, err := text.Announce(ctx)
		return announced{bytes: bytes, exact: exact, text: text}, err
	})
	if err != nil {
		return nil, err
	}
	h := n.opened(request, text.Open())
	h.opened = &openedText{n, text, size, kernel.Thread(request)}
	n.m.lastOpened.Store(h.opened.thread, h.opened)
	return h, nil
}

// askForEnd finds where the log ends, for a file that is opened again. tail -F does that, and must outlast an outage.
func (n *viewNode) askForEnd(request context.Context) error {
	if !n.m.sizesTakeRoundTrips() {
		return nil
	}
	_, _, err := n.p.Bounds(request)
	if isOutage(err) && kernel.Thread(request).Program().Name == "tail" {
		return nil
	}
	return err
}

// announceTo is like announce, for the stat of a program. It saves a round trip where it can.
func (n *viewNode) announceTo(request context.Context, program caller.Program) (announced, error) {
	if !n.m.sizesTakeRoundTrips() || n.reader() != nil || n.m.releases.Has(n.p.TopicPartition().Topic) {
		return n.announce(request)
	}
	if n.m.opts.checksPermissions() { // the stat may be part of an open, and the kernel then keeps its size
		size, err := n.announce(request)
		if err == nil {
			n.keepForOpen(size)
		}
		return size, err
	}
	if size, ok := n.justOpened(kernel.Thread(request)); ok {
		return size, nil
	}
	if use, err := n.useOf(request, program, nil); err == nil && use == caller.Lists {
		text := n.p.Select(n.format, n.only)
		if bytes, ok := n.m.can.ListedSize(request, text); ok {
			return announced{bytes: bytes, text: text}, nil
		}
	}
	return n.announce(request)
}

// lastOpened has the openedText of each thread, until its file is closed. Programs such as DuckDB use stat in place of fstat.
type lastOpened struct{ sync.Map }

// openedText is a text that was announced when its file was opened.
type openedText struct {
	n      *viewNode
	text   source.Text
	size   announced
	thread caller.ID
}

// justOpened returns the size with which a thread has just opened the same view, as its fstat would.
func (n *viewNode) justOpened(thread caller.ID) (announced, bool) {
	found, _ := n.m.lastOpened.Load(thread)
	last, ok := found.(*openedText)
	if !ok || thread == 0 || last.n.name != n.name || last.n.only != n.only || !n.m.can.IsJustAnnounced(last.text) {
		return announced{}, false
	}
	return last.size, true
}
