package kernel

import (
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// tooFewReplicas refuses all writes. Like the nodes of go-fuse, it answers both kinds of request.
type tooFewReplicas struct{ fuse.RawFileSystem }

func (tooFewReplicas) Write(<-chan struct{}, *fuse.WriteIn, []byte) (uint32, fuse.Status) {
	return 0, fuse.EAGAIN
}

func (tooFewReplicas) Writev(<-chan struct{}, *fuse.WriteIn, [][]byte) (uint32, fuse.Status) {
	return 0, fuse.EAGAIN
}

// TestNoEAGAINWithoutBlocking checks that a program with O_NONBLOCK isn't told to wait for an event. It writes as
// go-fuse does.
func TestNoEAGAINWithoutBlocking(t *testing.T) {
	layers := New(tooFewReplicas{fuse.NewDefaultRawFileSystem()}, nil, Options{})
	for flags, want := range map[uint32]syscall.Errno{0: syscall.EAGAIN, syscall.O_NONBLOCK: syscall.ETIMEDOUT} {
		_, got := layers.Writev(nil, &fuse.WriteIn{Flags: flags}, nil)
		if got == fuse.ENOSYS {
			_, got = layers.Write(nil, &fuse.WriteIn{Flags: flags}, nil)
		}
		if got != fuse.Status(want) {
			t.Errorf("a write with the flags %#x: %v, want %v", flags, got, want)
		}
	}
}

// onlooker notes what its nodes learn about each request.
type onlooker struct {
	fuse.RawFileSystem
	seen *Request
}

func (o *onlooker) look(cancel <-chan struct{}, in *fuse.InHeader) {
	o.seen = Of(&fuse.Context{Caller: in.Caller, Cancel: cancel}) // as go-fuse makes it
}

func (o *onlooker) Write(cancel <-chan struct{}, in *fuse.WriteIn, _ []byte) (uint32, fuse.Status) {
	o.look(cancel, &in.InHeader)
	return 0, fuse.OK
}

func (o *onlooker) Read(cancel <-chan struct{}, in *fuse.ReadIn, _ []byte) (fuse.ReadResult, fuse.Status) {
	o.look(cancel, &in.InHeader)
	return fuse.ReadResultData(nil), fuse.OK
}

func (o *onlooker) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, _ *fuse.AttrOut) fuse.Status {
	o.look(cancel, &in.InHeader)
	o.seen.Ino = 77
	return fuse.OK
}

// TestNodesGetTheRequest checks that the flags reach the node, and its inode number the kernel, whatever the source.
func TestNodesGetTheRequest(t *testing.T) {
	for _, opts := range []Options{{}, {IsCluster: true}, {IsBucket: true}, {IsCluster: true, IsBucket: true}} {
		nodes := &onlooker{RawFileSystem: fuse.NewDefaultRawFileSystem()}
		f := New(nodes, nil, opts)
		cancel := make(chan struct{})
		in := fuse.InHeader{NodeId: fuse.FUSE_ROOT_ID, Caller: fuse.Caller{Pid: 7}}

		f.Write(cancel, &fuse.WriteIn{InHeader: in, Flags: syscall.O_APPEND}, nil)
		if r := nodes.seen; !r.Appends || r.Thread() != 7 {
			t.Errorf("%+v: the write is %+v", opts, r)
		}
		f.Read(cancel, &fuse.ReadIn{InHeader: in, Flags: syscall.O_NONBLOCK}, nil)
		if r := nodes.seen; !r.NoWait || !r.FillsPages || r.Appends {
			t.Errorf("%+v: the read is %+v", opts, r)
		}
		var out fuse.AttrOut
		f.GetAttr(cancel, &fuse.GetAttrIn{InHeader: in, Fh_: 1}, &out)
		if !nodes.seen.Seeks || out.Ino != 77 {
			t.Errorf("%+v: the seek is %+v, and gets the inode number %d", opts, nodes.seen, out.Ino)
		}
	}
}
