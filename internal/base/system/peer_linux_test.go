//go:build linux && !portable

package system_test

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"klogfs/internal/base/system"
	"klogfs/internal/test/fixture"
)

// clientUID owns the clients' sockets. It is never 0, which a lookup could return by mistake.
func clientUID() int {
	if uid := os.Geteuid(); uid != 0 {
		return uid
	}
	return 4242
}

func listenOn(t *testing.T, host string) *net.TCPListener {
	t.Helper()
	l, err := system.ListenTCP(&net.TCPAddr{IP: net.ParseIP(host)})
	if err != nil {
		fixture.Missing(t, "loopback", err.Error())
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// connectClient connects a socket of clientUID. With isMapped, it is an IPv6 socket even for an IPv4 listener.
// prepare, if not nil, gets the socket before it connects.
func connectClient(t *testing.T, l *net.TCPListener, isMapped bool, prepare func(fd int) error) *net.TCPConn {
	t.Helper()
	server := l.Addr().(*net.TCPAddr).AddrPort()
	family := unix.AF_INET6
	var to unix.Sockaddr = &unix.SockaddrInet6{Addr: server.Addr().As16(), Port: int(server.Port())}
	if server.Addr().Unmap().Is4() && !isMapped {
		family = unix.AF_INET
		to = &unix.SockaddrInet4{Addr: server.Addr().As4(), Port: int(server.Port())}
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	file := os.NewFile(uintptr(fd), "client")
	defer file.Close()
	if err := file.Chown(clientUID(), -1); err != nil {
		t.Fatal(err)
	}
	if prepare != nil {
		if err := prepare(fd); err != nil {
			t.Fatal(err)
		}
	}
	if err := unix.Connect(fd, to); err != nil {
		t.Fatal(err)
	}
	client, err := net.FileConn(file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client.(*net.TCPConn)
}

func acceptClient(t *testing.T, l *net.TCPListener) *net.TCPConn {
	t.Helper()
	conn, err := l.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func bindTo(address netip.AddrPort) func(int) error {
	return func(fd int) error {
		if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
			return err
		}
		return unix.Bind(fd, &unix.SockaddrInet4{Addr: address.Addr().As4(), Port: int(address.Port())})
	}
}

// TestPeerUID checks that the user of a client is found for each kind of loopback address.
func TestPeerUID(t *testing.T) {
	for name, c := range map[string]struct {
		host     string
		isMapped bool
		prepare  func(fd int) error
	}{
		"IPv4":           {host: "127.0.0.1"},
		"IPv6":           {host: "::1"},
		"IPv4-mapped":    {host: "127.0.0.1", isMapped: true},
		"other listener": {host: "127.0.0.2"},
		"other source":   {host: "127.0.0.1", prepare: bindTo(netip.MustParseAddrPort("127.0.0.3:0"))},
		"bound to lo":    {host: "127.0.0.1", prepare: func(fd int) error { return unix.BindToDevice(fd, "lo") }},
	} {
		t.Run(name, func(t *testing.T) {
			l := listenOn(t, c.host)
			if err := system.CheckPeerUID(l); err != nil {
				t.Fatal(err)
			}
			connectClient(t, l, c.isMapped, c.prepare)
			if uid, err := system.PeerUID(acceptClient(t, l)); uid != clientUID() || err != nil {
				t.Errorf("got %d, %v; want %d", uid, err, clientUID())
			}
		})
	}
}

// TestPeerUIDOfClosedClient checks that a client that has closed before accept(2) has no user. The kernel may name root.
func TestPeerUIDOfClosedClient(t *testing.T) {
	for name, end := range map[string]func(*net.TCPConn) error{
		"closed": (*net.TCPConn).Close, "half-closed": (*net.TCPConn).CloseWrite, "reset": resetConnection,
	} {
		t.Run(name, func(t *testing.T) {
			l := listenOn(t, "127.0.0.1")
			client := connectClient(t, l, false, nil)
			if _, err := client.Write([]byte("request")); err != nil {
				t.Fatal(err)
			}
			if err := end(client); err != nil {
				t.Fatal(err)
			}
			conn := acceptClient(t, l)
			awaitPeerClosed(t, conn)
			if uid, err := system.PeerUID(conn); !errors.Is(err, system.ErrPeerClosed) {
				t.Errorf("got %d, %v", uid, err)
			}
		})
	}
}

// TestPeerUIDOfReusedPort checks that a connection that was reset doesn't get the user of a later client with the same port.
func TestPeerUIDOfReusedPort(t *testing.T) {
	l := listenOn(t, "127.0.0.1")
	first := connectClient(t, l, false, bindTo(netip.MustParseAddrPort("127.0.0.4:0"))) // no other test takes a port there
	if err := resetConnection(first); err != nil {
		t.Fatal(err)
	}
	old := acceptClient(t, l)
	awaitPeerClosed(t, old)
	connectClient(t, l, false, bindTo(first.LocalAddr().(*net.TCPAddr).AddrPort()))
	if uid, err := system.PeerUID(old); !errors.Is(err, system.ErrPeerClosed) {
		t.Errorf("the first connection: got %d, %v", uid, err)
	}
	if uid, err := system.PeerUID(acceptClient(t, l)); uid != clientUID() || err != nil {
		t.Errorf("the second connection: got %d, %v", uid, err)
	}
}

func resetConnection(client *net.TCPConn) error {
	if err := client.SetLinger(0); err != nil {
		return err
	}
	return client.Close()
}

func awaitPeerClosed(t *testing.T, conn *net.TCPConn) {
	t.Helper()
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	fixture.Eventually(t, func() bool {
		var state system.SocketState
		if err := raw.Control(func(fd uintptr) { state = system.StateOf(int(fd)) }); err != nil {
			t.Fatal(err)
		}
		return state.PeerClosed
	})
}
