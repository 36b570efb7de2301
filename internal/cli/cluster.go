package cli

import (
	"cmp"
	"context"
	"errors"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/fs"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/login"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
)

// isCluster reports whether a word of the command line is meant as the address of a cluster.
func isCluster(word string) bool {
	return strings.HasPrefix(strings.ToLower(strings.TrimSpace(word)), "kafka:/")
}

// brokerAddress matches addresses as Kafka's tools take them.
var brokerAddress = regexp.MustCompile(`^(?:[A-Za-z_]+://)?((?:[\w.-]+|\[[\d:a-fA-F]+\]):\d+(?:,[\w.:/\[\]-]+)*)$`)

// checkNotAddress returns an error if a word looks like the address of a broker, and no such file exists.
func checkNotAddress(word string) error {
	match := brokerAddress.FindStringSubmatch(word)
	if _, err := os.Lstat(strings.Split(word, ",")[0]); match == nil || err == nil || isCluster(word) {
		return nil
	}
	return usage("%s looks like the address of a cluster: write it as %s%s, or as ./%s for a directory", word, cluster.Scheme, match[1], word)
}

func commandConfigFlag() cli.Flag {
	return &cli.StringFlag{Name: "command-config", Usage: "read the settings for TLS, SASL and isolation.level from `FILE`: Kafka's client.properties, or a file of kcat"}
}

// clientFlags returns the flags that say how to talk to a cluster.
func clientFlags() []cli.Flag {
	return []cli.Flag{
		commandConfigFlag(),
		&cli.DurationFlag{Name: "timeout", Value: 30 * time.Second, Usage: "fail if the cluster hasn't completed an operation after `DURATION`"},
	}
}

// sourceFlags returns the flags of a command that works with a store, a mount or a cluster.
func sourceFlags() []cli.Flag {
	server := &cli.StringFlag{Name: "bootstrap-server", Usage: "use the cluster with the brokers `HOST:PORT[,HOST:PORT...]`, like the argument kafka://HOST:PORT"}
	return slices.Concat(storeFlags(), []cli.Flag{server}, clientFlags())
}

// sourceArgument is the ArgsUsage of such a command.
const sourceArgument = "[kafka://HOST:PORT]"

// source is what a command works with. At most one field is set. If none is, it works with --log-dirs.
type source struct{ mount, cluster string }

// parseSource returns the source that the flags of sourceFlags or the argument name.
func parseSource(c *cli.Context) (source, error) {
	if c.NArg() > 1 || c.NArg() == 1 && !isCluster(c.Args().First()) {
		return source{}, cmp.Or(checkNotAddress(c.Args().First()), unexpected(c.Args().Get(c.NArg()-1)))
	}
	given := []string{c.Args().First(), withScheme(c.String("bootstrap-server")), c.String("mount"), strings.Join(splitList(c.String("log-dirs")), ",")}
	switch given = slices.DeleteFunc(given, func(s string) bool { return s == "" }); {
	case len(given) == 0:
		return source{}, usage("give --log-dirs or --mount, or a cluster as kafka://HOST:PORT")
	case len(given) > 1:
		return source{}, usage("give only one of --log-dirs and --mount, or one cluster")
	case isCluster(given[0]):
		return source{cluster: given[0]}, nil
	}
	return source{mount: c.String("mount")}, refuseFlags(c, "works only with kafka://HOST:PORT", "command-config", "timeout")
}

// withScheme returns the value of --bootstrap-server as the address of a cluster, or "" if it is empty.
func withScheme(server string) string {
	if server == "" || isCluster(server) {
		return server
	}
	return cluster.Scheme + server
}

// refuseFlags returns an error if one of some flags is given.
func refuseFlags(c *cli.Context, reason string, names ...string) error {
	for _, name := range names {
		if c.IsSet(name) {
			return usage("--%s %s", name, reason)
		}
	}
	return nil
}

// clientConfig reads the file of --command-config, if there is one. It reads it only once, because it may be a pipe.
func clientConfig(c *cli.Context) (login.Config, error) {
	const key = "command-config"
	config, ok := c.App.Metadata[key].(login.Config)
	if ok || c.String(key) == "" {
		return config, nil
	}
	config, err := login.ReadConfig(c.String(key))
	for warning := range strings.Lines(config.Warnings) {
		warn(c, "%s: %s", c.String(key), strings.TrimSpace(warning))
	}
	if err == nil {
		c.App.Metadata[key] = config
	}
	return config, err
}

// dial connects to a cluster, with the settings of --command-config.
func dial(ctx context.Context, c *cli.Context, address string) (*cluster.Client, error) {
	brokers, err := cluster.ParseAddress(address)
	if err != nil {
		return nil, usage("%v", err)
	}
	config, err := clientConfig(c)
	if err != nil {
		return nil, err
	}
	return cluster.Dial(ctx, brokers, config)
}

// openCluster opens a cluster as a store, with the flags of clientFlags. The caller must call done at the end.
func openCluster(c *cli.Context, address string, opts remote.Options) (_ fs.Store, done func() error, _ error) {
	store, done, err := openRemote(c, address, opts)
	return fs.Cluster(store), done, err
}

// openRemote is like openCluster, but returns the store itself.
func openRemote(c *cli.Context, address string, opts remote.Options) (_ *remote.Store, done func() error, _ error) {
	if opts.Timeout = c.Duration("timeout"); opts.Timeout <= 0 {
		return nil, nil, usage("--timeout %v is not above 0", opts.Timeout)
	}
	ctx, cancel := context.WithTimeout(c.Context, opts.Timeout)
	defer cancel()
	client, err := dial(ctx, c, address)
	if err != nil {
		return nil, nil, err
	}
	store, err := remote.Open(c.Context, client, opts)
	if err != nil {
		client.Close()
		return nil, nil, hint(err)
	}
	return store, func() error {
		defer client.Close()
		return store.Close()
	}, nil
}

// withCluster runs the action of a command with a cluster.
func withCluster(c *cli.Context, address string, action func(fs.Store) error) error {
	replicas := c.Int("replication-factor")
	if c.IsSet("replication-factor") && (replicas < 1 || replicas > math.MaxInt16) {
		return usage("--replication-factor %d is not between 1 and %d", replicas, math.MaxInt16)
	}
	log, err := newLogger(c.App.ErrWriter, "error", "text")
	if err != nil {
		return err
	}
	defer flushLog(log)
	store, done, err := openCluster(c, address, remote.Options{Log: log, Replicas: int16(replicas)})
	if err != nil {
		return err
	}
	return errors.Join(action(store), done())
}

// open runs the action of a command with a cluster, or with the store in --log-dirs.
func (s source) open(c *cli.Context, opts logstore.Options, action func(fs.Store) error) error {
	if s.cluster != "" {
		return withCluster(c, s.cluster, action)
	}
	return openStore(c, opts, func(store *logstore.Store) error { return action(fs.Local(store)) })
}
