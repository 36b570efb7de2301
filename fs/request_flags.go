package fs

import (
	"context"
	"sync"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// requestFlags applies the flags of single reads and writes. A program can change them while a file is
// open, and go-fuse doesn't pass them to nodes.
type requestFlags struct {
	fuse.RawFileSystem
	reads *readFlags
	// appends has the writes in progress with O_APPEND.
	appends *requestSet
	// seeks has the requests for attributes that name an open file. With direct I/O, only lseek(2) sends those.
	seeks *requestSet
}

// readFlags has the flags of the reads in progress.
type readFlags struct {
	pages  requestSet // reads with which the kernel fills its page cache
	noWait requestSet // reads with O_NONBLOCK
}

// requestSet is a set of requests. It knows them by the channels that cancel them.
type requestSet struct{ sync.Map }

func (s *requestSet) has(ctx context.Context) bool {
	_, ok := s.Load(ctx.Done())
	return ok
}

// GetAttr remembers whether the kernel has named the open file. Otherwise go-fuse passes any to the node.
func (fs requestFlags) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	if in.Fh() != 0 {
		fs.seeks.Store(cancel, nil)
		defer fs.seeks.Delete(cancel)
	}
	return fs.RawFileSystem.GetAttr(cancel, in, out)
}

// Read remembers the flags until the read has ended.
func (fs requestFlags) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	if in.ReadFlags&fuse.READ_LOCKOWNER == 0 { // the kernel names the owner only for read(2)
		fs.reads.pages.Store(cancel, nil)
		defer fs.reads.pages.Delete(cancel)
	}
	if in.Flags&syscall.O_NONBLOCK != 0 {
		fs.reads.noWait.Store(cancel, nil)
		defer fs.reads.noWait.Delete(cancel)
	}
	return fs.RawFileSystem.Read(cancel, in, buf)
}

// Write makes the data durable if the program asks for it: by opening the file with O_DSYNC, for one write
// with RWF_DSYNC, or by the mount option sync.
func (fs requestFlags) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	if in.Flags&syscall.O_APPEND != 0 {
		fs.appends.Store(cancel, nil)
		defer fs.appends.Delete(cancel)
	}
	n, status := fs.RawFileSystem.Write(cancel, in, data)
	switch {
	case status == fuse.OK && in.Flags&syscall.O_DSYNC != 0:
		status = fs.Fsync(cancel, &fuse.FsyncIn{InHeader: in.InHeader, Fh: in.Fh})
	case status == fuse.EAGAIN && in.Flags&syscall.O_NONBLOCK != 0:
		// The program would wait for an event that never comes. All Go programs set this flag.
		status = fuse.Status(syscall.ETIMEDOUT)
	}
	return n, status
}
