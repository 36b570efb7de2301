package fs

import (
	"context"
	"path"
	"slices"
	"sync"

	"klogfs/fs/internal/kernel"
)

// The tail of uutils looks up the name of a file that it has open, and must find the same node:
//
//   - At each event, it compares the name's size with the last. Another node's size can be smaller, because it is another
//     estimate, or because records were removed. tail would take that for a truncation, and print all records again.
//   - It opens its standard input again by name. With another node, its input would look deleted, and it would print nothing.

// openViews has the open files of views, oldest first, by their path.
type openViews struct {
	mu     sync.Mutex
	byPath map[string][]*viewHandle
}

func (o *openViews) add(h *viewHandle) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byPath == nil {
		o.byPath = map[string][]*viewHandle{}
	}
	o.byPath[h.n.name] = append(o.byPath[h.n.name], h)
}

func (o *openViews) remove(h *viewHandle) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.byPath[h.n.name] = slices.DeleteFunc(o.byPath[h.n.name], func(other *viewHandle) bool { return other == h })
	if len(o.byPath[h.n.name]) == 0 {
		delete(o.byPath, h.n.name)
	}
}

// like returns the open files with the path and the partition of a view.
func (o *openViews) like(v *viewNode) []*viewHandle {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(o.byPath[v.name]), func(h *viewHandle) bool { return h.n.p.ID() != v.p.ID() })
}

// openInTail returns the node with which the caller has a view open, if the caller is tail. Otherwise it returns nil.
func (n *node) openInTail(ctx context.Context, v *viewNode) *viewNode {
	thread, open := kernel.Thread(ctx), n.m.openViews.like(v)
	if len(open) == 0 || thread.Program().Name != "tail" {
		return nil
	}
	process := thread.Process()
	for _, h := range slices.Backward(open) {
		if h.opener == process { // tail opens files in its first thread
			return h.n
		}
	}
	named := n.GetChild(path.Base(v.name))
	for _, h := range open {
		if h.n.EmbeddedInode() == named && h.n.inProc().IsInputOf(thread) {
			return h.n
		}
	}
	return nil
}
