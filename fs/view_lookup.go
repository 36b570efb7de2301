package fs

import (
	"context"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/base/fingerprint"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/source"
)

// enterView looks up a view. It never waits for a long text to be measured: the kernel also looks up files that it only
// opens, and no signal ends the wait of others for the same name.
func (n *node) enterView(ctx context.Context, file viewFile, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	v := file.view()
	id := v.number.id(0)
	if open := n.openInTail(ctx, v); open != nil {
		return open.enterAgain(ctx, out)
	}
	if v.hasCostlySize() { // the kernel may look up a name twice before the stat or open that needs the answer
		return n.NewInode(ctx, file, n.m.nodes.unique(id)), v.attr(ctx, &out.Attr, announced{bytes: unknownSize}, nil)
	}
	return n.lookUpSoon(ctx, id, out, func(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
		size, err := v.announce(ctx)
		if err == nil && !size.exact && n.m.opts.ExactSizes && !n.m.info.Slow() {
			size = v.measureBriefly(ctx, size)
		}
		if errno := v.attr(ctx, &out.Attr, size, err); errno != 0 {
			return nil, errno
		}
		v.keepForOpen(size)
		text, ok := size.text.(source.StableText)
		// Without a child that works, what one program has mapped would keep the size from the others.
		if !size.exact || !ok || n.m.isHandedOver || kernel.Of(ctx).IsRetry {
			return n.NewInode(ctx, file, n.m.nodes.unique(id)), 0
		}
		content := fingerprint.Of(int64(v.p.ID()), int64(text.Generation()), v.only.From, v.only.Since, v.only.Before, v.deleted)
		return n.NewInode(ctx, file, withEdition(id, content)), 0
	})
}

// hasCostlySize reports whether even an estimate costs too much for a lookup.
func (n *viewNode) hasCostlySize() bool { return n.isTopic || n.m.sizesTakeRoundTrips() }

// enterAgain returns a node that is open as the result of a lookup.
func (n *viewNode) enterAgain(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if n.hasCostlySize() {
		return n.EmbeddedInode(), n.attr(ctx, &out.Attr, announced{bytes: unknownSize}, nil)
	}
	size, err := n.announce(ctx)
	return n.EmbeddedInode(), n.attr(ctx, &out.Attr, size, err)
}

// measureBriefly returns the exact size if that is quickly found, else the estimate. Programs then share the node, and
// their locks.
func (n *viewNode) measureBriefly(request context.Context, estimate announced) announced {
	ctx, cancel := context.WithTimeout(request, timelimit.Of(lookupPatience))
	defer cancel()
	if size, err := estimate.text.SizeContext(ctx); err == nil { // else the next stat goes on, and gets the error
		estimate.bytes = size
		estimate.exact = true
	}
	return estimate
}

// viewFile is a node that embeds viewNode.
type viewFile interface {
	gofs.InodeEmbedder
	view() *viewNode
}

func (n *viewNode) view() *viewNode { return n }
