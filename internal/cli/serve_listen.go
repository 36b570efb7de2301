package cli

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/usertext"
	"klogfs/internal/serve"
	"klogfs/internal/serve/sasl"
)

// listenFlags returns the flags beside --listen that say who may connect.
func listenFlags() []cli.Flag {
	limits := serve.DefaultLimits
	size := func(n int64) string { return strings.ReplaceAll(humanize.IBytes(uint64(n)), " ", "") }
	return []cli.Flag{
		&cli.StringFlag{Name: "advertise", DefaultText: "the address of --listen", Usage: "tell clients to connect to `HOST:PORT`"},
		&cli.StringFlag{Name: "users", Usage: "demand a login with PLAIN or SCRAM; `FILE` has a line NAME=PASSWORD for each user"},
		&cli.StringFlag{Name: "tls-cert", Usage: "speak TLS, with the PEM certificates in `FILE`"},
		&cli.StringFlag{Name: "tls-key", DefaultText: "the file of --tls-cert", Usage: "read the certificate's private key from `FILE`"},
		boolFlag("insecure", "let other machines in without TLS or without a login"),
		&cli.IntFlag{Name: "max-connections", Value: limits.Connections, Usage: "keep at most `N` connections open"},
		&cli.StringFlag{Name: "max-request-size", Value: size(limits.RequestBytes), Usage: "close a connection whose request has more than `BYTES`"},
		&cli.StringFlag{Name: "request-memory", Value: size(limits.Memory), Usage: "the most memory for all large requests and responses together, in `BYTES`"},
		&cli.DurationFlag{Name: "idle-timeout", Value: limits.Idle, Usage: "close a connection after `DURATION` without a request"},
	}
}

// listenOptions checks these flags, and returns the address to listen on.
func listenOptions(c *cli.Context) (_ *net.TCPAddr, opts serve.Options, err error) {
	opts.Listeners = make([]serve.Listener, 1)
	l := &opts.Listeners[0]
	if l.Host, _, err = hostAndPort(c, "listen"); err != nil {
		return nil, opts, err
	}
	// The name is resolved only once, so the address that is checked is the one that is used.
	address, err := net.ResolveTCPAddr("tcp", strings.TrimSpace(c.String("listen")))
	if err != nil {
		return nil, opts, fmt.Errorf("--listen: %w", err)
	}
	if !address.IP.IsLoopback() && !c.Bool("insecure") && (c.String("tls-cert") == "" || c.String("users") == "") {
		return nil, opts, usage("other machines can reach --listen %s: give --tls-cert and --users, or --insecure to do without", c.String("listen"))
	}
	if c.String("advertise") != "" {
		if l.Host, l.Port, err = hostAndPort(c, "advertise"); err != nil {
			return nil, opts, err
		}
		if l.Port == 0 || isWildcard(l.Host) {
			return nil, opts, usage("clients can't connect to --advertise %s: give this machine's name and the port", c.String("advertise"))
		}
	} else if isWildcard(l.Host) {
		return nil, opts, usage("--listen %s doesn't say where clients find this machine: add --advertise HOST:PORT", c.String("listen"))
	}
	if opts.Limits, err = serveLimits(c); err != nil {
		return nil, opts, err
	}
	if opts.TLS, err = serveTLS(c); err != nil {
		return nil, opts, err
	}
	if opts.Users, err = serveUsers(c); err != nil {
		return nil, opts, err
	}
	opts.AllowDelete = c.Bool("allow-delete")
	return address, opts, nil
}

// listenForClients opens the port. Unless another one is advertised, it sets that in the options.
func listenForClients(address *net.TCPAddr, opts *serve.Options) (*net.TCPListener, error) {
	listener, err := net.ListenTCP("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		err = fmt.Errorf("%w: choose another port, or a free one with --listen %s", err, &net.TCPAddr{IP: address.IP})
	}
	if err != nil {
		return nil, err
	}
	l := &opts.Listeners[0]
	l.TCPListener = listener
	l.Port = cmp.Or(l.Port, int32(listener.Addr().(*net.TCPAddr).Port))
	return listener, nil
}

func hostAndPort(c *cli.Context, flag string) (string, int32, error) {
	host, digits, err := net.SplitHostPort(strings.TrimSpace(c.String(flag)))
	port, notPort := strconv.ParseUint(digits, 10, 16)
	if err != nil || notPort != nil || len(host) > 255 || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune("/,@", r) }) {
		return "", 0, usage("--%s %q is not HOST:PORT, such as 127.0.0.1:9092 or [::1]:9092", flag, c.String(flag))
	}
	return host, int32(port), nil
}

func isWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }

func serveLimits(c *cli.Context) (serve.Limits, error) {
	limits := serve.Limits{Connections: c.Int("max-connections"), Idle: c.Duration("idle-timeout")}
	if limits.Connections < 1 {
		return limits, usage("--max-connections %d is not above 0", limits.Connections)
	}
	if limits.Idle <= 0 {
		return limits, usage("--idle-timeout %v is not above 0", limits.Idle)
	}
	for _, size := range []struct {
		flag  string
		least uint64
		to    *int64
	}{{"max-request-size", 1 << 10, &limits.RequestBytes}, {"request-memory", 16 << 20, &limits.Memory}} {
		bytes, err := humanize.ParseBytes(c.String(size.flag))
		if err != nil || bytes < size.least {
			return limits, usage("--%s %q must be a size of at least %s", size.flag, c.String(size.flag), humanize.IBytes(size.least))
		}
		*size.to = int64(min(bytes, math.MaxInt64/2))
	}
	var files unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &files); err != nil {
		return limits, fmt.Errorf("get the limit of open files: %w", err)
	}
	// A connection has a socket, and a segment while it sends. The rest is for the logs.
	most := int(min(files.Cur-min(files.Cur/2, 1024), math.MaxInt32) / 2)
	if limits.Connections > most && c.IsSet("max-connections") {
		return limits, fmt.Errorf("--max-connections %d: %d open files are only enough for %d: raise ulimit -n", limits.Connections, files.Cur, most)
	}
	limits.Connections = min(limits.Connections, most)
	return limits, nil
}

func serveTLS(c *cli.Context) (*tls.Config, error) {
	certFile := c.String("tls-cert")
	if certFile == "" {
		return nil, cmp.Or(refuseFlags(c, "needs the name of a file", "tls-cert"), refuseFlags(c, "needs --tls-cert", "tls-key"))
	}
	cert, err := usertext.ReadFile(certFile, usertext.MaxSettings)
	if err != nil {
		return nil, fmt.Errorf("--tls-cert: %w", err)
	}
	keyFile := cmp.Or(c.String("tls-key"), certFile)
	key, err := usertext.ReadFile(keyFile, usertext.MaxSettings)
	if err != nil {
		return nil, fmt.Errorf("--tls-key: %w", err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("the certificate in %s and the key in %s: %w: --tls-cert and --tls-key take PEM files without a password", certFile, keyFile, err)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}}, nil
}

func serveUsers(c *cli.Context) (*sasl.Users, error) {
	path := c.String("users")
	if path == "" { // an unset variable must not turn the login off
		return nil, refuseFlags(c, "needs the name of a file", "users")
	}
	users, err := sasl.ReadUsers(path)
	if err != nil {
		return nil, fmt.Errorf("--users: %w", err)
	}
	if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode()&0o004 != 0 {
		warn(c, "every user of this machine can read the passwords: chmod o-r %s", usertext.ShellPath(path))
	}
	return users, nil
}
