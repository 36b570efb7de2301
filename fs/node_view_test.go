package fs

import (
	"context"
	"io/fs"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/kernel"
	"klogfs/internal/source"
	"klogfs/internal/test/fixture"
	"klogfs/logstore/format"
	"klogfs/logstore/view"
)

// slowReader is a text that takes some time to read, unless the context ends first.
type slowReader struct {
	exactReader
	takes time.Duration
}

func (r slowReader) ReadText(ctx context.Context, _ int64, size int) ([]byte, *view.Bytes, error) {
	return make([]byte, size), nil, r.wait(ctx)
}

func (r slowReader) ReadPages(ctx context.Context, pos int64, size int) ([]byte, *view.Bytes, error) {
	return r.ReadText(ctx, pos, size)
}

func (r slowReader) SizeContext(ctx context.Context) (int64, error) { return 10, r.wait(ctx) }

func (r slowReader) Again() source.TextReader { return r }

func (slowReader) Close() {}

func (r slowReader) wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(r.takes):
		return nil
	}
}

// closedReader was closed after somebody had asked for the open files.
type closedReader struct{ slowReader }

func (closedReader) SizeContext(context.Context) (int64, error) { return 0, fs.ErrClosed }

// TestStatWhileClosing checks that stat works while another program closes the file.
func TestStatWhileClosing(t *testing.T) {
	n := &viewNode{node: node{m: &Mount{can: &source.Abilities{}}}, p: &fakePartition{records: []string{"abc"}}}
	n.opened(t.Context(), closedReader{})
	var out fuse.AttrOut
	if errno := n.Getattr(t.Context(), nil, &out); errno != 0 || out.Size != 4 {
		t.Errorf("stat: %v, %d bytes", errno, out.Size)
	}
}

// oneFile passes all reads to a file.
type oneFile struct {
	fuse.RawFileSystem
	h *viewHandle
}

func (f oneFile) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	read, errno := f.h.Read(&fuse.Context{Cancel: cancel, Caller: in.Caller}, buf, int64(in.Offset))
	return read, fuse.Status(errno)
}

// TestSignalsToReaders checks that a read or stat of a view ends early if the process is asked to
// terminate. Other signals and O_NONBLOCK must have no effect, as for any regular file.
func TestSignalsToReaders(t *testing.T) {
	signaled := make(chan struct{})
	close(signaled)
	for name, test := range map[string]struct {
		cancel <-chan struct{}
		pid    int
		takes  time.Duration
		want   syscall.Errno
	}{
		"a child has ended":    {signaled, os.Getpid(), 3 * caller.SignalInterval, 0},
		"SIGTERM":              {signaled, fixture.Terminated(t), time.Minute, syscall.EINTR},
		"an invisible process": {signaled, 0, time.Minute, syscall.EINTR},
	} {
		t.Run(name, func(t *testing.T) {
			n := &viewNode{node: node{m: &Mount{can: &source.Abilities{}}}, p: &fakePartition{}}
			h := n.opened(t.Context(), slowReader{takes: test.takes})
			raw := kernel.New(oneFile{fuse.NewDefaultRawFileSystem(), h}, nil, kernel.Options{})
			ctx := &fuse.Context{Cancel: test.cancel, Caller: fuse.Caller{Pid: uint32(test.pid)}}
			b := make([]byte, 10)
			for _, flags := range []uint32{0, syscall.O_NONBLOCK} {
				in := &fuse.ReadIn{InHeader: fuse.InHeader{Caller: ctx.Caller}, Flags: flags}
				read, status := raw.Read(test.cancel, in, b)
				if status != fuse.Status(test.want) || status.Ok() && read.Size() != len(b) {
					t.Errorf("read with flags %#x: %v", flags, status)
				}
			}
			var out fuse.AttrOut
			if errno := h.n.Getattr(ctx, h, &out); errno != test.want || errno == 0 && out.Size != 10 {
				t.Errorf("stat: %v, %d bytes", errno, out.Size)
			}
		})
	}
}

// stuckReader waits for a schema, whatever happens to its context.
type stuckReader struct {
	slowReader
	found <-chan struct{}
}

func (r stuckReader) SizeContext(context.Context) (int64, error) {
	<-r.found
	return 10, nil
}

// TestStatLeavesWaitForSchema checks that a process can be terminated while its stat waits for a schema.
func TestStatLeavesWaitForSchema(t *testing.T) {
	signaled := make(chan struct{})
	close(signaled)
	n := &viewNode{node: node{m: &Mount{can: &source.Abilities{}}}, p: &fakePartition{}, format: format.Decoded}
	h := n.opened(t.Context(), stuckReader{found: t.Context().Done()})
	ctx := &fuse.Context{Cancel: signaled, Caller: fuse.Caller{Pid: uint32(fixture.Terminated(t))}}
	if errno := n.Getattr(ctx, h, &fuse.AttrOut{}); errno != syscall.EINTR {
		t.Errorf("stat: %v", errno)
	}
}
