package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/login"
	"klogfs/internal/kafka/tunnel"
	"klogfs/internal/source/open"
	"klogfs/logstore/txn"
)

// loginFlags returns the flags that say how to reach a cluster.
func loginFlags() []cli.Flag {
	return group(clusterGroup,
		&cli.StringFlag{Name: "command-config", Usage: "log in with the client properties in `FILE`"},
		&cli.StringFlag{Name: "proxy", Usage: "`URL`: connect through this SOCKS proxy"},
		&cli.StringSliceFlag{Name: "connect-to", Usage: "replace a broker's advertised address: `ADVERTISED=REAL`"},
	)
}

const clusterGroup = "Cluster"

func loginFlagNames() []string { return flagNames(loginFlags()) }

// clientFlags returns the flags that say how to talk to a cluster.
func clientFlags() []cli.Flag {
	timeout := &cli.DurationFlag{Name: "timeout", Value: 30 * time.Second, Usage: "fail an operation after `DURATION`"}
	return group(clusterGroup, append(loginFlags(), timeout)...)
}

// clusterClient is what a command line says about a cluster.
type clusterClient struct {
	brokers []string
	// file is empty without --command-config and @NAME. named is set for @NAME.
	file  *login.File
	named bool
	opts  login.Options
	// login is set by logIn.
	login    login.Config
	loggedIn bool
}

// newClusterClient reads the file of a cluster, but not those that it names. values returns all values of a flag.
func newClusterClient(address string, values func(flag string) []string) (c *clusterClient, err error) {
	c = &clusterClient{opts: login.Options{Tunnel: &tunnel.Tunnel{}}}
	value := func(flag string) string { return strings.Join(values(flag), "") }
	if proxy := value("proxy"); proxy != "" {
		if err := c.opts.Tunnel.SetProxy(proxy); err != nil {
			return nil, usage("--proxy %v", err)
		}
	}
	for _, rule := range usertext.SplitList(strings.Join(values("connect-to"), ",")) {
		if err := c.opts.Tunnel.AddRoute(rule); err != nil {
			return nil, usage("--connect-to %q %v", rule, err)
		}
	}
	given := value("command-config")
	if c.named = open.NamedFile(address) != ""; c.named && given != "" {
		return nil, usage("%s has its own settings: with --command-config, give kafka://HOST:PORT", address)
	}
	if _, err := os.Stat(given); err != nil && open.NamedFile(given) != "" {
		return nil, usage("--command-config takes a file: give %s in place of the address", given)
	}
	if c.named {
		return c, c.readNamed(address)
	}
	if c.brokers, err = cluster.ParseAddress(address); err != nil {
		return nil, usage("%v", err)
	}
	if given != "" {
		c.file, err = login.Open(given)
	}
	c.file = c.file.WithProtocol(cluster.Protocol(address))
	return c, err
}

// readNamed reads the file of @NAME.
func (c *clusterClient) readNamed(name string) (err error) {
	path := open.NamedFile(name)
	if c.file, err = login.OpenNamed(path); errors.Is(err, fs.ErrNotExist) {
		known := ""
		if names := login.Names(); len(names) > 0 {
			known = ", or use @" + strings.Join(names, ", @")
		}
		return usage("there is no cluster %s: write bootstrap.servers and its login to %s%s; for a directory, write ./%s", name, usertext.ShellPath(path), known, name)
	} else if err != nil {
		return err
	}
	servers, err := c.file.Value(login.BrokerKeys...)
	if err != nil {
		return err
	}
	address := cluster.Scheme + strings.Join(usertext.SplitList(strings.Join(strings.Fields(servers), ",")), ",")
	if c.brokers, err = cluster.ParseAddress(address); err != nil { // that would quote the value
		return fmt.Errorf("%s: bootstrap.servers: must be set to HOST:PORT[,HOST:PORT...]", path)
	}
	c.file = c.file.WithProtocol(cluster.Protocol(address))
	return nil
}

// logIn reads the certificates and keys. log gets warnings about their renewal.
func (c *clusterClient) logIn(log *slog.Logger) (err error) {
	c.opts.Log = log
	if _, err = c.file.ReadsCommitted(); err == nil { // each command refuses the same files
		c.login, err = c.file.Config(c.opts)
	}
	c.loggedIn = err == nil
	return err
}

func (c *clusterClient) address() string { return cluster.Scheme + strings.Join(c.brokers, ",") }

// commandClient returns the client of the cluster that a command names, or nil for another source. It reads the file only
// once, because that may be a pipe.
func commandClient(c *cli.Context) (*clusterClient, error) {
	address := c.Args().First()
	if flagged := flaggedSources(c.String); len(flagged) > 0 {
		address = flagged[0].Cluster
	}
	return clientAt(c, address)
}

// clientAt is like commandClient, for a command that has the address elsewhere. Later calls of commandClient return the same client.
func clientAt(c *cli.Context, address string) (*clusterClient, error) {
	const key = "cluster"
	client, ok := c.App.Metadata[key].(*clusterClient)
	if ok || !open.IsCluster(address) {
		return client, nil
	}
	client, err := newClusterClient(address, func(flag string) []string {
		if flag == "connect-to" {
			return trimmedValues(c, flag)
		}
		return []string{c.String(flag)}
	})
	if err == nil {
		c.App.Metadata[key] = client
	}
	return client, err
}

// loggedInClient is like commandClient, but also reads the certificates and keys.
func loggedInClient(c *cli.Context, log *slog.Logger) (*clusterClient, error) {
	client, err := commandClient(c)
	if err != nil || client == nil || client.loggedIn {
		return client, err
	}
	err = client.logIn(log)
	for warning := range strings.Lines(client.login.Warnings) {
		warn(c, "%s: %s", cmp.Or(client.file.Name, client.address()), strings.TrimSpace(warning))
	}
	return client, err
}

// clientIsolation returns the isolation.level in the file of a cluster.
func clientIsolation(c *cli.Context) (txn.Isolation, error) {
	client, err := commandClient(c)
	if err != nil || client == nil {
		return txn.ReadCommitted, err
	}
	committed, err := client.file.ReadsCommitted()
	if !committed {
		return txn.ReadUncommitted, err
	}
	return txn.ReadCommitted, err
}
