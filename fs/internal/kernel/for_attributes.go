package kernel

import (
	"cmp"
	"strings"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// GetAttr applies the inode number that the node has chosen, and notes that the kernel caches a directory's attributes.
func (f *FS) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	if in.NodeId != fuse.FUSE_ROOT_ID && f.isChild(&in.InHeader) {
		return f.Nodes.attrForChild(in.NodeId, false, out)
	}
	own := *in
	r := newRequest(opGetattr, cancel, &in.InHeader)
	r.Seeks = in.Fh() != 0
	r.begun = time.Now()
	return serveInto(f, r, out, func(r *Request, out *fuse.AttrOut) fuse.Status {
		status := f.tree.GetAttr(r.Cancel, &own, out)
		out.Ino = cmp.Or(r.Ino, out.Ino)
		if status == fuse.OK && out.IsDir() {
			f.Nodes.cache(r.node, r.use, out)
		}
		if status == fuse.OK && r.Growth != NoGrowth {
			return f.prepareForSize(r, r.node, &out.Attr)
		}
		return status
	})
}

// SetAttr changes attributes, or truncates.
func (f *FS) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	if f.isChild(&in.InHeader) {
		return f.Nodes.attrForChild(in.NodeId, true, out)
	}
	return f.serve(newRequest(opSetattr, cancel, &in.InHeader), func(r *Request) fuse.Status { return f.tree.SetAttr(r.Cancel, in, out) })
}

// Statx returns more attributes.
func (f *FS) Statx(cancel <-chan struct{}, in *fuse.StatxIn, out *fuse.StatxOut) fuse.Status {
	return f.serve(newRequest(opOther, cancel, &in.InHeader), func(r *Request) fuse.Status { return f.tree.Statx(r.Cancel, in, out) })
}

// StatFs describes the file system.
func (f *FS) StatFs(cancel <-chan struct{}, in *fuse.InHeader, out *fuse.StatfsOut) fuse.Status {
	return f.serve(newRequest(opOther, cancel, in), func(r *Request) fuse.Status { return f.tree.StatFs(r.Cancel, in, out) })
}

// Access checks permissions.
func (f *FS) Access(cancel <-chan struct{}, in *fuse.AccessIn) fuse.Status {
	return f.serve(newRequest(opOther, cancel, &in.InHeader), func(r *Request) fuse.Status { return f.tree.Access(r.Cancel, in) })
}

// Readlink returns the target of a link.
func (f *FS) Readlink(cancel <-chan struct{}, in *fuse.InHeader) (target []byte, status fuse.Status) {
	own := *in
	status = serveInto(f, newRequest(opReadlink, cancel, in), &target, func(r *Request, target *[]byte) (status fuse.Status) {
		*target, status = f.tree.Readlink(r.Cancel, &own)
		return status
	})
	return target, status
}

// GetXAttr returns an extended attribute.
func (f *FS) GetXAttr(cancel <-chan struct{}, in *fuse.InHeader, name string, dest []byte) (uint32, fuse.Status) {
	own := *in
	name = strings.Clone(name)
	return f.fill(newRequest(opXattr, cancel, in), dest, func(r *Request, dest []byte) (uint32, fuse.Status) {
		return f.tree.GetXAttr(r.Cancel, &own, name, dest)
	})
}

// ListXAttr returns the names of the extended attributes.
func (f *FS) ListXAttr(cancel <-chan struct{}, in *fuse.InHeader, dest []byte) (uint32, fuse.Status) {
	own := *in
	return f.fill(newRequest(opXattr, cancel, in), dest, func(r *Request, dest []byte) (uint32, fuse.Status) {
		return f.tree.ListXAttr(r.Cancel, &own, dest)
	})
}

// fill is like serveInto, for a request that fills a buffer, or returns the size that it would need.
func (f *FS) fill(r *Request, dest []byte, call func(r *Request, dest []byte) (uint32, fuse.Status)) (uint32, fuse.Status) {
	own := make([]byte, len(dest))
	var size uint32
	status := f.serve(r, func(r *Request) (status fuse.Status) {
		size, status = call(r, own)
		return status
	})
	if status != fuse.OK && status != fuse.ERANGE {
		return 0, status
	}
	copy(dest, own)
	return size, status
}

// SetXAttr sets an extended attribute.
func (f *FS) SetXAttr(cancel <-chan struct{}, in *fuse.SetXAttrIn, name string, value []byte) fuse.Status {
	return f.serve(newRequest(opOther, cancel, &in.InHeader), func(r *Request) fuse.Status { return f.tree.SetXAttr(r.Cancel, in, name, value) })
}

// RemoveXAttr removes an extended attribute.
func (f *FS) RemoveXAttr(cancel <-chan struct{}, in *fuse.InHeader, name string) fuse.Status {
	return f.serve(newRequest(opOther, cancel, in), func(r *Request) fuse.Status { return f.tree.RemoveXAttr(r.Cancel, in, name) })
}
