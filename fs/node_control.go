package fs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/kernel"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
)

// The files with which commands make a mount do something.

var idControl = inode(syscall.S_IFREG, 0, kindControl, 0)

// enterControl looks up the file control. A write to it returns when the pass has ended. The
// result is in status.json.
func (n *rootNode) enterControl(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	read := func(context.Context) (content, error) { return content{[]byte(tree.Passes), n.m.started}, nil }
	check := func(ctx context.Context, pass string) error {
		if err := n.m.awaitClosed(ctx, kernel.AllTopics); err != nil {
			return err
		}
		return kernel.UntilTerminated(ctx, func(ctx context.Context) error { return n.m.checkPass(ctx, pass) })
	}
	run := func(ctx context.Context, pass string) error {
		if err := check(ctx, pass); err != nil {
			return err
		}
		return kernel.UntilTerminated(ctx, func(ctx context.Context) error { return n.m.can.RunPass(ctx, pass) })
	}
	f := newCommandNode(n.m, "run", run)
	f.check = check
	f.maxLine = 128 << 10 // topics may follow the command
	return n.enterSmallFile(ctx, idControl, read, f, out)
}

var idSizes = inode(syscall.S_IFREG, 0, kindSizes, 0)

// sizesHandle is a tree.SizesFile that is open.
type sizesHandle struct{ m *Mount }

// Read measures all views, and returns how many bytes of the logs were measured.
func (h *sizesHandle) Read(ctx context.Context, dest []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	if off > 0 {
		return slice(nil, dest, 0), 0
	}
	bytes, err := abandonable(ctx, h.m, h.m.can.MeasureSizes)
	if err != nil {
		return nil, h.m.errno("measure", tree.SizesFile, err)
	}
	return slice(fmt.Appendf(nil, "%d\n", bytes), dest, 0), 0
}

var idTopicRequest = inode(syscall.S_IFREG, 0, kindTopicRequest, 0)

// enterTopicRequest looks up tree.RequestFile.
func (n *rootNode) enterTopicRequest(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	f := newCommandNode(n.m, "change a topic", func(ctx context.Context, line string) (err error) {
		var r tree.TopicRequest
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			return fmt.Errorf("%w; use klogfs topic, which writes this file: %w", err, syscall.EINVAL)
		}
		switch {
		case r.Grow != "":
			err = n.m.store.GrowTopic(ctx, r.Grow, r.Partitions)
		case r.Check != "":
			err = n.m.checkConfig(ctx, r.Check, r.Config)
		default:
			err = n.m.store.CreateTopic(ctx, r.Create, r.Partitions, r.Config)
		}
		if errors.Is(err, logstore.ErrTopicExists) { // errno is silent about it, but a directory may be in the way
			n.m.refused(tree.RequestFile, err)
		}
		return err
	})
	f.maxLine = 128 << 10
	empty := func(context.Context) (content, error) { return content{modified: n.m.started}, nil }
	return n.enterSmallFile(ctx, idTopicRequest, empty, f, out)
}
