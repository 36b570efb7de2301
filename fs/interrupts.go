package fs

import (
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
)

// interrupts cancels a request only if a signal asks its caller to end. The kernel does so at any signal, but a
// request that waits for a cluster can't simply be repeated: records might be stored twice. Reads are left alone. They
// can be repeated, and one that waits for new records must end at any signal.
//
// No signal ends a program that the kernel has queued behind another one: if both share an open file, or look up the same
// group or unknown topic. It can be ended once the first one goes on. Closing a shared file can wait like that, too.
type interrupts struct{ fuse.RawFileSystem }

// Lookup filters interrupts.
func (fs interrupts) Lookup(cancel <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.Lookup(ended, in, name, out)
}

// GetAttr filters interrupts.
func (fs interrupts) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.GetAttr(ended, in, out)
}

// SetAttr filters interrupts.
func (fs interrupts) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.SetAttr(ended, in, out)
}

// Readlink filters interrupts.
func (fs interrupts) Readlink(cancel <-chan struct{}, in *fuse.InHeader) ([]byte, fuse.Status) {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.Readlink(ended, in)
}

// GetXAttr filters interrupts.
func (fs interrupts) GetXAttr(cancel <-chan struct{}, in *fuse.InHeader, name string, dest []byte) (uint32, fuse.Status) {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.GetXAttr(ended, in, name, dest)
}

// ListXAttr filters interrupts.
func (fs interrupts) ListXAttr(cancel <-chan struct{}, in *fuse.InHeader, dest []byte) (uint32, fuse.Status) {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.ListXAttr(ended, in, dest)
}

// Open filters interrupts.
func (fs interrupts) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.Open(ended, in, out)
}

// Write filters interrupts.
func (fs interrupts) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.Write(ended, in, data)
}

// Flush filters interrupts.
func (fs interrupts) Flush(cancel <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.Flush(ended, in)
}

// Fsync filters interrupts.
func (fs interrupts) Fsync(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.Fsync(ended, in)
}

// ReadDir filters interrupts.
func (fs interrupts) ReadDir(cancel <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.ReadDir(ended, in, out)
}

// Mkdir filters interrupts.
func (fs interrupts) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.Mkdir(ended, in, name, out)
}

// Rmdir filters interrupts.
func (fs interrupts) Rmdir(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.Rmdir(ended, in, name)
}

// Unlink filters interrupts.
func (fs interrupts) Unlink(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	ended, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	return fs.RawFileSystem.Unlink(ended, in, name)
}
