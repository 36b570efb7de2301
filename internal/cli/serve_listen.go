package cli

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"math"
	"os"
	"strings"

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
		&cli.StringSliceFlag{Name: "advertise", Usage: "tell clients to connect to `HOST:PORT`; one for each --listen"},
		&cli.StringFlag{Name: "registry-listen", Usage: "`[HOST:]PORT`: also answer as a schema registry on this port"},
		boolFlag("registry-write", "let clients register and delete schemas"),
		&cli.StringFlag{Name: "users", Usage: "require a login; `FILE` has lines NAME=PASSWORD"},
		&cli.StringFlag{Name: "tls-cert", Usage: "use TLS with the PEM certificates in `FILE`"},
		&cli.StringFlag{Name: "tls-key", Usage: "read the private key from `FILE`, not from --tls-cert"},
		boolFlag("insecure", "accept other users without a login, and other machines without a login or TLS"),
		boolFlag("any-replication-factor", "treat a replication factor above 1 as 1"),
		&cli.IntFlag{Name: "max-connections", Value: limits.Connections, Usage: "keep at most `N` connections open"},
		&cli.StringFlag{Name: "max-request-size", Value: size(limits.RequestBytes), Usage: "refuse requests over `BYTES`"},
		&cli.StringFlag{Name: "request-memory", Value: size(limits.Memory), Usage: "hold at most `BYTES` of requests and responses"},
		&cli.DurationFlag{Name: "idle-timeout", Value: limits.Idle, Usage: "close connections idle for `DURATION`"},
	}
}

// listenOptions checks these flags. It returns the addresses to listen on, and the options without the listeners.
func listenOptions(c *cli.Context) (addresses []listenAddress, opts serve.Options, err error) {
	if addresses, err = listenAddresses(c); err != nil {
		return nil, opts, err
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
	opts.OwnerOnly = opts.Users == nil && !c.Bool("insecure") && !c.Bool("temporary")
	opts.AllowDelete = c.Bool("allow-delete")
	opts.AnyReplicationFactor = c.Bool("any-replication-factor")
	return addresses, opts, nil
}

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
