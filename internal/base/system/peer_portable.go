//go:build !linux || portable

package system

import (
	"fmt"
	"net"
)

var errNoPeerUID = fmt.Errorf("looking up the user of a socket %w", ErrNeedsLinux)

// CheckPeerUID fails, because PeerUID does.
func CheckPeerUID(*net.TCPListener) error { return errNoPeerUID }

// PeerUID fails. POSIX has no call for the user of a TCP socket.
func PeerUID(*net.TCPConn) (int, error) { return -1, errNoPeerUID }
