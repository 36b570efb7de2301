package fs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"klogfs/internal/base/system"
)

// callerID returns the ID of the thread that made a request, 0 if klogfs can't see it.
func callerID(ctx context.Context) uint32 {
	c, ok := fuse.FromContext(ctx)
	if !ok {
		return 0
	}
	return c.Pid
}

// inGroup reports whether the caller belongs to a group, as its primary or a supplementary one.
func inGroup(c *fuse.Caller, gid uint32) bool {
	return c.Gid == gid || slices.Contains(strings.Fields(processField(fmt.Sprint(c.Pid), "Groups")), fmt.Sprint(gid))
}

// inSameProcess reports whether two threads belong to the same process. The kernel identifies
// callers by thread. It returns false if one of them has ended or isn't visible.
func inSameProcess(a, b uint32) bool {
	if a == 0 || b == 0 {
		return false
	}
	return a == b || processOf(a) == processOf(b)
}

// isVisible reports whether klogfs may look at a thread in /proc.
func isVisible(thread uint32) bool {
	var stat syscall.Stat_t
	return thread != 0 && syscall.Stat(fmt.Sprintf("/proc/%d/status", thread), &stat) == nil
}

// processOf returns the process of a thread, or the thread itself if klogfs can't see it.
func processOf(thread uint32) uint32 {
	if thread == 0 || system.IsMainThread(int(thread)) {
		return thread
	}
	return cmp.Or(relativeOf(thread, "Tgid"), thread)
}

// parentOf returns the parent of a process, or 0 if klogfs can't see it.
func parentOf(process uint32) uint32 { return relativeOf(process, "PPid") }

// relativeOf returns a process ID from the first lines of a thread's status, or 0.
func relativeOf(thread uint32, field string) uint32 {
	status, err := readProc(fmt.Sprintf("/proc/%d/status", thread))
	if err != nil {
		return 0
	}
	id, err := strconv.ParseUint(procField(status, field), 10, 32)
	if err != nil {
		return 0
	}
	return uint32(id)
}

// threadsOf returns all threads of a thread's process, or only that one if klogfs can't see it.
func threadsOf(thread uint32) []uint32 {
	threads := []uint32{thread}
	tasks, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", thread))
	for _, task := range tasks {
		if id, err := strconv.ParseUint(task.Name(), 10, 32); err == nil {
			threads = append(threads, uint32(id))
		}
	}
	return threads
}

// processField returns a field of /proc/<id>/status of a process or thread, "" if it is unknown.
func processField(id, name string) string {
	status, err := os.ReadFile("/proc/" + id + "/status")
	if err != nil {
		return ""
	}
	return procField(status, name)
}

// procField returns a field of a file in /proc with one field a line, "" if it is missing.
func procField(file []byte, name string) string {
	_, rest, _ := strings.Cut("\n"+string(file), "\n"+name+":")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

// terminationSignals are the signals that ask a process to end, one bit each.
const terminationSignals = 1<<(syscall.SIGHUP-1) | 1<<(syscall.SIGINT-1) | 1<<(syscall.SIGQUIT-1) | 1<<(syscall.SIGKILL-1) | 1<<(syscall.SIGTERM-1)

// untilTerminated calls f with the context of a request. The kernel cancels that context at any
// signal to the caller, for instance when a child of it ends. Few programs expect stat(2) or
// read(2) of a file to fail because of that. So unless the signal asks the caller to end,
// untilTerminated calls f again, with a context that is canceled when such a signal arrives.
// Without that, the caller couldn't be stopped before the request is answered.
func untilTerminated(request context.Context, f func(context.Context) error) error {
	err := f(request)
	if !errors.Is(err, context.Canceled) {
		return err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(request))
	defer cancel()
	go awaitTermination(callerID(request), ctx.Done(), cancel)
	return f(ctx)
}

// untilEnded is like untilTerminated, also for a cluster. There, interrupts has filtered the signals, and lookUpSoon may
// end the context, too.
func (m *Mount) untilEnded(request context.Context, f func(context.Context) error) error {
	if m.info.Slow() {
		return f(request)
	}
	return untilTerminated(request, f)
}

// signalInterval is how often the signals of an interrupted caller are looked at.
const signalInterval = 100 * time.Millisecond

// awaitTermination calls cancel when a signal asks a thread to end. It returns then, or when done is closed. It waits
// before the first look, so that a request that is about to succeed does so, even if klogfs can't see the thread.
func awaitTermination(thread uint32, done <-chan struct{}, cancel func()) {
	for id := fmt.Sprint(thread); ; {
		select {
		case <-done:
			return
		case <-time.After(signalInterval):
		}
		if isTerminating(id) {
			cancel()
			return
		}
	}
}

// whenTerminated returns a channel that is closed if a request is interrupted by a signal that asks its caller to end.
// The caller must call stop when the request has ended.
func whenTerminated(interrupted <-chan struct{}, thread uint32) (terminated <-chan struct{}, stop func()) {
	const quick = 10 * time.Millisecond // a goroutine would slow down the requests that end before
	ended, done := make(chan struct{}), make(chan struct{})
	watch := time.AfterFunc(quick, func() {
		select {
		case <-interrupted:
			awaitTermination(thread, done, func() { close(ended) })
		case <-done:
		}
	})
	return ended, func() {
		watch.Stop()
		close(done)
	}
}

// isTerminating reports whether a thread has a pending signal that asks it to end. If klogfs
// can't see the thread, it returns true, because any signal may be one.
func isTerminating(id string) bool {
	status, err := os.ReadFile("/proc/" + id + "/status")
	if err != nil {
		return true
	}
	signals := func(name string) uint64 {
		set, parseErr := strconv.ParseUint(procField(status, name), 16, 64)
		err = errors.Join(err, parseErr)
		return set
	}
	sent := (signals("SigPnd") | signals("ShdPnd")) &^ signals("SigBlk")
	return err != nil || sent&terminationSignals != 0
}
