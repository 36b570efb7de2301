//go:build linux && !portable

package system

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// ListenTCP opens a port. It fails with EADDRINUSE if another socket gets the connections to that address.
func ListenTCP(address *net.TCPAddr) (*net.TCPListener, error) { return net.ListenTCP("tcp", address) }

// CanSendFile tells whether SendFile works.
const CanSendFile = true

// SendFile sends up to n bytes from a position of a file to a socket, and moves the position.
func SendFile(socket, file int, pos *int64, n int) (int, error) {
	return unix.Sendfile(socket, file, pos, n)
}

// Cork makes a TCP socket hold back packets that aren't full, or ends that.
func Cork(socket int, on bool) {
	value := 0
	if on {
		value = 1
	}
	_ = unix.SetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_CORK, value) // without the option, only speed suffers
}

// StateOf asks for the state of a connection, without waiting.
func StateOf(socket int) SocketState {
	events := poll(socket, unix.POLLRDHUP|unix.POLLOUT)
	return SocketState{PeerClosed: events&unix.POLLRDHUP != 0, Writable: events&unix.POLLOUT != 0, Broken: events&brokenEvents != 0}
}

// GrowPipe asks for a pipe with room for some bytes.
func GrowPipe(fd, size int) {
	_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETPIPE_SZ, size) // a small pipe is only slower
}

// AwaitReadable waits until a read won't block. It returns false if the time is over, and after an error.
func AwaitReadable(fd int, wait time.Duration) bool {
	timeout := unix.NsecToTimespec(int64(max(wait, 0)))
	n, err := unix.Ppoll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, &timeout, nil)
	return err == nil && n > 0
}

// UnreadInPipe returns how many bytes a pipe holds. It works on the end that writes, even after the reader has gone.
func UnreadInPipe(fd int) (int, error) {
	n, err := unix.IoctlGetUint32(fd, unix.TIOCINQ) // the same as FIONREAD
	return int(n), err
}
