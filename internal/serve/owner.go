package serve

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/user"
	"strconv"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
)

// clientListener returns a listener that closes the connections that OwnerOnly keeps out. So they take no place among the
// open connections, and none of their requests is read.
func (s *Server) clientListener(l Listener) net.Listener {
	if s.OwnerOnly {
		return ownerListener{l.TCPListener, s}
	}
	return l.TCPListener
}

// ownerListener admits only the clients of this process's user, and of root.
type ownerListener struct {
	*net.TCPListener
	server *Server
}

// Accept returns the next connection that is admitted. It looks up the user at once, because a client may close soon.
func (l ownerListener) Accept() (net.Conn, error) {
	for {
		client, err := l.AcceptTCP()
		if err != nil {
			return nil, err
		}
		err = checkOwner(client)
		if err == nil {
			return client, nil
		}
		l.logRefusal(client, err)
		_ = client.Close() // nothing was written
	}
}

func checkOwner(client *net.TCPConn) error {
	uid, err := system.PeerUID(client)
	if err != nil {
		return err
	}
	if uid == 0 || uid == os.Geteuid() {
		return nil
	}
	if known, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return fmt.Errorf("the client runs as uid %d (%s)", uid, known.Username)
	}
	return fmt.Errorf("the client runs as uid %d", uid)
}

func (l ownerListener) logRefusal(client *net.TCPConn, cause error) {
	if errors.Is(cause, system.ErrPeerClosed) && isSilent(client) { // a script that waits for the port
		return
	}
	l.server.counted.close(errLogin.label)
	// The cause lacks the client's port, so that the log can leave out repetitions.
	l.server.Log.Warn("client refused: without --users or --insecure, klogfs admits only its own user and root",
		slog.String("listen", l.Addr().String()), slog.Any("cause", cause))
}

// isSilent reports whether a client has sent nothing. It doesn't wait.
func isSilent(client *net.TCPConn) bool {
	raw, err := client.SyscallConn()
	if err != nil {
		return false
	}
	var n int
	err = raw.Control(func(fd uintptr) { n, _ = unix.Read(int(fd), make([]byte, 1)) }) // after a reset, only unread bytes succeed
	return err == nil && n <= 0
}
