//go:build !linux || portable

package system

import (
	"errors"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// ListenTCP opens a port. It fails with EADDRINUSE if another socket gets the connections to that address.
//
// BSD's sockets let 127.0.0.1:9092 be opened beside *:9092, and then give it the local clients of the other server. So it
// first tries to connect.
func ListenTCP(address *net.TCPAddr) (*net.TCPListener, error) {
	if address.Port != 0 && accepts(address) {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Addr: address, Err: os.NewSyscallError("bind", unix.EADDRINUSE)}
	}
	return net.ListenTCP("tcp", address)
}

func accepts(address *net.TCPAddr) bool {
	const timeout = time.Second // the address is one of this machine
	conn, err := net.DialTimeout("tcp", address.String(), timeout)
	if err != nil {
		return false
	}
	_ = conn.Close() // nothing was sent
	return true
}

// CanSendFile tells whether SendFile works. Each system has other rules for partial sends.
const CanSendFile = false

// SendFile fails, so the caller copies the bytes.
func SendFile(_, _ int, _ *int64, _ int) (int, error) { return 0, errors.ErrUnsupported }

// Cork does nothing. Only SendFile needs it.
func Cork(int, bool) {}

// StateOf asks for the state of a connection, without waiting. It may miss that the peer has closed its socket until the
// peer's last bytes were read.
func StateOf(socket int) SocketState {
	// Ask for each direction alone: with POLLIN, macOS reports POLLHUP even if the peer has only shut down writing.
	out := poll(socket, unix.POLLOUT)
	if out&brokenEvents != 0 {
		return SocketState{PeerClosed: true, Broken: true}
	}
	return SocketState{PeerClosed: isAtEnd(socket), Writable: out&unix.POLLOUT != 0}
}

func isAtEnd(socket int) bool {
	if poll(socket, unix.POLLIN)&brokenEvents != 0 {
		return true
	}
	n, _, err := unix.Recvfrom(socket, make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return err == nil && n == 0 || errors.Is(err, unix.ECONNRESET)
}

// GrowPipe leaves the size of a pipe to the kernel.
func GrowPipe(_, _ int) {}

// AwaitReadable waits until a read won't block. It returns false if the time is over, and after an error. On macOS, it may
// do so at once for a terminal, which poll(2) answers with POLLNVAL there.
func AwaitReadable(fd int, wait time.Duration) bool {
	milliseconds := (max(wait, 0) + time.Millisecond - 1).Milliseconds()
	polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	n, err := unix.Poll(polled, int(milliseconds))
	return err == nil && n > 0 && polled[0].Revents&unix.POLLNVAL == 0
}

// UnreadInPipe fails. BSD's FIONREAD answers only for the end that reads.
func UnreadInPipe(int) (int, error) { return 0, errors.ErrUnsupported }
