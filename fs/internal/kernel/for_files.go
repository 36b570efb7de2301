package kernel

import (
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// Open keeps the node while it is open.
func (f *FS) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	if f.isChild(&in.InHeader) {
		out.Fh, out.OpenFlags = childsFile, fuse.FOPEN_DIRECT_IO
		return fuse.OK
	}
	own := *in
	return serveInto(f, newRequest(opOpen, cancel, &in.InHeader), out, func(r *Request, out *fuse.OpenOut) fuse.Status {
		status := f.tree.Open(r.Cancel, &own, out)
		if status == fuse.OK {
			f.Nodes.open(r.node, out)
			f.Metrics.opened(out)
			r.undo = func() { f.Release(nil, &fuse.ReleaseIn{InHeader: own.InHeader, Fh: out.Fh}) }
		}
		return status
	})
}

// Create counts the new node, and keeps it while it is open.
func (f *FS) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return f.serve(newRequest(opCreate, cancel, &in.InHeader), func(r *Request) fuse.Status {
		status := f.tree.Create(r.Cancel, in, name, out)
		if status == fuse.OK {
			f.Nodes.add(r.use, name, &out.EntryOut, 1)
			f.Metrics.opened(&out.OpenOut)
		}
		return status
	})
}

// Read reads a file.
func (f *FS) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	own := *in
	r := newRequest(opRead, cancel, &in.InHeader)
	r.NoWait = in.Flags&syscall.O_NONBLOCK != 0
	r.FillsPages = in.ReadFlags&fuse.READ_LOCKOWNER == 0 // the kernel names the owner only for read(2)
	if r.FillsPages && f.child != nil {
		if f.Nodes.mayGetZeros(r.node) && r.Thread().Splices() {
			f.Metrics.count(r.op, fuse.EINVAL)
			return nil, fuse.EINVAL
		}
		f.Nodes.countPageRead(r.node)
	}
	var room *[]byte
	if f.opts.IsBucket {
		room = newRoom(len(buf))
		buf = *room
	}
	var result fuse.ReadResult
	status := serveInto(f, r, &result, func(r *Request, result *fuse.ReadResult) (status fuse.Status) {
		*result, status = f.tree.Read(r.Cancel, &own, buf)
		if status == fuse.OK {
			r.undo = (*result).Done
		}
		return status
	})
	if status != fuse.OK {
		return nil, status
	}
	if result.Size() == 0 { // go-fuse wouldn't free it
		result.Done()
		return fuse.ReadResultData(nil), status
	}
	f.Metrics.read.Add(int64(result.Size()))
	if !r.FillsPages {
		f.Nodes.noteRead(r, own.Offset+uint64(result.Size()))
	}
	if room != nil {
		return inRoom(room, result)
	}
	return result, status
}

// Write makes the data durable if the program asks for it: by opening the file with O_DSYNC, for one write
// with RWF_DSYNC, or by the mount option sync.
func (f *FS) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (written uint32, status fuse.Status) {
	begun := time.Now()
	r := newRequest(opWrite, cancel, &in.InHeader)
	r.Appends = in.Flags&syscall.O_APPEND != 0
	status = f.serve(r, func(r *Request) (status fuse.Status) {
		written, status = f.tree.Write(r.Cancel, in, data)
		switch {
		case status == fuse.OK && in.Flags&syscall.O_DSYNC != 0:
			return f.tree.Fsync(r.Cancel, &fuse.FsyncIn{InHeader: in.InHeader, Fh: in.Fh})
		case status == fuse.EAGAIN && in.Flags&syscall.O_NONBLOCK != 0:
			return fuse.Status(syscall.ETIMEDOUT) // all Go programs set this flag, and would wait for an event that never comes
		}
		return status
	})
	f.Metrics.writes.Observe(time.Since(begun).Seconds())
	f.Metrics.written.Add(int64(written))
	return written, status
}

// Writev makes go-fuse call Write. It tries Writev first, which would go straight to the tree.
func (*FS) Writev(<-chan struct{}, *fuse.WriteIn, [][]byte) (uint32, fuse.Status) {
	return 0, fuse.ENOSYS
}

// Fsync makes a file durable.
func (f *FS) Fsync(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	begun := time.Now()
	status := f.serve(newRequest(opFsync, cancel, &in.InHeader), func(r *Request) fuse.Status { return f.tree.Fsync(r.Cancel, in) })
	f.Metrics.syncs.Observe(time.Since(begun).Seconds())
	return status
}

// GetLk returns a lock that is in the way.
func (f *FS) GetLk(cancel <-chan struct{}, in *fuse.LkIn, out *fuse.LkOut) fuse.Status {
	out.Lk = f.locks.find(cancel, f.requestedLock(in))
	return fuse.OK
}

// SetLk takes or gives up a lock, or fails if another one is in the way.
func (f *FS) SetLk(cancel <-chan struct{}, in *fuse.LkIn) fuse.Status {
	return f.setLock(cancel, in, f.locks.try)
}

// SetLkw is like SetLk, but waits.
func (f *FS) SetLkw(cancel <-chan struct{}, in *fuse.LkIn) fuse.Status {
	return f.setLock(cancel, in, f.locks.await)
}

// setLock changes a lock. An open file that is a gofs.FileSetlker is told after it has got one, and with F_UNLCK before it
// gives up an exclusive one. If that fails, the lock is changed all the same.
func (f *FS) setLock(cancel <-chan struct{}, in *fuse.LkIn, change func(<-chan struct{}, lock) fuse.Status) fuse.Status {
	tell := func(kind uint32) fuse.Status {
		own := *in
		own.Lk.Typ = kind
		status := f.serve(newRequest(opLock, cancel, &in.InHeader), func(r *Request) fuse.Status { return f.tree.SetLk(r.Cancel, &own) })
		if status == fuse.ENOTSUP {
			return fuse.OK
		}
		return status
	}
	want := f.requestedLock(in)
	var told fuse.Status
	if f.locks.endsExclusive(want) {
		told = tell(syscall.F_UNLCK)
	}
	if status := change(cancel, want); status != fuse.OK {
		return status
	}
	if told == fuse.OK && want.Typ != syscall.F_UNLCK {
		told = tell(want.Typ)
	}
	return told
}

func (f *FS) requestedLock(in *fuse.LkIn) lock {
	return lock{
		FileLock: in.Lk, ino: f.Nodes.inodeNumber(in.NodeId), owner: in.Owner,
		isFlock: in.LkFlags&fuse.FUSE_LK_FLOCK != 0, file: f.locks.file(in.Fh),
	}
}

// Flush gives up the locks of the closing process, after its record is stored.
func (f *FS) Flush(cancel <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	if in.Fh == childsFile {
		return fuse.OK
	}
	status := f.serve(newRequest(opFlush, cancel, &in.InHeader), func(r *Request) fuse.Status { return f.tree.Flush(r.Cancel, in) })
	f.locks.close(f.Nodes.inodeNumber(in.NodeId), in.Fh, in.LockOwner)
	return status
}

// Release ends what Open or Create began, once the node has no job. It gives up the file's locks after its record is stored.
func (f *FS) Release(cancel <-chan struct{}, in *fuse.ReleaseIn) {
	if in.Fh == childsFile {
		return
	}
	own := *in
	if f.opts.IsBucket { // by then, the channel may be that of another request
		cancel = nil
	}
	f.Metrics.open.Add(-1)
	f.jobs.whenIdle(own.NodeId, func() {
		defer f.Nodes.release(own.NodeId)
		f.locks.release(f.Nodes.inodeNumber(own.NodeId), own.Fh, func() { f.tree.Release(cancel, &own) })
	})
}
