package fs

import (
	"context"
	"fmt"
	"strconv"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// enterLogStart looks up the file log-start-offset. Writing an offset to it deletes the records
// below that offset.
func (n *partitionNode) enterLogStart(ctx context.Context, id gofs.StableAttr, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	read := func(ctx context.Context) (content, error) {
		start, _, err := n.p.Bounds(ctx)
		return content{strconv.AppendInt(nil, start, 10), n.p.ModTime()}.line(), err
	}
	remove := func(ctx context.Context, text string) error {
		before, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return fmt.Errorf("%q is not an offset; write a whole number: %w", text, syscall.EINVAL)
		}
		if err := n.m.refresh(ctx, n.p); err != nil {
			return err
		}
		if !n.m.opts.AllowDelete {
			return checkKeepsRecords(ctx, n.p, before)
		}
		_, err = n.p.DeleteRecords(ctx, before)
		return err
	}
	return n.lookUpSoon(ctx, id, out, func(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
		f := newCommandNode(n.m, "delete records", remove)
		if !n.m.opts.AllowDelete {
			f.check = remove // which only checks then
		}
		return n.enterSmallFile(ctx, id, read, f, out)
	})
}

// line returns the content with a newline at its end.
func (c content) line() content {
	c.data = append(c.data, '\n')
	return c
}
