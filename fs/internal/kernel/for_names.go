package kernel

import (
	"strings"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// Lookup counts the node that it finds.
func (f *FS) Lookup(cancel <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	if f.isChild(in) {
		return f.lookUpForChild(in, name, out)
	}
	own := *in
	name = strings.Clone(name)
	r := newRequest(opLookup, cancel, in)
	r.begun = time.Now()
	return serveInto(f, r, out, func(r *Request, out *fuse.EntryOut) fuse.Status {
		status := f.tree.Lookup(r.Cancel, &own, name, out)
		if status != fuse.OK {
			return status
		}
		f.Nodes.add(r.use, name, out, 0)
		r.undo = func() { f.Forget(out.NodeId, 1) }
		f.noteForChild(r, name, out)
		if r.Growth != NoGrowth {
			status = f.prepareForSize(r, out.NodeId, &out.Attr)
		}
		if status != fuse.OK {
			r.undo()
		}
		return status
	})
}

// noteForChild notes a new entry if the child may need it.
func (f *FS) noteForChild(r *Request, name string, out *fuse.EntryOut) {
	switch {
	case f.child == nil:
	case out.IsDir():
		f.Nodes.addDir(r.node, name, out)
	case r.Growth != NoGrowth:
		f.Nodes.addGrowing(r.node, name, out)
	}
}

// Forget passes on the lookups that the kernel forgets, once the node has no job.
func (f *FS) Forget(node, lookups uint64) {
	f.jobs.whenIdle(node, func() { f.Nodes.forget(node, lookups) })
}

// Mkdir counts the new node.
func (f *FS) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return f.serve(newRequest(opMkdir, cancel, &in.InHeader), func(r *Request) fuse.Status {
		status := f.tree.Mkdir(r.Cancel, in, name, out)
		if status == fuse.OK {
			f.Nodes.add(r.use, name, out, 0)
			f.noteForChild(r, strings.Clone(name), out)
		}
		return status
	})
}

// OpenDir keeps the node while it is open.
func (f *FS) OpenDir(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	own := *in
	return serveInto(f, newRequest(opOpendir, cancel, &in.InHeader), out, func(r *Request, out *fuse.OpenOut) fuse.Status {
		status := f.tree.OpenDir(r.Cancel, &own, out)
		if status == fuse.OK {
			f.Nodes.open(r.node, out)
			r.undo = func() { f.ReleaseDir(&fuse.ReleaseIn{InHeader: own.InHeader, Fh: out.Fh}) }
		}
		return status
	})
}

// ReadDir lists a directory.
func (f *FS) ReadDir(cancel <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	own := *in
	if f.opts.IsBucket { // a copy of the list would share its buffer
		*out = *fuse.NewDirEntryList(make([]byte, in.Size), in.Offset)
	}
	return serveInto(f, newRequest(opReaddir, cancel, &in.InHeader), out, func(r *Request, out *fuse.DirEntryList) fuse.Status {
		return f.tree.ReadDir(r.Cancel, &own, out)
	})
}

// ReleaseDir ends what OpenDir began, once the node has no job.
func (f *FS) ReleaseDir(in *fuse.ReleaseIn) {
	own := *in
	f.jobs.whenIdle(own.NodeId, func() {
		defer f.Nodes.release(own.NodeId)
		f.tree.ReleaseDir(&own)
	})
}

// Rmdir removes a directory.
func (f *FS) Rmdir(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return f.serve(newRequest(opRmdir, cancel, in), func(r *Request) fuse.Status { return f.tree.Rmdir(r.Cancel, in, name) })
}

// Unlink removes a file.
func (f *FS) Unlink(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	if f.isChild(in) { // it only wants the event
		return fuse.OK
	}
	return f.serve(newRequest(opUnlink, cancel, in), func(r *Request) fuse.Status { return f.tree.Unlink(r.Cancel, in, name) })
}

// All nodes refuse the following operations. They must still be served: go-fuse panics at a node that was dropped.

// Rename also checks the second directory.
func (f *FS) Rename(cancel <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	return f.serve(newRequest(opOther, cancel, &in.InHeader), func(r *Request) fuse.Status {
		return f.Nodes.with(r, in.Newdir, func(use) fuse.Status { return f.tree.Rename(r.Cancel, in, from, to) })
	})
}

// Link also checks the file.
func (f *FS) Link(cancel <-chan struct{}, in *fuse.LinkIn, name string, out *fuse.EntryOut) fuse.Status {
	return f.serve(newRequest(opOther, cancel, &in.InHeader), func(r *Request) fuse.Status {
		return f.Nodes.with(r, in.Oldnodeid, func(use) fuse.Status { return f.tree.Link(r.Cancel, in, name, out) })
	})
}

// Mknod creates a special file.
func (f *FS) Mknod(cancel <-chan struct{}, in *fuse.MknodIn, name string, out *fuse.EntryOut) fuse.Status {
	return f.serve(newRequest(opOther, cancel, &in.InHeader), func(r *Request) fuse.Status { return f.tree.Mknod(r.Cancel, in, name, out) })
}

// Symlink creates a symbolic link.
func (f *FS) Symlink(cancel <-chan struct{}, in *fuse.InHeader, target, name string, out *fuse.EntryOut) fuse.Status {
	return f.serve(newRequest(opOther, cancel, in), func(r *Request) fuse.Status { return f.tree.Symlink(r.Cancel, in, target, name, out) })
}

// Tmpfile creates a file without a name.
func (f *FS) Tmpfile(cancel <-chan struct{}, in *fuse.CreateIn, out *fuse.CreateOut) fuse.Status {
	return f.serve(newRequest(opOther, cancel, &in.InHeader), func(r *Request) fuse.Status { return f.tree.Tmpfile(r.Cancel, in, out) })
}
