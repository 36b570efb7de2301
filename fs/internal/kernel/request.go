package kernel

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/fs/internal/caller"
)

// An operation is a kind of request.
type operation struct {
	// metric is the name by which the requests are counted, or "".
	metric string
	// isForOpenFile is set if the request comes only while the node is open. The node then still answers if it was deleted.
	isForOpenFile bool
	// canBeJob is set if the request changes nothing, and its method copies all arguments.
	canBeJob bool
	opens    bool
}

var (
	opLookup   = &operation{metric: "lookup", canBeJob: true}
	opGetattr  = &operation{metric: "getattr", canBeJob: true}
	opSetattr  = &operation{metric: "setattr"}
	opReadlink = &operation{metric: "readlink", canBeJob: true}
	opXattr    = &operation{canBeJob: true}
	opOpen     = &operation{metric: "open", canBeJob: true, opens: true}
	opOpendir  = &operation{canBeJob: true, opens: true}
	opCreate   = &operation{metric: "create", opens: true}
	opRead     = &operation{metric: "read", isForOpenFile: true, canBeJob: true}
	opWrite    = &operation{metric: "write", isForOpenFile: true}
	opFlush    = &operation{metric: "flush", isForOpenFile: true}
	opFsync    = &operation{metric: "fsync", isForOpenFile: true}
	opLock     = &operation{isForOpenFile: true}
	opReaddir  = &operation{metric: "readdir", isForOpenFile: true, canBeJob: true}
	opMkdir    = &operation{metric: "mkdir"}
	opRmdir    = &operation{metric: "rmdir"}
	opUnlink   = &operation{metric: "unlink"}
	opOther    = &operation{}
)

// A Request is all that is known about one request: its caller, the channel that cancels it, and its flags.
// A program can change the flags while a file is open.
type Request struct {
	fuse.Context
	// Appends is set for a write with O_APPEND.
	Appends bool
	// NoWait is set for a read with O_NONBLOCK.
	NoWait bool
	// FillsPages is set for a read with which the kernel fills its page cache, as for mmap(2) and sendfile(2).
	FillsPages bool
	// Seeks is set if a request for attributes names an open file. With direct I/O, only lseek(2) does.
	// Otherwise go-fuse passes any open file to the node.
	Seeks bool
	// IsRetry is set if the kernel may be repeating the caller's system call after ESTALE.
	IsRetry bool
	// Ino is for a node that wants another inode number in its attributes. go-fuse always sets that of the lookup.
	Ino uint64
	// Growth is for the node of a file that gets events. It must set it with all attributes.
	Growth Growth

	op *operation
	// begun is set only for a lookup and a request for attributes.
	begun time.Time
	node  uint64
	use   use
	// undo frees what the request has got, if the kernel gets no answer. It may be nil.
	undo func()
}

func newRequest(op *operation, cancel <-chan struct{}, in *fuse.InHeader) *Request {
	return &Request{Context: fuse.Context{Caller: in.Caller, Cancel: cancel}, op: op, node: in.NodeId}
}

// Thread returns the thread that made the request.
func (r *Request) Thread() caller.ID { return caller.ID(r.Pid) }

// running has the requests that are in a node, by their Cancel. go-fuse gives nodes a context of its own, which has only that
// channel and the caller.
var running sync.Map

// publish lets Of find the request until the result is called. It is the last step before the node, so Cancel is final.
func (r *Request) publish() (end func()) {
	running.Store(r.Cancel, r)
	return func() { running.Delete(r.Cancel) }
}

type requestKey struct{}

// Value lets Of find the request in the contexts that are derived from it.
func (r *Request) Value(key any) any {
	if key == (requestKey{}) {
		return r
	}
	return r.Context.Value(key)
}

// Of returns the request for the context that go-fuse has passed to a node. Derive other contexts from the result, or they
// have no flags.
func Of(ctx context.Context) *Request {
	if r, ok := ctx.Value(requestKey{}).(*Request); ok {
		return r
	}
	if r, ok := running.Load(ctx.Done()); ok {
		return r.(*Request)
	}
	return &Request{Context: fuse.Context{Caller: fuse.Caller{Pid: uint32(Thread(ctx))}, Cancel: ctx.Done()}}
}

// Thread returns the thread that made a request. It also takes a context that is derived from the request's.
func Thread(ctx context.Context) caller.ID {
	c, ok := fuse.FromContext(ctx)
	if !ok {
		return 0
	}
	return caller.ID(c.Pid)
}

// UntilTerminated calls f with the context of a request. The kernel cancels that context at any
// signal to the caller, for instance when a child of it ends. Few programs expect stat(2) or
// read(2) of a file to fail because of that. So unless the signal asks the caller to end,
// UntilTerminated calls f again, with a context that is canceled when such a signal arrives.
// Without that, the caller couldn't be stopped before the request is answered.
func UntilTerminated(request context.Context, f func(context.Context) error) error {
	err := f(request)
	if !errors.Is(err, context.Canceled) {
		return err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(request))
	defer cancel()
	go Thread(request).AwaitTermination(ctx.Done(), cancel)
	return f(ctx)
}
