package fs

import (
	"sync"

	"klogfs/fs/internal/caller"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// bucketRequests lets a signal end a program whose request waits for a bucket. The engine reads a bucket like a disk, and
// can't be interrupted. So each request that may read runs as a job, with its own copy of the arguments, and is left behind
// if a signal asks its caller to end. The mount is read-only, so such a job changes nothing.
type bucketRequests struct {
	fuse.RawFileSystem
	panicked func(cause any) fuse.Status
	// streams has the open follow files. They leave reads behind by themselves, because their text can't be read again.
	streams sync.Map

	mu sync.Mutex
	// left has the jobs that were left behind and still run, by their node.
	left map[uint64]*leftJobs
}

// leftJobs counts the jobs of a node. after has the requests that would free what they use.
type leftJobs struct {
	count int
	after []func()
}

func newBucketRequests(next fuse.RawFileSystem, panicked func(any) fuse.Status) *bucketRequests {
	return &bucketRequests{RawFileSystem: next, panicked: panicked, left: map[uint64]*leftJobs{}}
}

// run returns the status of a request, or EINTR if it was left behind. If it succeeds after that, run calls undo, which may
// be nil. The caller may look at the request's results only if the status is OK or ERANGE.
func (b *bucketRequests) run(cancel <-chan struct{}, in *fuse.InHeader, request func() fuse.Status, undo func()) fuse.Status {
	done := make(chan fuse.Status, 1)
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				done <- b.panicked(cause)
			}
		}()
		done <- request()
	}()
	terminated, stop := caller.ID(in.Pid).WhenTerminated(cancel)
	defer stop()
	select {
	case status := <-done:
		return status
	case <-terminated:
	}
	ended := b.leave(in.NodeId)
	go func() {
		defer ended()
		if <-done == fuse.OK && undo != nil {
			undo()
		}
	}()
	return fuse.EINTR
}

// leave notes a job that is left behind. The caller must call the result when the job has ended.
func (b *bucketRequests) leave(node uint64) (ended func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	jobs := b.left[node]
	if jobs == nil {
		jobs = new(leftJobs)
		b.left[node] = jobs
	}
	jobs.count++
	return func() {
		b.mu.Lock()
		var due []func()
		jobs.count--
		if jobs.count == 0 {
			delete(b.left, node)
			due = jobs.after
		}
		b.mu.Unlock()
		for _, free := range due {
			free()
		}
	}
}

// whenIdle calls a function as soon as a node has no job that was left behind.
func (b *bucketRequests) whenIdle(node uint64, free func()) {
	b.mu.Lock()
	jobs := b.left[node]
	if jobs != nil {
		jobs.after = append(jobs.after, free)
	}
	b.mu.Unlock()
	if jobs == nil {
		free()
	}
}

// Forget waits for the node's jobs in the background.
func (b *bucketRequests) Forget(node, lookups uint64) {
	b.whenIdle(node, func() { b.RawFileSystem.Forget(node, lookups) })
}

// Release waits for the node's jobs in the background.
func (b *bucketRequests) Release(_ <-chan struct{}, in *fuse.ReleaseIn) {
	own := *in
	b.streams.Delete(own.Fh)
	b.whenIdle(own.NodeId, func() { b.RawFileSystem.Release(nil, &own) })
}

// ReleaseDir waits for the node's jobs in the background.
func (b *bucketRequests) ReleaseDir(in *fuse.ReleaseIn) {
	own := *in
	b.whenIdle(own.NodeId, func() { b.RawFileSystem.ReleaseDir(&own) })
}
