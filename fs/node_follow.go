package fs

import (
	"bytes"
	"context"
	"errors"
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
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// followNode shows the records that are appended after it was opened. Reads wait for them.
type followNode struct {
	node
	p      source.Partition
	format format.Format
}

// enterFollow looks up a follow file of a partition or a wholeTopic.
func (n *node) enterFollow(ctx context.Context, p source.Partition, f format.Format, id gofs.StableAttr, out *fuse.EntryOut) *gofs.Inode {
	follow := &followNode{node{m: n.m}, p, f}
	follow.attr(&out.Attr)
	return n.NewInode(ctx, follow, id)
}

// attr fills in the attributes.
func (n *followNode) attr(a *fuse.Attr) { n.m.fileAttr(a, followSize, n.p.ModTime()) }

// Getattr returns the attributes.
func (n *followNode) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.attr(&out.Attr)
	return 0
}

// Open starts at the end of the log. The file is opened as a stream: the kernel then keeps no
// position, and a waiting read doesn't block other reads.
func (n *followNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return nil, 0, n.denied()
	}
	err := n.m.refreshToRead(ctx, n.p)
	var f source.Follower
	if err == nil {
		err = n.m.untilEnded(ctx, func(ctx context.Context) (err error) {
			f, err = n.p.Follow(ctx, n.format)
			return err
		})
	}
	if err != nil {
		return nil, 0, n.m.errno("follow", n.p.Name(), err)
	}
	return &followHandle{f: f, n: n}, fuse.FOPEN_DIRECT_IO | fuse.FOPEN_NONSEEKABLE | fuse.FOPEN_STREAM, 0
}

// followHandle is a followNode that is open.
type followHandle struct {
	f source.Follower
	n *followNode
	// wasRead is set after the first read(2).
	wasRead atomic.Bool
	// undecoded is nil until the text has come to a record without a row. It fails all later reads.
	undecoded atomic.Pointer[error]

	mu sync.Mutex
	// late has the reads that were left behind, oldest first. Their text is still due.
	late []*job[reply]
}

// Read returns what was appended since the last read. It waits until there is something, unless O_NONBLOCK
// is set.
func (h *followHandle) Read(ctx context.Context, dest []byte, _ int64) (fuse.ReadResult, syscall.Errno) {
	if h.refusesSplice(kernel.Of(ctx)) {
		return nil, syscall.EINVAL
	}
	if cause := h.undecoded.Load(); cause != nil {
		return nil, h.n.m.errno("follow", h.n.p.Name(), *cause)
	}
	noWait := kernel.Of(ctx).NoWait
	if noWait {
		canceled, cancel := context.WithCancel(ctx)
		cancel()
		ctx = canceled
	}
	text, buf, err := h.read(ctx, len(dest))
	if noWait && errors.Is(err, context.Canceled) {
		return nil, syscall.EAGAIN
	}
	if err != nil {
		return nil, h.n.m.errno("follow", h.n.p.Name(), err)
	}
	text, cause := h.n.format.CutAtUndecoded(text)
	if cause != nil {
		h.undecoded.Store(&cause)
	}
	if cause != nil && len(text) == 0 {
		release(buf)
		return nil, h.n.m.errno("follow", h.n.p.Name(), cause)
	}
	h.n.m.traffic.countText(h.n.p, text)
	return reply{text, buf}, 0
}

// read is like Follower.ReadText, but also ends with the context while it waits for a schema or a bucket.
func (h *followHandle) read(ctx context.Context, size int) ([]byte, *view.Bytes, error) {
	if !h.n.m.waitsForSchemas(h.n.format) && !h.n.m.isBucket {
		return h.f.ReadText(ctx, size)
	}
	for {
		j := h.nextRead(size)
		if j.await(ctx) != nil {
			j.cancel()
			select {
			case <-j.done: // it was only waiting for records
			case <-time.After(caller.SignalInterval):
				h.putBack(j)
				return nil, nil, ctx.Err()
			}
		}
		if text := j.value.b; len(text) > size { // a longer read has started it
			j.value.b = text[size:]
			text = bytes.Clone(text[:size])
			h.putBack(j)
			return text, nil, nil
		}
		if !errors.Is(j.err, context.Canceled) || ctx.Err() != nil {
			return j.value.b, j.value.buf, j.err
		}
	}
}

// nextRead returns the oldest read that was left behind, or a new one.
func (h *followHandle) nextRead(size int) (j *job[reply]) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.late) > 0 {
		j, h.late = h.late[0], h.late[1:]
		return j
	}
	return startJob(h.n.m, func(ctx context.Context) (r reply, err error) {
		r.b, r.buf, err = h.f.ReadText(ctx, size)
		return r, err
	})
}

func (h *followHandle) putBack(j *job[reply]) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.late = slices.Insert(h.late, 0, j)
}

// Release closes the file.
func (h *followHandle) Release(context.Context) syscall.Errno {
	disk.WaitAtMost(caller.SignalInterval, func() { // a read that waits for a bucket must not hold up the end of the mount
		for _, j := range h.late {
			j.cancel()
			<-j.done // no program waits for Release, and the follower must be idle when it is closed
			j.value.Done()
		}
		h.f.Close()
	})
	return 0
}
