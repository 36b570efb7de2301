package kernel

import (
	"slices"
	"sync"

	"github.com/hanwen/go-fuse/v2/fuse"
)

// jobs lets a signal end a program whose request waits for a bucket. The engine reads a bucket like a disk, and
// can't be interrupted. So each request that may read runs as a job, and is left behind if a signal asks its caller to end.
// The mount is read-only, so such a job changes nothing. go-fuse uses the memory of a request again once it is answered, so a
// job must have its own copy of the arguments.
type jobs struct {
	panicked func(cause any) fuse.Status

	mu sync.Mutex
	// left has the jobs that were left behind and still run, by their node.
	left map[uint64]*leftJobs
}

// leftJobs counts the jobs of a node. after has the requests that would free what they use.
type leftJobs struct {
	count int
	after []func()
}

// run returns the status of a request, or EINTR if it was left behind. If it succeeds after that, run undoes it.
// The caller may look at the request's results only if the status is OK or ERANGE.
func (j *jobs) run(r *Request, request func() fuse.Status) fuse.Status {
	done := make(chan fuse.Status, 1)
	go func() {
		defer func() {
			if cause := recover(); cause != nil {
				done <- j.panicked(cause)
			}
		}()
		done <- request()
	}()
	terminated, stop := r.Thread().WhenTerminated(r.Cancel)
	defer stop()
	select {
	case status := <-done:
		return status
	case <-terminated:
	}
	ended := j.leave(r.node)
	go func() {
		defer ended()
		if <-done == fuse.OK && r.undo != nil {
			r.undo()
		}
	}()
	return fuse.EINTR
}

// leave notes a job that is left behind. The caller must call the result when the job has ended.
func (j *jobs) leave(node uint64) (ended func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.left == nil {
		j.left = map[uint64]*leftJobs{}
	}
	left := j.left[node]
	if left == nil {
		left = new(leftJobs)
		j.left[node] = left
	}
	left.count++
	return func() {
		j.mu.Lock()
		var due []func()
		left.count--
		if left.count == 0 {
			delete(j.left, node)
			due = left.after
		}
		j.mu.Unlock()
		for _, free := range due {
			free()
		}
	}
}

// whenIdle calls a function as soon as a node has no job that was left behind.
func (j *jobs) whenIdle(node uint64, free func()) {
	j.mu.Lock()
	left := j.left[node]
	if left != nil {
		left.after = append(left.after, free)
	}
	j.mu.Unlock()
	if left == nil {
		free()
	}
}

// rooms has the buffers of the jobs that read.
var rooms = sync.Pool{New: func() any { return new([]byte) }}

func newRoom(size int) *[]byte {
	room := rooms.Get().(*[]byte)
	*room = slices.Grow((*room)[:0], size)[:size]
	return room
}

// roomResult is the answer of a job that has read into a room.
type roomResult struct {
	fuse.ReadResult
	room *[]byte
	data []byte
}

func inRoom(room *[]byte, result fuse.ReadResult) (fuse.ReadResult, fuse.Status) {
	data, status := result.Bytes(*room)
	return roomResult{result, room, data}, status
}

// Slices returns the data, which go-fuse writes without a copy.
func (r roomResult) Slices() ([][]byte, fuse.Status) { return [][]byte{r.data}, fuse.OK }

// Done is called after the answer was written.
func (r roomResult) Done() {
	r.ReadResult.Done()
	rooms.Put(r.room)
}
