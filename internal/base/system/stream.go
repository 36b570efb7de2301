package system

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// SocketState is what the kernel knows about a connection.
type SocketState struct {
	// PeerClosed is set if the peer has closed its socket, or has only shut down writing.
	PeerClosed bool
	// Writable is set if a write wouldn't wait.
	Writable bool
	// Broken is set if the connection was reset or has failed.
	Broken bool
}

const brokenEvents = unix.POLLHUP | unix.POLLERR

// poll returns the events of a descriptor, without waiting. After an error there are none, and the caller's next look tries again.
func poll(fd int, events int16) int16 {
	polled := []unix.PollFd{{Fd: int32(fd), Events: events}}
	if _, err := unix.Poll(polled, 0); err != nil {
		return 0
	}
	return polled[0].Revents
}

// IsReaderGone reports whether a descriptor is a pipe without a reader.
func IsReaderGone(fd int) bool {
	return poll(fd, unix.POLLOUT)&brokenEvents != 0 // macOS reports nothing unless it is asked for an event
}

// AwaitWritable waits until a small write won't block, but succeed or fail. It returns false if the time is over, or a signal has come.
func AwaitWritable(fd int, wait time.Duration) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, int(wait.Milliseconds()))
	return n > 0 || err != nil && !errors.Is(err, unix.EINTR)
}

// WasClosed reports whether a standard descriptor was closed when the process started. Go's runtime then opens /dev/null in its
// place, for reading and writing. A shell's > /dev/null only writes.
func WasClosed(file *os.File) bool {
	flags, err := unix.FcntlInt(file.Fd(), unix.F_GETFL, 0)
	if err != nil || flags&unix.O_ACCMODE != unix.O_RDWR {
		return err != nil
	}
	info, err := file.Stat()
	null, nullErr := os.Stat(os.DevNull)
	return err == nil && nullErr == nil && os.SameFile(info, null)
}
