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

	"klogfs/internal/base/system"
	"klogfs/internal/base/usertext"
	"klogfs/internal/serve"
)

const defaultListen = "127.0.0.1:9092"

// listenAddress is a --listen with its --advertise. The advertised port is 0 if it is the one that the system will choose.
type listenAddress struct {
	local      *net.TCPAddr
	advertised serve.Advertised
	// schemasTopic is set if the address is that of --registry-listen.
	schemasTopic string
	// isWritable is set if the registry takes the requests that write.
	isWritable bool
}

// listenAddresses pairs each --listen with its --advertise. The registry comes last.
func listenAddresses(c *cli.Context) ([]listenAddress, error) {
	listen := c.StringSlice("listen")
	advertise := c.StringSlice("advertise")
	if len(advertise) == 0 {
		advertise = make([]string, len(listen))
	}
	if len(advertise) != len(listen) {
		return nil, usage("--listen has %s, but --advertise has %d: give one for each, in the same order",
			usertext.Count(len(listen), "address", "addresses"), len(advertise))
	}
	var addresses []listenAddress
	for i := range listen {
		address, err := parseListenAddress(c, strings.TrimSpace(listen[i]), strings.TrimSpace(advertise[i]))
		if err != nil {
			return nil, err
		}
		addresses = append(addresses, address)
	}
	if !c.IsSet("registry-listen") {
		if c.Bool("registry-write") {
			return nil, usage("--registry-write needs --registry-listen PORT")
		}
		return addresses, nil
	}
	registry, err := registryAddress(c, addresses[0])
	return append(addresses, registry), err
}

// checkReach returns an error if other machines can reach an address without a login and TLS. given names it.
func checkReach(c *cli.Context, given string, address *net.TCPAddr) error {
	isProtected := c.String("tls-cert") != "" && c.String("users") != ""
	if address.IP.IsLoopback() || isProtected || c.Bool("insecure") {
		return nil
	}
	return usage("other machines can reach %s: give --tls-cert and --users, or --insecure to do without", given)
}

func parseListenAddress(c *cli.Context, listen, advertise string) (a listenAddress, err error) {
	if a.advertised, err = hostAndPort("--listen", listen); err != nil {
		return a, err
	}
	// The name is resolved only once, so the address that is checked is the one that is used.
	if a.local, err = net.ResolveTCPAddr("tcp", listen); err != nil {
		return a, fmt.Errorf("--listen: %w", err)
	}
	if err := checkReach(c, "--listen "+listen, a.local); err != nil {
		return a, err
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

// openPorts puts a listener for each address into the options. It opens all ports, or none.
func openPorts(addresses []listenAddress, opts *serve.Options) error {
	for _, a := range addresses {
		l, err := a.open()
		switch {
		case err != nil:
			closePorts(opts)
			return err
		case a.schemasTopic != "":
			opts.Registry = &serve.Registry{Listener: l, Topic: a.schemasTopic, Writable: a.isWritable}
		default:
			opts.Listeners = append(opts.Listeners, l)
		}
	}
	if !opts.OwnerOnly {
		return nil
	}
	if err := system.CheckPeerUID(opts.Listeners[0].TCPListener); err != nil {
		closePorts(opts)
		return fmt.Errorf("can't tell which user a client runs as: %w: give --users FILE for logins, or --insecure to admit every user", err)
	}
	return nil
}

func (a listenAddress) open() (serve.Listener, error) {
	flag := "--listen"
	if a.schemasTopic != "" {
		flag = "--registry-listen"
	}
	l, err := system.ListenTCP(a.local)
	if errors.Is(err, syscall.EADDRINUSE) {
		return serve.Listener{}, fmt.Errorf("%w: choose another port, or a free one with %s %s", err, flag, &net.TCPAddr{IP: a.local.IP})
	}
	if err != nil {
		return serve.Listener{}, fmt.Errorf("%s: %w", flag, err)
	}
	a.advertised.Port = cmp.Or(a.advertised.Port, int32(l.Addr().(*net.TCPAddr).Port))
	return serve.Listener{TCPListener: l, Advertised: a.advertised}, nil
}

func closePorts(opts *serve.Options) {
	for _, l := range opts.Listeners {
		_ = l.Close() // the server has closed it, or there is another error
	}
	if opts.Registry != nil {
		_ = opts.Registry.Close() // likewise
	}
}
