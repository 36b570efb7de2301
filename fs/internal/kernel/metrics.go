package kernel

import (
	"sync/atomic"
	"syscall"

	"github.com/hanwen/go-fuse/v2/fuse"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/metric"
)

// errnoCount is greater than any errno that klogfs returns.
const errnoCount = 134

// Metrics counts the requests.
type Metrics struct {
	// requests has the operations with a metric. Only its values change.
	requests map[*operation]*requestCounts
	// read and written are bytes.
	read, written     atomic.Int64
	open, passthrough atomic.Int64
	writes, syncs     prometheus.Histogram
}

type requestCounts struct {
	all    atomic.Int64
	errors [errnoCount]atomic.Int64
}

func newMetrics() *Metrics {
	histogram := func(name, help string) prometheus.Histogram {
		const least, factor, buckets = 50e-6, 4, 10 // up to 13 s
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(least, factor, buckets)})
	}
	m := &Metrics{
		requests: map[*operation]*requestCounts{},
		writes:   histogram("klogfs_write_duration_seconds", "Duration of writes."),
		syncs:    histogram("klogfs_fsync_duration_seconds", "Duration of fsyncs."),
	}
	for _, op := range []*operation{
		opLookup, opGetattr, opSetattr, opReadlink, opOpen, opCreate, opRead, opWrite, opFlush, opFsync, opReaddir, opMkdir, opRmdir, opUnlink,
	} {
		m.requests[op] = new(requestCounts)
	}
	return m
}

func (m *Metrics) count(op *operation, status fuse.Status) {
	counts := m.requests[op]
	if counts == nil {
		return
	}
	counts.all.Add(1)
	if status < 0 || int(status) >= errnoCount {
		status = fuse.EIO
	}
	if status != fuse.OK {
		counts.errors[status].Add(1)
	}
}

// opened counts an open file, and whether the kernel reads it without klogfs.
func (m *Metrics) opened(out *fuse.OpenOut) {
	m.open.Add(1)
	if out.OpenFlags&fuse.FOPEN_PASSTHROUGH != 0 {
		m.passthrough.Add(1)
	}
}

// Collect sends the counters.
func (m *Metrics) Collect(to metric.To) {
	for op, counts := range m.requests {
		to.Counter("klogfs_requests_total", "Requests from the kernel.", counts.all.Load(), "operation", op.metric)
		for errno := range counts.errors {
			if n := counts.errors[errno].Load(); n > 0 {
				to.Counter("klogfs_request_errors_total", "Requests that failed.", n, "operation", op.metric, "errno", unix.ErrnoName(syscall.Errno(errno)))
			}
		}
	}
	to.Counter("klogfs_read_bytes_total", "Bytes read through the mount, except those that the kernel read without klogfs.", m.read.Load())
	to.Counter("klogfs_written_bytes_total", "Bytes written through the mount.", m.written.Load())
	to.Counter("klogfs_passthrough_opens_total", "Segments opened for the kernel to read without klogfs.", m.passthrough.Load())
	to.Gauge("klogfs_open_files", "Open files.", m.open.Load())
	m.writes.Collect(to)
	m.syncs.Collect(to)
}
