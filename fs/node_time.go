package fs

import (
	"context"
	"strconv"
	"strings"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/base/timestamp"
	"klogfs/internal/source"
)

// timesNode is time/, with a link from each time to the first record at or after it. Times can be
// looked up, but aren't listed.
type timesNode struct {
	dirNode
	p source.Partition
}

// Deleted implements kernel.Deletable.
func (n *timesNode) Deleted() bool { return n.p.Deleted() }

// HasEndlessNames implements kernel.EndlessDir.
func (*timesNode) HasEndlessNames() {}

// Lookup finds the record for a time.
func (n *timesNode) Lookup(ctx context.Context, name string, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
	if strings.Contains(name, rangeSign) {
		return n.lookupRange(ctx, name, out)
	}
	ms, ok := n.parse(name, name, time.Now())
	if !ok {
		return nil, syscall.ENOENT
	}
	if errno := n.m.awaitTransactions(ctx, n.p); errno != 0 {
		return nil, errno
	}
	return n.lookUpSoon(ctx, namedInode(syscall.S_IFLNK, n.p.ID(), kindTime, name), out, func(ctx context.Context, out *fuse.EntryOut) (*gofs.Inode, syscall.Errno) {
		found, errno := n.find(ctx, name, ms)
		if errno != 0 {
			return nil, errno
		}
		// The node keeps the result for the Readlink that follows. Its identity depends on the
		// target, so a later lookup can find another record.
		l := &timeLink{node{m: n.m}, found}
		n.m.linkAttr(&out.Attr, found)
		return n.NewInode(ctx, l, namedInode(syscall.S_IFLNK, n.p.ID(), kindTime, name, found)), 0
	})
}

// parse parses a time in the name of a file. The file errors gets the reason if it is none, and a warning if it is unlikely.
func (n *timesNode) parse(name, text string, now time.Time) (int64, bool) {
	ms, err := timestamp.Parse(text, now)
	hidden := strings.HasPrefix(name, ".") && !strings.HasPrefix(name, rangeSign) // shells and editors look for such files
	if warning := timestamp.Warning(text); warning != "" {
		n.m.warn(n.pathOf(name), 0, "unlikely time", warning)
	} else if future := timestamp.Future(text, ms, now); future != "" {
		n.m.warn(n.pathOf(name), 0, "unlikely time", future)
	} else if err != nil && !hidden {
		n.m.refused(n.pathOf(name), err)
	}
	return ms, err == nil
}

func (n *timesNode) find(ctx context.Context, name string, ms int64) (string, syscall.Errno) {
	if err := n.m.refresh(ctx, n.p); err != nil {
		return "", n.m.errno("look up time", name, err)
	}
	offset, err := n.p.OffsetForTime(ctx, ms)
	if err != nil {
		return "", n.m.errno("look up time", n.p.Name()+"/time/"+name, err)
	}
	return "../offset/" + strconv.FormatInt(offset, 10), 0
}

// Readdir lists nothing.
func (n *timesNode) Readdir(context.Context) (gofs.DirStream, syscall.Errno) { return listEntries() }

// timeLink is the link that a lookup has found.
type timeLink struct {
	node
	target string
}

// Readlink returns the target.
func (n *timeLink) Readlink(context.Context) ([]byte, syscall.Errno) { return []byte(n.target), 0 }

// Getattr returns the attributes.
func (n *timeLink) Getattr(_ context.Context, _ gofs.FileHandle, out *fuse.AttrOut) syscall.Errno {
	n.m.linkAttr(&out.Attr, n.target)
	return 0
}
