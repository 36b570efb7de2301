//go:build linux && !portable

package system

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// CheckPeerUID returns an error if PeerUID can't recognize this process's user among the clients of a listener.
// It looks up the listener's own socket.
func CheckPeerUID(l *net.TCPListener) error {
	socket, err := findSocket(l.Addr().(*net.TCPAddr).AddrPort(), netip.AddrPort{})
	if errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("the kernel lacks the module tcp_diag: %w", err)
	}
	if err != nil {
		return err
	}
	return checkMapped(socket.UID)
}

// PeerUID returns the user who created the socket at the other end of a loopback connection. It needs no privileges.
// Call it right after accept(2): the peer's socket must still be established.
func PeerUID(conn *net.TCPConn) (int, error) {
	peer, lookupErr := findSocket(conn.RemoteAddr().(*net.TCPAddr).AddrPort(), conn.LocalAddr().(*net.TCPAddr).AddrPort())
	// After a reset, the peer's bytes can still be read, while another user's socket may have taken its port.
	// So this check comes after the lookup.
	if err := checkNotReset(conn); err != nil {
		return -1, err
	}
	if lookupErr != nil {
		return -1, lookupErr
	}
	// A closed socket has no inode, and can show as root's.
	if peer.State != unix.BPF_TCP_ESTABLISHED || peer.Inode == 0 {
		return -1, ErrPeerClosed
	}
	if err := checkMapped(peer.UID); err != nil {
		return -1, err
	}
	return int(peer.UID), nil
}

func checkNotReset(conn *net.TCPConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var peerErr error
	if err := raw.Control(func(fd uintptr) { _, peerErr = unix.Getpeername(int(fd)) }); err != nil {
		return err
	}
	if errors.Is(peerErr, unix.ENOTCONN) {
		return ErrPeerClosed
	}
	return os.NewSyscallError("getpeername", peerErr)
}

// checkMapped returns an error if a user ID may stand for several users. A user namespace shows all users that it doesn't map
// as the overflow ID.
func checkMapped(uid uint32) error {
	if uid == overflowUID() && !mapsAllUsers() {
		return fmt.Errorf("uid %d stands for every user outside klogfs's user namespace", uid)
	}
	return nil
}

var overflowUID = sync.OnceValue(func() uint32 {
	const kernelDefault = 65534
	text, _ := os.ReadFile("/proc/sys/kernel/overflowuid") // a sandbox may hide it
	uid, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 32)
	if err != nil {
		return kernelDefault
	}
	return uint32(uid)
})

var mapsAllUsers = sync.OnceValue(func() bool {
	text, err := os.ReadFile("/proc/self/uid_map")
	if errors.Is(err, os.ErrNotExist) { // with /proc, this means a kernel without user namespaces
		return unix.Access("/proc/self", unix.F_OK) == nil
	}
	return err == nil && slices.Equal(strings.Fields(string(text)), []string{"0", "0", "4294967295"})
})

// socketID is struct inet_diag_sockid of sock_diag(7). Ports and addresses are big-endian.
type socketID struct {
	LocalPort, RemotePort [2]byte
	Local, Remote         [16]byte
	Interface             uint32
	Cookie                uint64
}

// socketQuery is a message with struct inet_diag_req_v2.
type socketQuery struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [6]byte // extensions, and the states for a dump
	ID               socketID
}

// socketInfo is struct inet_diag_msg.
type socketInfo struct {
	Family, State uint8
	_             [2]byte // the timer
	ID            socketID
	_             [12]byte // the timer's end, and the lengths of the queues
	UID, Inode    uint32
}

// findSocket returns the TCP socket that would get a packet from remote to local. Without such a connection, that is the
// listener on local. The error is ENOENT if there is no socket, and also if the kernel lacks tcp_diag.
func findSocket(local, remote netip.AddrPort) (socketInfo, error) {
	const loopbackInterface = 1 // also finds the sockets that are bound to no interface
	const anyCookie = 1<<64 - 1
	query := socketQuery{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP}
	if local.Addr().Unmap().Is4() { // also finds IPv6 sockets with IPv4-mapped addresses
		query.Family = unix.AF_INET
	}
	query.Header = unix.NlMsghdr{Len: uint32(binary.Size(query)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	query.ID = socketID{Interface: loopbackInterface, Cookie: anyCookie}
	binary.BigEndian.PutUint16(query.ID.LocalPort[:], local.Port())
	binary.BigEndian.PutUint16(query.ID.RemotePort[:], remote.Port())
	copy(query.ID.Local[:], local.Addr().Unmap().AsSlice())
	copy(query.ID.Remote[:], remote.Addr().Unmap().AsSlice())

	answer, err := askSockDiag(query)
	if err != nil {
		return socketInfo{}, fmt.Errorf("ask sock_diag through AF_NETLINK: %w", err)
	}
	return answer, nil
}

func askSockDiag(query socketQuery) (socketInfo, error) {
	request, err := binary.Append(nil, binary.NativeEndian, query)
	if err != nil {
		return socketInfo{}, err
	}
	// The kernel answers during sendto(2), so nothing has to wait.
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return socketInfo{}, err
	}
	defer func() { _ = unix.Close(fd) }() // the answer is all that counts
	if err := unix.Sendto(fd, request, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return socketInfo{}, err
	}
	answer := make([]byte, 1<<10)
	n, err := unix.Read(fd, answer)
	if err != nil {
		return socketInfo{}, err
	}
	return parseSocketInfo(answer[:n])
}

func parseSocketInfo(answer []byte) (socketInfo, error) {
	var failure struct {
		Header        unix.NlMsghdr
		NegativeErrno int32
	}
	if _, err := binary.Decode(answer, binary.NativeEndian, &failure); err != nil {
		return socketInfo{}, err
	}
	if failure.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return socketInfo{}, unix.Errno(-failure.NegativeErrno)
	}
	var info socketInfo
	_, err := binary.Decode(answer[unix.SizeofNlMsghdr:], binary.NativeEndian, &info)
	return info, err
}
