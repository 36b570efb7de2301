package cli

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"

	"klogfs/internal/serve"
)

const (
	defaultListen = "127.0.0.1:9092"
	freeListen    = "127.0.0.1:0"
)

// listenAddress is a --listen with its --advertise. The advertised port is 0 if it is the one that the system will choose.
type listenAddress struct {
	local      *net.TCPAddr
	advertised serve.Advertised
}

// listenAddresses pairs each --listen with its --advertise.
func listenAddresses(c *cli.Context) ([]listenAddress, error) {
	listen := c.StringSlice("listen")
	if len(listen) == 0 && c.Bool("temporary") {
		listen = []string{freeListen}
	} else if len(listen) == 0 {
		listen = []string{defaultListen}
	}
	advertise := c.StringSlice("advertise")
	if len(advertise) == 0 {
		advertise = make([]string, len(listen))
	}
	if len(advertise) != len(listen) {
		return nil, usage("--listen has %s, but --advertise has %d: give one for each, in the same order",
			plural(len(listen), "address", "addresses"), len(advertise))
	}
	var addresses []listenAddress
	for i := range listen {
		address, err := parseListenAddress(c, strings.TrimSpace(listen[i]), strings.TrimSpace(advertise[i]))
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, address)
	}
	return addresses, nil
}

func parseListenAddress(c *cli.Context, listen, advertise string) (a listenAddress, err error) {
	if a.advertised, err = hostAndPort("--listen", listen); err != nil {
		return a, err
	}
	// The name is resolved only once, so the address that is checked is the one that is used.
	if a.local, err = net.ResolveTCPAddr("tcp", listen); err != nil {
		return a, fmt.Errorf("--listen: %w", err)
	}
	if !a.local.IP.IsLoopback() && !c.Bool("insecure") && (c.String("tls-cert") == "" || c.String("users") == "") {
		return a, usage("other machines can reach --listen %s: give --tls-cert and --users, or --insecure to do without", listen)
	}
	if advertise == "" && isWildcard(a.advertised.Host) {
		return a, usage("--listen %s doesn't say where clients find this machine: add --advertise HOST:PORT", listen)
	}
	if advertise == "" {
		return a, nil
	}
	if a.advertised, err = hostAndPort("--advertise", advertise); err != nil {
		return a, err
	}
	if a.advertised.Port == 0 || isWildcard(a.advertised.Host) {
		return a, usage("clients can't connect to --advertise %s: give this machine's name and the port", advertise)
	}
	return a, nil
}

// hostAndPort parses an address. origin names it in an error.
func hostAndPort(origin, address string) (serve.Advertised, error) {
	host, digits, err := net.SplitHostPort(strings.TrimSpace(address))
	port, notPort := strconv.ParseUint(digits, 10, 16)
	isOdd := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune("/,@", r) }
	if err != nil || notPort != nil || len(host) > 255 || strings.ContainsFunc(host, isOdd) {
		return serve.Advertised{}, usage("%s %q is not HOST:PORT, such as 127.0.0.1:9092 or [::1]:9092", origin, address)
	}
	return serve.Advertised{Host: host, Port: int32(port)}, nil
}

func isWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }

// listenForClients opens all ports, or none.
func listenForClients(addresses []listenAddress) ([]serve.Listener, error) {
	var listeners []serve.Listener
	for _, a := range addresses {
		l, err := net.ListenTCP("tcp", a.local)
		if errors.Is(err, syscall.EADDRINUSE) {
			err = fmt.Errorf("%w: choose another port, or a free one with --listen %s", err, &net.TCPAddr{IP: a.local.IP})
		} else if err != nil {
			err = fmt.Errorf("--listen: %w", err)
		}
		if err != nil {
			closeListeners(listeners)
			return nil, err
		}
		a.advertised.Port = cmp.Or(a.advertised.Port, int32(l.Addr().(*net.TCPAddr).Port))
		listeners = append(listeners, serve.Listener{TCPListener: l, Advertised: a.advertised})
	}
	return listeners, nil
}

func closeListeners(listeners []serve.Listener) {
	for _, l := range listeners {
		_ = l.Close() // the server has closed it, or there is another error
	}
}
