package kernel

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	gofs "github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
	"klogfs/fs/internal/touch"
)

// FS passes the kernel's requests on to a tree of nodes.
type FS struct {
	// tree also gets the operations that FS has no method for.
	tree
	Nodes   *Nodes
	Metrics *Metrics

	opts  Options
	locks *locks
	jobs  jobs
	// retries has the threads that have got ESTALE since their last open.
	retries caller.Events[caller.ID]

	// child may be nil. aliases has an alias for each name, which is a number up to lastAlias.
	child     *touch.Child
	aliases   sync.Map
	lastAlias atomic.Uint64
}

type tree = fuse.RawFileSystem

// Options say what the nodes wait for.
type Options struct {
	// IsCluster cancels a request only if a signal asks its caller to end. The kernel does so at any signal, but a request that
	// waits for a cluster can't simply be repeated: records might be stored twice.
	//
	// No signal ends a program that the kernel has queued behind another one: if both share an open file, or look up the same
	// group or unknown topic. It can be ended once the first one goes on. Closing a shared file can wait like that, too.
	IsCluster bool
	// IsBucket runs the requests that read as jobs.
	IsBucket bool
	// Panicked reports the panic of a job, and returns its status.
	Panicked func(cause any) fuse.Status
	// Log gets the child's failures.
	Log *slog.Logger
}

// New returns the FS for a tree from gofs.NewNodeFS, and its root.
func New(nodes fuse.RawFileSystem, root *gofs.Inode, opts Options) *FS {
	return &FS{
		tree: nodes, Nodes: newNodes(root, nodes.Forget), Metrics: newMetrics(),
		opts: opts, locks: newLocks(), jobs: jobs{panicked: opts.Panicked},
	}
}

// Init is called before the first request.
func (f *FS) Init(server *fuse.Server) {
	f.Nodes.Connect(server, keptNodes)
	f.tree.Init(server)
}

// A call passes a request to the tree.
type call func(r *Request) fuse.Status

// serve takes the steps of every request. It decides what may cancel the request, calls the node, and counts the result.
func (f *FS) serve(r *Request, call call) fuse.Status {
	var status fuse.Status
	switch {
	case f.opts.IsBucket && r.op.canBeJob && !f.readsStream(r):
		status = f.jobs.run(r, func() fuse.Status { return f.callNode(r, call) })
	case f.opts.IsCluster && r.op != opRead: // a read can be repeated, and one that waits for new records must end at any signal
		var stop func()
		r.Cancel, stop = r.Thread().WhenTerminated(r.Cancel)
		defer stop()
		fallthrough
	default:
		status = f.callNode(r, call)
	}
	f.Metrics.count(r.op, status)
	return status
}

// readsStream reports whether a request reads a follow file. That leaves reads behind by itself, because its text can't be
// read again.
func (f *FS) readsStream(r *Request) bool { return r.op == opRead && f.Nodes.isStream(r.node) }

// callNode makes a call. If its node was dropped or deleted, it returns ESTALE instead. The kernel then looks up the
// whole path again, once.
func (f *FS) callNode(r *Request, call call) fuse.Status {
	defer r.publish()()
	if r.op.isForOpenFile {
		return call(r)
	}
	r.IsRetry = r.Thread() != 0 && f.retries.Within(time.Minute, r.Thread())
	status := f.Nodes.with(r, r.node, func(u use) fuse.Status {
		r.use = u
		return call(r)
	})
	if status == fuse.Status(syscall.ESTALE) {
		f.retries.Add(r.Thread())
	} else if r.op.opens {
		f.retries.Remove(r.Thread())
	}
	return status
}

// serveInto is like serve, for a request with an answer of a fixed size. A job must not write to that of go-fuse.
func serveInto[T any](f *FS, r *Request, out *T, call func(r *Request, out *T) fuse.Status) fuse.Status {
	own := *out
	status := f.serve(r, func(r *Request) fuse.Status { return call(r, &own) })
	if status == fuse.OK {
		*out = own
	}
	return status
}
