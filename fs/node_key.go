package fs

import (
	"context"
	"errors"
	"path"
	"sync/atomic"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/fs/internal/writing"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
	"klogfs/logstore/record"
)

// keyNode shows the value that a key had when it was looked up. What is written between open and
// close becomes the next value.
type keyNode struct {
	writeNode
	log  source.KeyedTopic
	key  []byte
	name string // for messages
	// r was the newest record at the lookup. It is nil if there was none.
	r *recordNode
	// locked is the reader that has found a newer record when it locked the file, or nil.
	locked atomic.Pointer[keyReader]
}

// version returns the identity of the node, which is different for each record of the key. While the key is written, it is
// unique: the sizes that a writer is shown would cut off what a reader has mapped.
func (n *keyNode) version(ctx context.Context, written bool) gofs.StableAttr {
	if written || kernel.Thread(ctx) == 0 { // only the node can tell which open file a hidden caller has
		return n.m.nodes.unique(n.id)
	}
	id := n.guest.identify(n.id)
	if n.r == nil {
		return n.m.nodes.id(ctx, id)
	}
	return n.m.nodes.id(ctx, id, uint64(n.r.p.ID()), uint64(n.r.r.Offset()))
}

// record returns the newest record of the key as a file.
func (n *keyNode) record(request context.Context) (*recordNode, error) {
	var p source.Partition
	var r source.Record
	err := kernel.UntilTerminated(request, func(ctx context.Context) (err error) {
		p, r, err = n.log.FindKey(ctx, n.key)
		return err
	})
	if err != nil {
		return nil, err
	}
	size, err := r.PartSize(record.PartValue)
	return &recordNode{node: node{m: n.m}, p: p, part: record.PartValue, r: r, size: size}, err
}

// attr fills in the attributes of the record. A key without a record looks like an empty file.
func (n *keyNode) attr(a *fuse.Attr) {
	if n.r == nil {
		n.m.fileAttr(a, 0, time.Now())
	} else {
		n.r.attr(a)
	}
	if n.log.Writable() {
		a.Mode |= writable &^ n.m.opts.Umask
	}
	n.guest.own(a)
}

// Getattr returns the attributes.
func (n *keyNode) Getattr(ctx context.Context, f gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.attr(&out.Attr)
	if h := n.locked.Load(); h != nil {
		h.showSize(ctx, &out.Attr)
	}
	return n.showOwnSize(ctx, f, &out.Attr)
}

// Setattr works as for any file that produces. If the file isn't open, truncating it to 0 writes
// an empty value.
func (n *keyNode) Setattr(ctx context.Context, f gofs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	if errno := n.writeNode.Setattr(ctx, f, in, out); errno != 0 {
		return errno
	}
	if _, ok := in.GetSize(); ok && f == nil {
		if to, ok := n.log.(source.PreparedTarget); ok {
			to.Prepare(ctx)
		}
		empty := n.log.NewValueWriter(n.key)
		writing.SetRouter(empty, n.m.writing.NewRouter(n.log, path.Dir(n.path), func() context.Context { return ctx }))
		if errno := n.m.errno("truncate", n.name, empty.FlushContext(ctx)); errno != 0 {
			return errno
		}
	}
	return n.Getattr(ctx, f, out)
}

// Open opens the value for reading, or a new value for writing.
func (n *keyNode) Open(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if flags&syscall.O_ACCMODE != syscall.O_RDONLY {
		return n.openToWrite(ctx, flags)
	}
	if n.r == nil {
		return nil, 0, n.lookUpAgain(ctx)
	}
	var h gofs.FileHandle
	err := kernel.UntilTerminated(ctx, func(ctx context.Context) error {
		r, err := n.r.record(ctx)
		if err == nil {
			h, err = n.r.open(ctx, r)
		}
		return err
	})
	if errors.Is(err, layout.ErrNoRecord) { // the cleaner removed it
		return nil, 0, n.lookUpAgain(ctx)
	}
	if err != nil {
		return nil, 0, n.m.errno("open key", n.name, err)
	}
	reader := &keyReader{n: n, value: h, memory: memoryShare{of: &n.m.memory}}
	reader.opener = kernel.Thread(ctx).Process()
	reader.done = n.m.nodes.read(n.StableAttr())
	return reader, fuse.FOPEN_DIRECT_IO, 0
}

// lookUpAgain returns ESTALE if the key has another record now, so that the kernel looks up the
// name again.
func (n *keyNode) lookUpAgain(ctx context.Context) syscall.Errno {
	if _, err := n.record(ctx); err != nil {
		return n.m.errno("open key", n.name, err)
	}
	return syscall.ESTALE
}

// openToWrite opens the file for writing.
func (n *keyNode) openToWrite(ctx context.Context, flags uint32) (gofs.FileHandle, uint32, syscall.Errno) {
	if errno := n.m.nodes.write(ctx, n.StableAttr(), flags); errno != 0 {
		n.m.admitGuest(ctx, n.id, flags) // the kernel looks up the name again only once
		return nil, 0, errno
	}
	return n.writeNode.Open(ctx, flags)
}
