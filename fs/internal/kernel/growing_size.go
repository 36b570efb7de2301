package kernel

import (
	"context"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/touch"
)

// The kernel has two races when a file grows. Before a program gets a larger size, the child mends both:
//
//   - The last cached page has zeros after the old end. The kernel raises the size before it drops that page, so sendfile(2) can
//     deliver the zeros. The child opens the file first, which drops the pages.
//   - If the child has got attributes during the program's request, the kernel keeps the child's size. lseek(2) would miss the
//     newest records, and mmap(2) would fail for them. The child looks up the node again, and gets the new size.

// sizeInKernel is what klogfs knows about the kernel's copy of a node.
type sizeInKernel struct {
	// attr is what a program has got last, at the time answered. The child gets the same.
	attr     fuse.Attr
	growth   Growth
	answered time.Time
	// childSize is the size that the child has got last.
	childSize uint64
	// lookedUpIn and setIn are the last calls for an event that have looked up the node, and set its time. They may be nil.
	lookedUpIn, setIn *eventCall
	// pageReads counts the reads that fill the page cache. The pages of the first droppedReads are gone.
	pageReads, droppedReads uint64
}

// An eventCall is a call of the child for an event.
type eventCall struct {
	// ended is the time at which done was closed.
	done  chan struct{}
	ended time.Time
}

// mayOverlap reports whether a call may have been in progress when the kernel made a request. It accepts nil.
func (c *eventCall) mayOverlap(r *Request) bool {
	const onItsWay = 25 * time.Millisecond // from the kernel to the request's beginning here
	if c == nil {
		return false
	}
	select {
	case <-c.done:
		return r.begun.Sub(c.ended) < onItsWay
	default:
		return true
	}
}

// countPageRead must be called before a node gets a read that fills the page cache.
func (k *Nodes) countPageRead(id uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if n := k.growingNode(id); n != nil {
		n.pageReads++
	}
}

// prepareForSize waits until the kernel can get the attributes of a growing node. A child that is stuck or dead must not fail
// the program, so it ignores errors.
func (f *FS) prepareForSize(r *Request, id uint64, attr *fuse.Attr) {
	n, reads := f.Nodes.outdatedPages(r, id, attr.Size)
	if n == nil {
		return
	}
	if reads > 0 && f.callBriefly(alias{n, touch.Open}, nil) == nil {
		f.Nodes.notePagesDropped(n, reads)
	}
	setIn, isOutdated := f.Nodes.noteAnswer(r, n, attr)
	if isOutdated {
		// Only a call that has set the time can be awaited: before that, it may wait for the program's lock. Its lookup can
		// then overtake this one, so a second one follows.
		_ = f.callBriefly(alias{n, touch.LookUp}, setIn)
	}
	if isOutdated || reads > 0 {
		_ = f.callBriefly(alias{n, touch.LookUp}, nil)
	}
}

// outdatedPages returns a growing node, or nil. If a size would uncover zeros in its pages, reads is its pageReads.
func (k *Nodes) outdatedPages(r *Request, id, size uint64) (n *growingNode, reads uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n = k.growingNode(id)
	if n == nil {
		return nil, 0
	}
	others := k.nodes[id].users
	if r.node == id {
		others--
	}
	if others == 0 { // no file is open, and the next open drops the pages
		n.droppedReads = n.pageReads
	}
	if n.growth != ExactSize || size <= n.attr.Size || n.pageReads == n.droppedReads {
		return n, 0
	}
	return n, n.pageReads
}

func (k *Nodes) notePagesDropped(n *growingNode, reads uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n.droppedReads = max(n.droppedReads, reads)
}

// noteAnswer notes the attributes for a request. It reports whether the kernel may prefer the size that the child has got, and
// returns the node's setIn.
func (k *Nodes) noteAnswer(r *Request, n *growingNode, attr *fuse.Attr) (setIn *eventCall, isOutdated bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	isOvertaken := n.answered.After(r.begun) && n.attr.Size > attr.Size
	if !isOvertaken {
		n.attr = *attr
		n.growth = r.Growth
		n.answered = time.Now()
	}
	return n.setIn, n.growth == ExactSize && n.childSize != n.attr.Size && n.lookedUpIn.mayOverlap(r)
}

// callBriefly makes a call for a program that waits. It begins after another call, unless that is nil.
func (f *FS) callBriefly(a alias, after *eventCall) error {
	ctx, cancel := context.WithTimeout(context.Background(), timelimit.Of(time.Second))
	defer cancel()
	if after != nil {
		select {
		case <-after.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return f.withAlias(a, func(c touch.Call) error { return f.child.Do(ctx, c) })
}
