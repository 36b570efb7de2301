package fs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/logstore"
)

// nameTopicRequest is the file through which klogfs topic creates many partitions and their configuration in one step,
// which mkdir can't. It isn't listed.
const nameTopicRequest = "topic-request"

var idTopicRequest = inode(syscall.S_IFREG, 0, kindTopicRequest, 0)

// topicGrower is a Store that can add several partitions to a topic in one step.
type topicGrower interface {
	GrowTopic(ctx context.Context, name string, partitions int32) error
}

var _, _ topicGrower = localStore{}, clusterStore{}

// enterTopicRequest looks up the file. Each line that is written to it is a JSON object with the name of a topic to create
// or to grow.
func (n *rootNode) enterTopicRequest(ctx context.Context, store topicGrower, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	f := newCommandNode(n.m, "create partitions", func(ctx context.Context, line string) (err error) {
		var r struct {
			Create, Grow string
			Partitions   int32
			Config       map[string]string
		}
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			return fmt.Errorf("%w; use klogfs topic, which writes this file: %w", err, syscall.EINVAL)
		}
		if r.Grow != "" {
			err = store.GrowTopic(ctx, r.Grow, r.Partitions)
		} else {
			err = n.m.store.CreateTopic(ctx, r.Create, r.Partitions, r.Config)
		}
		if errors.Is(err, logstore.ErrTopicExists) { // errno is silent about it, but a directory may be in the way
			n.m.refused(nameTopicRequest, err)
		}
		return err
	})
	f.maxLine = 128 << 10
	empty := func(context.Context) (content, error) { return content{modified: n.m.started}, nil }
	return n.enterSmallFile(ctx, idTopicRequest, empty, f, out)
}
