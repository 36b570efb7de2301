package kernel

import (
	"testing"
	"testing/synctest"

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

// TestOneSizeAtATime checks that the child must take each new size to the kernel, and that the next size waits for the end of that call.
// Otherwise the kernel could overwrite new records with zeros: see race 2 in growing_size.go.
func TestOneSizeAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := lookUpGrowing(ExactSize)
		n := f.Nodes.nodes[foundNode].growing
		first, second := &Request{Growth: ExactSize}, &Request{Growth: ExactSize}
		if !f.Nodes.noteAnswer(first, n, &fuse.Attr{Size: 8}) {
			t.Fatal("a program gets a new size before the child")
		}
		resizes := make(chan bool, 1)
		go func() { resizes <- f.Nodes.noteAnswer(second, n, &fuse.Attr{Size: 9}) }()
		synctest.Wait()
		if len(resizes) > 0 {
			t.Error("the second size hasn't waited for the first")
		}
		f.Nodes.endResizing(first, n, true)
		if !<-resizes {
			t.Error("a program gets the second size before the child")
		}
	})
}
