package fs

import (
	"strings"
	"sync"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// This file has the requests that may wait for a bucket. go-fuse uses the memory of a request again once it is answered,
// so a job gets copies.

// runWith is like bucketRequests.run, for a request with a result of a fixed size.
func runWith[T any](b *bucketRequests, cancel <-chan struct{}, in *fuse.InHeader, out *T, request func(*T) fuse.Status, undo func(*T)) fuse.Status {
	own := *out
	status := b.run(cancel, in, func() fuse.Status { return request(&own) }, func() {
		if undo != nil {
			undo(&own)
		}
	})
	if status == fuse.OK {
		*out = own
	}
	return status
}

// Lookup forgets a node that it finds too late.
func (b *bucketRequests) Lookup(cancel <-chan struct{}, in *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	own := *in
	name = strings.Clone(name)
	lookUp := func(out *fuse.EntryOut) fuse.Status { return b.RawFileSystem.Lookup(cancel, &own, name, out) }
	return runWith(b, cancel, in, out, lookUp, func(late *fuse.EntryOut) {
		if late.NodeId != 0 {
			b.Forget(late.NodeId, 1)
		}
	})
}

// GetAttr runs as a job.
func (b *bucketRequests) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	own := *in
	return runWith(b, cancel, &in.InHeader, out, func(out *fuse.AttrOut) fuse.Status { return b.RawFileSystem.GetAttr(cancel, &own, out) }, nil)
}

// Open closes a file that it opens too late.
func (b *bucketRequests) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	own := *in
	open := func(out *fuse.OpenOut) fuse.Status { return b.RawFileSystem.Open(cancel, &own, out) }
	status := runWith(b, cancel, &in.InHeader, out, open, func(late *fuse.OpenOut) {
		b.RawFileSystem.Release(nil, &fuse.ReleaseIn{InHeader: own.InHeader, Fh: late.Fh, Flags: own.Flags})
	})
	if status == fuse.OK && out.OpenFlags&fuse.FOPEN_STREAM != 0 {
		b.streams.Store(out.Fh, nil)
	}
	return status
}

// OpenDir closes a directory that it opens too late.
func (b *bucketRequests) OpenDir(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	own := *in
	open := func(out *fuse.OpenOut) fuse.Status { return b.RawFileSystem.OpenDir(cancel, &own, out) }
	return runWith(b, cancel, &in.InHeader, out, open, func(late *fuse.OpenOut) {
		b.RawFileSystem.ReleaseDir(&fuse.ReleaseIn{InHeader: own.InHeader, Fh: late.Fh, Flags: own.Flags})
	})
}

// ReadDir runs as a job.
func (b *bucketRequests) ReadDir(cancel <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	own := *in
	entries := fuse.NewDirEntryList(make([]byte, in.Size), in.Offset)
	status := b.run(cancel, &in.InHeader, func() fuse.Status { return b.RawFileSystem.ReadDir(cancel, &own, entries) }, nil)
	if status == fuse.OK {
		*out = *entries
	}
	return status
}

// Readlink runs as a job.
func (b *bucketRequests) Readlink(cancel <-chan struct{}, in *fuse.InHeader) (target []byte, _ fuse.Status) {
	own := *in
	status := runWith(b, cancel, in, &target, func(target *[]byte) (status fuse.Status) {
		*target, status = b.RawFileSystem.Readlink(cancel, &own)
		return status
	}, nil)
	return target, status
}

// GetXAttr runs as a job.
func (b *bucketRequests) GetXAttr(cancel <-chan struct{}, in *fuse.InHeader, name string, dest []byte) (uint32, fuse.Status) {
	own := *in
	name = strings.Clone(name)
	return b.fill(cancel, in, dest, func(dest []byte) (uint32, fuse.Status) { return b.RawFileSystem.GetXAttr(cancel, &own, name, dest) })
}

// ListXAttr runs as a job.
func (b *bucketRequests) ListXAttr(cancel <-chan struct{}, in *fuse.InHeader, dest []byte) (uint32, fuse.Status) {
	own := *in
	return b.fill(cancel, in, dest, func(dest []byte) (uint32, fuse.Status) { return b.RawFileSystem.ListXAttr(cancel, &own, dest) })
}

// fill runs a request that fills a buffer, or returns the size that it would need.
func (b *bucketRequests) fill(cancel <-chan struct{}, in *fuse.InHeader, dest []byte, request func([]byte) (uint32, fuse.Status)) (uint32, fuse.Status) {
	own := make([]byte, len(dest))
	var size uint32
	status := b.run(cancel, in, func() (status fuse.Status) {
		size, status = request(own)
		return status
	}, nil)
	if status != fuse.OK && status != fuse.ERANGE {
		return 0, status
	}
	copy(dest, own)
	return size, status
}

// readBuffers has the buffers of the jobs that read.
var readBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Read runs as a job, except for a follow file.
func (b *bucketRequests) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	if _, isStream := b.streams.Load(in.Fh); isStream {
		return b.RawFileSystem.Read(cancel, in, buf)
	}
	own := *in
	size := len(buf)
	room := readBuffers.Get().(*[]byte)
	if cap(*room) < size {
		*room = make([]byte, size)
	}
	var result fuse.ReadResult
	status := b.run(cancel, &in.InHeader, func() (status fuse.Status) {
		result, status = b.RawFileSystem.Read(cancel, &own, (*room)[:size])
		return status
	}, func() { result.Done() })
	if status != fuse.OK {
		return nil, status
	}
	defer readBuffers.Put(room)
	defer result.Done()
	data, status := result.Bytes(buf)
	n := copy(buf, data)
	return reply{b: buf[:n]}, status
}
