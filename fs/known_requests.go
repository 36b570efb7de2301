package fs

import (
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
)

// This file has the requests that the kernel can send for a node that isn't open, and those that close one.

// Lookup counts the node that it finds.
func (k *knownNodes) Lookup(cancel <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	return k.find(cancel, in, name, out, func() fuse.Status { return k.RawFileSystem.Lookup(cancel, in, name, out) })
}

// Mkdir counts the new node.
func (k *knownNodes) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return k.find(cancel, &in.InHeader, name, out, func() fuse.Status { return k.RawFileSystem.Mkdir(cancel, in, name, out) })
}

// Create counts the new node, and keeps it while it is open.
func (k *knownNodes) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	return k.with(cancel, &in.InHeader, func(dir use) fuse.Status {
		status := k.RawFileSystem.Create(cancel, in, name, out)
		k.retries.Remove(caller.ID(in.Pid))
		if status == fuse.OK {
			k.add(dir, name, &out.EntryOut, 1)
		}
		return status
	})
}

// Open keeps the node while it is open.
func (k *knownNodes) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return k.open(cancel, &in.InHeader, func() fuse.Status { return k.RawFileSystem.Open(cancel, in, out) })
}

// OpenDir keeps the node while it is open.
func (k *knownNodes) OpenDir(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	return k.open(cancel, &in.InHeader, func() fuse.Status { return k.RawFileSystem.OpenDir(cancel, in, out) })
}

// Release ends what Open or Create began.
func (k *knownNodes) Release(cancel <-chan struct{}, in *fuse.ReleaseIn) {
	defer k.release(in.NodeId)
	k.RawFileSystem.Release(cancel, in)
}

// ReleaseDir ends what OpenDir began.
func (k *knownNodes) ReleaseDir(in *fuse.ReleaseIn) {
	defer k.release(in.NodeId)
	k.RawFileSystem.ReleaseDir(in)
}

// Readlink checks the node.
func (k *knownNodes) Readlink(cancel <-chan struct{}, in *fuse.InHeader) (target []byte, status fuse.Status) {
	status = k.with(cancel, in, func(use) fuse.Status {
		target, status = k.RawFileSystem.Readlink(cancel, in)
		return status
	})
	return target, status
}

// GetXAttr checks the node.
func (k *knownNodes) GetXAttr(cancel <-chan struct{}, in *fuse.InHeader, name string, dest []byte) (size uint32, status fuse.Status) {
	status = k.with(cancel, in, func(use) fuse.Status {
		size, status = k.RawFileSystem.GetXAttr(cancel, in, name, dest)
		return status
	})
	return size, status
}

// ListXAttr checks the node.
func (k *knownNodes) ListXAttr(cancel <-chan struct{}, in *fuse.InHeader, dest []byte) (size uint32, status fuse.Status) {
	status = k.with(cancel, in, func(use) fuse.Status {
		size, status = k.RawFileSystem.ListXAttr(cancel, in, dest)
		return status
	})
	return size, status
}

// Rename checks both directories.
func (k *knownNodes) Rename(cancel <-chan struct{}, in *fuse.RenameIn, from, to string) fuse.Status {
	return k.withBoth(cancel, &in.InHeader, in.Newdir, func(use) fuse.Status { return k.RawFileSystem.Rename(cancel, in, from, to) })
}

// Link checks the directory and the file.
func (k *knownNodes) Link(cancel <-chan struct{}, in *fuse.LinkIn, name string, out *fuse.EntryOut) fuse.Status {
	return k.withBoth(cancel, &in.InHeader, in.Oldnodeid, func(use) fuse.Status { return k.RawFileSystem.Link(cancel, in, name, out) })
}

// withBoth is like with, for a request that names a second node.
func (k *knownNodes) withBoth(cancel <-chan struct{}, in *fuse.InHeader, second uint64, request func(use) fuse.Status) fuse.Status {
	other := fuse.InHeader{NodeId: second, Caller: in.Caller}
	return k.with(cancel, in, func(use) fuse.Status { return k.with(cancel, &other, request) })
}

// SetAttr checks the node.
func (k *knownNodes) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return k.with(cancel, &in.InHeader, func(use) fuse.Status { return k.RawFileSystem.SetAttr(cancel, in, out) })
}

// Statx checks the node.
func (k *knownNodes) Statx(cancel <-chan struct{}, in *fuse.StatxIn, out *fuse.StatxOut) fuse.Status {
	return k.with(cancel, &in.InHeader, func(use) fuse.Status { return k.RawFileSystem.Statx(cancel, in, out) })
}

// StatFs checks the node.
func (k *knownNodes) StatFs(cancel <-chan struct{}, in *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	return k.with(cancel, in, func(use) fuse.Status { return k.RawFileSystem.StatFs(cancel, in, out) })
}

// Access checks the node.
func (k *knownNodes) Access(cancel <-chan struct{}, in *fuse.AccessIn) fuse.Status {
	return k.with(cancel, &in.InHeader, func(use) fuse.Status { return k.RawFileSystem.Access(cancel, in) })
}

// SetXAttr checks the node.
func (k *knownNodes) SetXAttr(cancel <-chan struct{}, in *fuse.SetXAttrIn, name string, value []byte) fuse.Status {
	return k.with(cancel, &in.InHeader, func(use) fuse.Status { return k.RawFileSystem.SetXAttr(cancel, in, name, value) })
}

// RemoveXAttr checks the node.
func (k *knownNodes) RemoveXAttr(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return k.with(cancel, in, func(use) fuse.Status { return k.RawFileSystem.RemoveXAttr(cancel, in, name) })
}

// Rmdir checks the node.
func (k *knownNodes) Rmdir(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return k.with(cancel, in, func(use) fuse.Status { return k.RawFileSystem.Rmdir(cancel, in, name) })
}

// Unlink checks the node.
func (k *knownNodes) Unlink(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return k.with(cancel, in, func(use) fuse.Status { return k.RawFileSystem.Unlink(cancel, in, name) })
}

// Mknod checks the node.
func (k *knownNodes) Mknod(cancel <-chan struct{}, in *fuse.MknodIn, name string, out *fuse.EntryOut) fuse.Status {
	return k.with(cancel, &in.InHeader, func(use) fuse.Status { return k.RawFileSystem.Mknod(cancel, in, name, out) })
}

// Symlink checks the node.
func (k *knownNodes) Symlink(cancel <-chan struct{}, in *fuse.InHeader, target, name string, out *fuse.EntryOut) fuse.Status {
	return k.with(cancel, in, func(use) fuse.Status { return k.RawFileSystem.Symlink(cancel, in, target, name, out) })
}

// Tmpfile checks the node.
func (k *knownNodes) Tmpfile(cancel <-chan struct{}, in *fuse.CreateIn, out *fuse.CreateOut) fuse.Status {
	return k.with(cancel, &in.InHeader, func(use) fuse.Status { return k.RawFileSystem.Tmpfile(cancel, in, out) })
}
