package serve

import (
	"net"
	"strconv"
)

// A Listener is an open port, and the address that its clients are told to connect to.
type Listener struct {
	*net.TCPListener
	Advertised
}

// Advertised is the address under which the clients of a listener reach the server.
type Advertised struct {
	Host string
	Port int32
}

// Address returns the address as HOST:PORT.
func (a Advertised) Address() string { return net.JoinHostPort(a.Host, strconv.Itoa(int(a.Port))) }

// Direct returns the listeners for one port, which clients reach under its own address.
func Direct(l *net.TCPListener) []Listener {
	own := l.Addr().(*net.TCPAddr)
	return []Listener{{l, Advertised{own.IP.String(), int32(own.Port)}}}
}

// Addresses returns the advertised address of each listener.
func (o *Options) Addresses() []string {
	var addresses []string
	for _, l := range o.Listeners {
		addresses = append(addresses, l.Address())
	}
	return addresses
}
