package fs

import (
	"context"
	"fmt"
	"strings"
	"syscall"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/source"
)

var idControl = inode(syscall.S_IFREG, 0, kindControl, 0)

// passes are what the store does from time to time, and immediately when their name is written to
// the file control.
var passes = []struct {
	name, about string
	run         func(context.Context, source.MaintainedStore) error
}{
	{"clean", "apply retention now", func(_ context.Context, s source.MaintainedStore) error {
		_, err := s.ApplyRetention()
		return err
	}},
	{"compact", "clean the logs of compacted topics", func(ctx context.Context, s source.MaintainedStore) error {
		return untilTerminated(ctx, func(ctx context.Context) error {
			_, err := s.Compact(ctx)
			return err
		})
	}},
}

// enterControl looks up the file control. A write to it returns when the pass has ended. The
// result is in status.json.
func (n *rootNode) enterControl(ctx context.Context, store source.MaintainedStore, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	read := func(context.Context) (content, error) {
		var text strings.Builder
		for _, p := range passes {
			fmt.Fprintf(&text, "%s\t%s\n", p.name, p.about)
		}
		return content{[]byte(text.String()), n.m.started}, nil
	}
	run := func(ctx context.Context, text string) error {
		for _, p := range passes {
			if strings.EqualFold(p.name, text) {
				return p.run(ctx, store)
			}
		}
		return fmt.Errorf("unknown command %q, use clean or compact: %w", text, syscall.EINVAL)
	}
	return n.enterSmallFile(ctx, idControl, read, newCommandNode(n.m, "run", run), out)
}
