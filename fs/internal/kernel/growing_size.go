package kernel

import (
	"context"
	"log/slog"
	"maps"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/touch"
	"klogfs/internal/base/timelimit"
)

// The kernel has three races when a file grows. So only the child changes an exact size in the kernel, one change at a time,
// and a program gets a size that the kernel has already.
//
// All three are in fuse_change_attributes (fs/fuse/inode.c), which takes the answer to a GETATTR or LOOKUP in these steps:
//
//	a. It ignores the answer if the inode's attr_version has risen since the request was sent.
//	b. It raises attr_version, sets the size with i_size_write, and unlocks the inode.
//	c. If the size has changed, truncate_pagecache zeros the last page after the new size.
//	d. Then invalidate_inode_pages2 drops all cached pages.
//
// The names are those of Linux 6.12.124. On Linux 7.3, each race has occurred without its workaround. The tests of races 1 and 2
// check the workaround, because those races are too rare for a test. TestReaders runs the scripts in internal/test/e2e/testdata/readers.
//
// Race 1, the stale page. The last cached page has zeros after the old end. Between b and d, filemap_splice_read finds the new size
// and the old page, so sendfile(2) and splice(2) deliver zeros in place of the new records. Workaround: the child first opens the file
// (dropPages), and fuse_open drops the pages because the answer lacks FOPEN_KEEP_CACHE. Test: check_cached_pages in sendfile.py.
//
// Race 2, the late zeroing. One program is between b and c, while a second one raises the size again and sends the new records. Step c
// of the first program then overwrites them with zeros, even in a pipe, which refers to the page. Workaround: klogfs can't tell when a
// program is past c, but the child reports the end of its call. So the child takes each size to the kernel (resize), and other answers
// wait meanwhile (awaitSize). Test: TestOneSizeAtATime.
//
// Race 3, the ignored answer. Another answer arrives during the request, such as the one for the child's inotify event in
// fuse_do_setattr. Step a then keeps the old size, by which fuse_file_llseek and filemap_fault go. So lseek(2) to the end misses the
// newest records, and mmap(2) gets SIGBUS for their pages. Workaround: before the program gets its answer, the child looks up the node
// until the kernel has the size (resize, with touch.CheckSize). Test: check_sizes in events.py.
//
// Races 1 and 2 reach sendfile(2) only if fuse_splice_read uses the page cache in spite of FOPEN_DIRECT_IO. In 6.12.124 it doesn't.
// read(2) is always safe. check_stopped_child in sendfile.py tests what happens while the child is stuck.

// A program waits for these calls of the child.
const (
	resizeLimit = time.Second
	dropLimit   = 10 * time.Second // it waits for the pages that are being read
)

// sizeInKernel is what klogfs knows about the kernel's copy of a node.
type sizeInKernel struct {
	// attr is the newest answer for a program, from the time answered. The child gets the same.
	attr     fuse.Attr
	growth   Growth
	answered time.Time
	// isResizing is set while the child takes the size to the kernel. No other request may get the attributes then.
	isResizing bool
	// isUnguarded is set if the child has failed to do that while the node was open.
	isUnguarded bool
	// timeSet is closed after the last call for an event that has set the node's time. It may be nil. Resizing keeps it as it is.
	timeSet <-chan struct{}
	// pageReads counts the reads that fill the page cache. The pages of the first droppedReads are gone.
	pageReads, droppedReads uint64
	// readTo has the position that a thread has reached with read(2), if that is beyond attr.
	readTo map[caller.ID]uint64
}

// countPageRead must be called before a node gets a read that fills the page cache.
func (k *Nodes) countPageRead(id uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if n := k.growingNode(id); n != nil {
		n.pageReads++
	}
}

// mayGetZeros reports whether the kernel may overwrite the text in a node's pages.
func (k *Nodes) mayGetZeros(id uint64) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := k.growingNode(id)
	return n != nil && n.isUnguarded
}

// prepareForSize waits until the kernel can get the attributes of a growing node. If the child is stuck, Read refuses
// sendfile(2), and programs go on with read(2). Cached pages are sent without a Read, so with those the node keeps its size.
func (f *FS) prepareForSize(r *Request, id uint64, attr *fuse.Attr) fuse.Status {
	n, reads := f.Nodes.outdatedPages(r, id, attr.Size)
	if n == nil {
		return fuse.OK
	}
	if reads > 0 {
		if err := f.dropPages(n); err != nil {
			f.opts.Log.Warn("an open view keeps its size: klogfs-inotify can't drop its cached pages", slog.String("name", n.file.name), slog.Any("cause", err))
			return f.keepSize(r, n, attr)
		}
		f.Nodes.notePagesDropped(n, reads)
	}
	if f.Nodes.noteAnswer(r, n, attr) {
		isDone := false
		defer func() { f.Nodes.endResizing(r, n, isDone) }()
		isDone = f.resize(n, attr.Size) == nil
	}
	return fuse.OK
}

// isOpen reports whether anything but a request uses a node. The caller must hold mu.
func (k *Nodes) isOpen(r *Request, n *growingNode) bool {
	known := k.nodes[n.id]
	if known == nil {
		return false
	}
	if r.node == n.id {
		return known.users > 1
	}
	return known.users > 0
}

// outdatedPages returns a growing node, or nil. If a size would uncover zeros in its pages, reads is its pageReads.
func (k *Nodes) outdatedPages(r *Request, id, size uint64) (n *growingNode, reads uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n = k.growingNode(id)
	if n == nil {
		return nil, 0
	}
	if !k.isOpen(r, n) { // the next open drops the pages
		n.droppedReads = n.pageReads
		n.isUnguarded = false
	}
	if n.growth != ExactSize || size <= n.attr.Size || n.pageReads == n.droppedReads {
		return n, 0
	}
	return n, n.pageReads
}

func (f *FS) dropPages(n *growingNode) error {
	limit := dropLimit
	if f.Nodes.mayGetZeros(n.id) { // the child has just failed
		limit = resizeLimit
	}
	ctx, cancel := context.WithTimeout(context.Background(), timelimit.Of(limit))
	defer cancel()
	return f.insist(ctx, alias{n, touch.Open}, 0)
}

func (k *Nodes) notePagesDropped(n *growingNode, reads uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n.droppedReads = max(n.droppedReads, reads)
}

// noteAnswer notes the attributes for a request. If it returns true, the caller must call resize, and then endResizing.
func (k *Nodes) noteAnswer(r *Request, n *growingNode, attr *fuse.Attr) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.awaitSize(n)
	if n.answered.After(r.begun) && n.attr.Size > attr.Size { // it was overtaken, so the kernel ignores it
		return false
	}
	// Programs share only nodes that had an exact size. For another node, only an event from before its open can be in the way.
	mayRace := n.growth == ExactSize || n.file.called != nil && k.isOpen(r, n)
	n.isResizing = mayRace && r.Growth == ExactSize && attr.Size != n.attr.Size
	n.attr = *attr
	n.growth = r.Growth
	n.answered = time.Now()
	maps.DeleteFunc(n.readTo, func(_ caller.ID, end uint64) bool { return end <= attr.Size })
	return n.isResizing
}

// resize lets the child look up a node until the kernel has its size.
func (f *FS) resize(n *growingNode, size uint64) error {
	ctx, cancel := context.WithTimeout(context.Background(), timelimit.Of(resizeLimit))
	defer cancel()
	if n.timeSet != nil { // the kernel takes the size in that answer, however old it is
		select {
		case <-n.timeSet:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return f.insist(ctx, alias{n, touch.CheckSize}, size)
}

// insist repeats a call that fails: the child may have just died, and an answer that was on its way can spoil a new size.
func (f *FS) insist(ctx context.Context, a alias, size uint64) (err error) {
	const attempts = 3
	for range attempts {
		err = f.withAlias(a, func(c touch.Call) error {
			c.Size = size
			return f.child.Do(ctx, c)
		})
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	return err
}

func (k *Nodes) endResizing(r *Request, n *growingNode, isDone bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n.isResizing = false
	n.isUnguarded = !isDone && k.isOpen(r, n)
	k.resized.Broadcast()
}

// awaitSize waits for the end of a node's resizing. The caller must hold mu, which is unlocked meanwhile.
func (k *Nodes) awaitSize(n *growingNode) {
	for n != nil && n.isResizing {
		k.resized.Wait()
	}
}
