//go:build linux && !portable

package system

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"

	"golang.org/x/sys/unix"
)

// Claim reserves a name among the processes of the machine, until release is called or the process ends. It returns ErrClaimed if
// another process has the name. An abstract socket needs no writable directory, and leaves nothing behind.
func Claim(name string) (release func(), _ error) {
	socket, err := net.ListenPacket("unixgram", fmt.Sprintf("@klogfs/%x", sha256.Sum256([]byte(name))))
	if errors.Is(err, unix.EADDRINUSE) {
		return nil, ErrClaimed
	}
	if err != nil {
		return nil, err
	}
	return func() { _ = socket.Close() }, nil // nothing was written
}
