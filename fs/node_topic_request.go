package fs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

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
			err = n.m.can.GrowTopic(ctx, r.Grow, r.Partitions)
		case r.Check != "":
			err = n.m.store.CheckConfig(ctx, r.Check, config.Change{Values: r.Config, Replace: r.Replace})
		default:
			err = n.m.store.CreateTopic(ctx, r.Create, r.Partitions, r.Config)
		}
		if errors.Is(err, logstore.ErrTopicExists) { // errno is silent about it, but a directory may be in the way
			n.m.refused(tree.RequestFile, err)
		}
		return err
	})
	f.maxLine = 128 << 10
	read := func(context.Context) (content, error) { return content{[]byte(tree.TopicRequests), n.m.started}, nil }
	return n.enterSmallFile(ctx, idTopicRequest, read, f, out)
}
