package fs

import (
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/metric"
)

// operation is a kind of request from the kernel.
type operation int

const (
	opLookup operation = iota
	opStat
	opSetattr
	opReadlink
	opOpen
	opCreate
	opRead
	opWrite
	opFlush
	opFsync
	opReaddir
	opMkdir
	opRmdir
	opUnlink
	operationCount
)

var operationNames = [operationCount]string{
	"lookup", "getattr", "setattr", "readlink", "open", "create", "read", "write", "flush", "fsync", "readdir", "mkdir", "rmdir", "unlink",
}

// errnoCount is greater than any errno that klogfs returns.
const errnoCount = 134

// requests forwards requests from the kernel, and counts them.
type requests struct {
	fuse.RawFileSystem
	all    [operationCount]atomic.Int64
	errors [operationCount][errnoCount]atomic.Int64
	// read and written are bytes.
	read, written     atomic.Int64
	open, passthrough atomic.Int64
	appends, syncs    prometheus.Histogram
}

func newRequests(next fuse.RawFileSystem) *requests {
	histogram := func(name, help string) prometheus.Histogram {
		const least, factor, buckets = 50e-6, 4, 10 // up to 13 s
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(least, factor, buckets)})
	}
	return &requests{
		RawFileSystem: next,

		appends: histogram("klogfs_write_duration_seconds", "Duration of writes."),
		syncs:   histogram("klogfs_fsync_duration_seconds", "Duration of fsyncs."),
	}
}

// count counts a request and returns its status.
func (r *requests) count(op operation, status fuse.Status) fuse.Status {
	r.all[op].Add(1)
	if status != fuse.OK {
		if status < 0 || int(status) >= errnoCount {
			status = fuse.EIO
		}
		r.errors[op][status].Add(1)
	}
	return status
}

// Lookup counts.
func (r *requests) Lookup(cancel <-chan struct{}, header *fuse.InHeader, name string, out *fuse.EntryOut) fuse.Status {
	return r.count(opLookup, r.RawFileSystem.Lookup(cancel, header, name, out))
}

// GetAttr counts.
func (r *requests) GetAttr(cancel <-chan struct{}, in *fuse.GetAttrIn, out *fuse.AttrOut) fuse.Status {
	return r.count(opStat, r.RawFileSystem.GetAttr(cancel, in, out))
}

// SetAttr counts.
func (r *requests) SetAttr(cancel <-chan struct{}, in *fuse.SetAttrIn, out *fuse.AttrOut) fuse.Status {
	return r.count(opSetattr, r.RawFileSystem.SetAttr(cancel, in, out))
}

// Readlink counts.
func (r *requests) Readlink(cancel <-chan struct{}, header *fuse.InHeader) ([]byte, fuse.Status) {
	out, status := r.RawFileSystem.Readlink(cancel, header)
	return out, r.count(opReadlink, status)
}

// Open counts, also files that the kernel then reads without klogfs.
func (r *requests) Open(cancel <-chan struct{}, in *fuse.OpenIn, out *fuse.OpenOut) fuse.Status {
	status := r.count(opOpen, r.RawFileSystem.Open(cancel, in, out))
	if status != fuse.OK {
		return status
	}
	r.open.Add(1)
	if out.OpenFlags&fuse.FOPEN_PASSTHROUGH != 0 {
		r.passthrough.Add(1)
	}
	return status
}

// Create counts.
func (r *requests) Create(cancel <-chan struct{}, in *fuse.CreateIn, name string, out *fuse.CreateOut) fuse.Status {
	status := r.count(opCreate, r.RawFileSystem.Create(cancel, in, name, out))
	if status == fuse.OK {
		r.open.Add(1)
	}
	return status
}

// Release counts.
func (r *requests) Release(cancel <-chan struct{}, in *fuse.ReleaseIn) {
	r.open.Add(-1)
	r.RawFileSystem.Release(cancel, in)
}

// Read counts, also bytes.
func (r *requests) Read(cancel <-chan struct{}, in *fuse.ReadIn, buf []byte) (fuse.ReadResult, fuse.Status) {
	result, status := r.RawFileSystem.Read(cancel, in, buf)
	if result != nil && status == fuse.OK {
		r.read.Add(int64(result.Size()))
	}
	return result, r.count(opRead, status)
}

// Write counts, also bytes and time.
func (r *requests) Write(cancel <-chan struct{}, in *fuse.WriteIn, data []byte) (uint32, fuse.Status) {
	begun := time.Now()
	n, status := r.RawFileSystem.Write(cancel, in, data)
	r.appends.Observe(time.Since(begun).Seconds())
	r.written.Add(int64(n))
	return n, r.count(opWrite, status)
}

// Writev makes go-fuse call Write. It tries Writev first, which would bypass the Write of all layers below this one.
func (*requests) Writev(<-chan struct{}, *fuse.WriteIn, [][]byte) (uint32, fuse.Status) {
	return 0, fuse.ENOSYS
}

// Flush counts.
func (r *requests) Flush(cancel <-chan struct{}, in *fuse.FlushIn) fuse.Status {
	return r.count(opFlush, r.RawFileSystem.Flush(cancel, in))
}

// Fsync counts, also time.
func (r *requests) Fsync(cancel <-chan struct{}, in *fuse.FsyncIn) fuse.Status {
	begun := time.Now()
	status := r.RawFileSystem.Fsync(cancel, in)
	r.syncs.Observe(time.Since(begun).Seconds())
	return r.count(opFsync, status)
}

// ReadDir counts.
func (r *requests) ReadDir(cancel <-chan struct{}, in *fuse.ReadIn, out *fuse.DirEntryList) fuse.Status {
	return r.count(opReaddir, r.RawFileSystem.ReadDir(cancel, in, out))
}

// Mkdir counts.
func (r *requests) Mkdir(cancel <-chan struct{}, in *fuse.MkdirIn, name string, out *fuse.EntryOut) fuse.Status {
	return r.count(opMkdir, r.RawFileSystem.Mkdir(cancel, in, name, out))
}

// Rmdir counts.
func (r *requests) Rmdir(cancel <-chan struct{}, header *fuse.InHeader, name string) fuse.Status {
	return r.count(opRmdir, r.RawFileSystem.Rmdir(cancel, header, name))
}

// Unlink counts.
func (r *requests) Unlink(cancel <-chan struct{}, header *fuse.InHeader, name string) fuse.Status {
	return r.count(opUnlink, r.RawFileSystem.Unlink(cancel, header, name))
}

// collect sends the counters.
func (r *requests) collect(to metric.To) {
	for op, name := range operationNames {
		to.Counter("klogfs_requests_total", "Requests from the kernel.", r.all[op].Load(), "operation", name)
		for errno := range r.errors[op] {
			if n := r.errors[op][errno].Load(); n > 0 {
				to.Counter("klogfs_request_errors_total", "Requests that failed.", n, "operation", name, "errno", unix.ErrnoName(syscall.Errno(errno)))
			}
		}
	}
	to.Counter("klogfs_read_bytes_total", "Bytes read through the mount, except those that the kernel read without klogfs.", r.read.Load())
	to.Counter("klogfs_written_bytes_total", "Bytes written through the mount.", r.written.Load())
	to.Counter("klogfs_passthrough_opens_total", "Segments opened for the kernel to read without klogfs.", r.passthrough.Load())
	to.Gauge("klogfs_open_files", "Open files.", r.open.Load())
	r.appends.Collect(to)
	r.syncs.Collect(to)
}
