package kernel

import (
	"testing"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/touch"
)

// growingLookups is like lookups, for a file that grows.
type growingLookups struct {
	lookups
	growth Growth
}

func (l *growingLookups) Lookup(cancel <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	Of(&fuse.Context{Cancel: cancel}).Growth = l.growth
	out.Size = 7
	return l.lookups.Lookup(cancel, in, name, out)
}

type endlessDir struct{ gofs.Inode }

func (*endlessDir) HasEndlessNames() {}

var inRoot = &fuse.InHeader{NodeId: fuse.FUSE_ROOT_ID}

// lookUpGrowing returns an FS in which a program has looked up the file values.
func lookUpGrowing(growth Growth) (*FS, *growingLookups) {
	root := &endlessDir{}
	gofs.NewNodeFS(root, nil)
	next := &growingLookups{lookups{RawFileSystem: fuse.NewDefaultRawFileSystem()}, growth}
	f := New(next, root.EmbeddedInode(), Options{})
	f.Nodes.Connect(nil, keptNodes)
	f.SetChild(touch.NewChild(touch.Mount{}))
	f.Lookup(nil, inRoot, "values", &fuse.EntryOut{})
	return f, next
}

// TestLookupsOfChild checks that go-fuse never learns of them, and that nothing is left when the kernel forgets the node.
func TestLookupsOfChild(t *testing.T) {
	f, next := lookUpGrowing(ExactSize)
	var out fuse.EntryOut
	f.lookUpForChild(inRoot, "values", &out)
	if out.NodeId != foundNode || out.Size != 7 || next.count != 1 {
		t.Errorf("node %d of %d bytes after %d lookups in the tree, want the last answer again", out.NodeId, out.Size, next.count)
	}
	f.Forget(foundNode, 1)
	if next.count != 1 {
		t.Error("go-fuse has lost a node that the kernel knows")
	}
	f.Forget(foundNode, 1)
	if next.count != 0 || f.Nodes.knows(foundNode) || len(f.Nodes.growing) != 0 {
		t.Errorf("%d lookups and %d files are left", next.count, len(f.Nodes.growing))
	}
}

func TestChildAvoidsOpenEstimate(t *testing.T) {
	f, _ := lookUpGrowing(InexactSize)
	f.Nodes.nodes[foundNode].growing.created = f.Nodes.nodes[foundNode].growing.created.AddDate(0, 0, -1)
	f.Nodes.open(foundNode, &fuse.OpenOut{})
	var out fuse.EntryOut
	f.lookUpForChild(inRoot, "values", &out)
	if out.NodeId != standInID {
		t.Errorf("the child has got node %d, want the stand-in", out.NodeId)
	}
}

// TestWatchedNodeIsNotDropped is for kernels that can't be asked to forget nodes. An inotify watch would be lost.
func TestWatchedNodeIsNotDropped(t *testing.T) {
	f, _ := lookUpGrowing(ExactSize)
	file, _ := f.Watch(&Request{node: foundNode})
	if f.Nodes.drop(foundNode) != 0 {
		t.Error("the node was dropped while its file was open")
	}
	file.Unwatch()
	if f.Nodes.drop(foundNode) != 1 {
		t.Error("the node wasn't dropped after that")
	}
}
