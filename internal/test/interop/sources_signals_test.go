package interop

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// testSourceSignals uses a mount from a thread that gets harmless signals all the time, as a shell does whose children
// end, and any Go program. No system call may fail. The test avoids package os, which repeats a call after EINTR.
func testSourceSignals(t *testing.T, m *mount) {
	lines := strings.Repeat(strings.Repeat("x", 99)+"\n", 20_000) // more than a mount of a cluster reads at once
	write := func(text string) func(string) error {
		return withFile(unix.O_WRONLY|unix.O_CREAT|unix.O_APPEND, func(fd int) error {
			if n, err := unix.Write(fd, []byte(text)); err != nil || n != len(text) {
				return fmt.Errorf("wrote %d of %d bytes: %w", n, len(text), err)
			}
			return unix.Fsync(fd)
		})
	}
	list := withFile(unix.O_DIRECTORY, func(fd int) error { return errorOf(unix.Getdents(fd, make([]byte, 4096))) })
	mkdir := func(path string) error { return unix.Mkdir(path, 0o755) }
	steps := []struct {
		name string
		do   func(path string) error
	}{
		{"topics/signals", mkdir},
		{"topics/signals/config", write("retention.ms=-1\n")},
		{"signals-0/write", write(lines)},
		{"signals-0/write", write("line\n")},
		{"signals-0/write.blob", write("blob")}, // stored by close(2)
		{"topics/signals/write.tsv", write("key\tvalue\n")},
		{"signals-1", mkdir},
		{"topics/signals/config", checkText("retention.ms=-1\n")},
		{"signals-0/offset/20000", checkText("line")},
		{"signals-0/offset/20001..20003", checkText("blob\nvalue\n")},
		{"signals-0/time/-1h", checkText(lines[:99])},
		{"signals-0/values", checkText(lines + "line\nblob\nvalue\n")},
		{"signals-0/offset/20001", func(path string) error { return errorOf(unix.Getxattr(path, "user.klogfs.timestamp", nil)) }},
		{"signals-0/offset", list},
		{"topics", list},
		{"groups/signals/signals-0/offset", write("1\n")},
		{"groups/signals/signals-0/unread", checkText(lines[100:] + "line\nblob\nvalue\n")},
		{"groups/signals/signals-0/lag", checkText("20002\n")},
		{"groups/signals", list},
		{"groups/signals/signals-0/offset", unix.Unlink},
		{"signals-0/log-start-offset", write("5\n")},
		{"signals-0/log-start-offset", checkText("5\n")},
		{"topics/signals", unix.Rmdir},
	}
	defer pester(t)()
	for i, step := range steps {
		if err := step.do(m.path(step.name)); err != nil {
			t.Fatalf("step %d, %s: %v", i+1, step.name, err)
		}
	}
}

// pester sends SIGURG to the calling goroutine's thread until stop is called.
func pester(t *testing.T) (stop func()) {
	runtime.LockOSThread()
	thread, done, stopped := unix.Gettid(), make(chan struct{}), make(chan error)
	go func() {
		var err error
		for tick := time.Tick(100 * time.Microsecond); ; {
			select {
			case <-tick:
				err = errors.Join(err, unix.Tgkill(os.Getpid(), thread, unix.SIGURG))
			case <-done:
				stopped <- err
				return
			}
		}
	}()
	return func() {
		close(done)
		if err := <-stopped; err != nil {
			t.Error(err)
		}
		runtime.UnlockOSThread()
	}
}

// withFile returns a function that opens a file, calls use, and closes the file.
func withFile(flags int, use func(fd int) error) func(path string) error {
	return func(path string) error {
		fd, err := unix.Open(path, flags|unix.O_CLOEXEC, 0o644)
		if err != nil {
			return os.NewSyscallError("open", err)
		}
		return errors.Join(use(fd), os.NewSyscallError("close", unix.Close(fd)))
	}
}

// checkText returns a function that compares the content of a file.
func checkText(want string) func(path string) error {
	return withFile(unix.O_RDONLY, func(fd int) error {
		var got []byte
		for buf := make([]byte, 128<<10); ; {
			n, err := unix.Read(fd, buf)
			if err != nil {
				return os.NewSyscallError("read", err)
			}
			if got = append(got, buf[:n]...); n > 0 {
				continue
			}
			if string(got) != want {
				return fmt.Errorf("got %d bytes, want %d: %.50q", len(got), len(want), got)
			}
			return nil
		}
	})
}

func errorOf(_ int, err error) error { return err }
