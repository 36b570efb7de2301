package kernel

import (
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// lookups is a file system in which each lookup finds the same node, and that counts them.
type lookups struct {
	fuse.RawFileSystem
	count uint64
}

const foundNode = 2

func (l *lookups) Lookup(_ <-chan struct{}, _ *fuse.InHeader, _ string, out *fuse.EntryOut) fuse.Status {
	out.NodeId = foundNode
	l.count++
	return fuse.OK
}

func (l *lookups) Forget(_, n uint64) { l.count -= n }

// TestForgetAfterDrop checks that go-fuse never loses an open node, nor more lookups than it has counted, although the
// kernel also forgets those from before a drop.
func TestForgetAfterDrop(t *testing.T) {
	next := &lookups{RawFileSystem: fuse.NewDefaultRawFileSystem()}
	f := New(next, nil, Options{})
	f.Nodes.Connect(nil, keptNodes)
	f.Lookup(nil, &fuse.InHeader{NodeId: fuse.FUSE_ROOT_ID}, "name", &fuse.EntryOut{})
	f.Nodes.acquire(foundNode)
	f.Forget(foundNode, 5)
	if next.count != 1 {
		t.Errorf("the open node has %d lookups, want 1", next.count)
	}
	f.Nodes.release(foundNode)
	f.Forget(foundNode, 5)
	f.Forget(foundNode, 5)
	if next.count != 0 || f.Nodes.knows(foundNode) {
		t.Errorf("the closed node has %d lookups, want it forgotten", next.count)
	}
}
