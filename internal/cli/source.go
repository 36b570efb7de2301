package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/mounted"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/disk"
	"klogfs/logstore/logdir"
)

const sourceGroup = "In place of SOURCE"

func storeFlags() []cli.Flag {
	return group(sourceGroup,
		&cli.StringFlag{Name: "log-dirs", Usage: "`DIRS`: log directories, separated by commas"},
		&cli.StringFlag{Name: "mount", Usage: "`MOUNTPOINT`: use this mount"},
	)
}

// sourceFlags returns the flags of a command that works with any source.
func sourceFlags() []cli.Flag {
	server := &cli.StringFlag{Name: "bootstrap-server", Usage: "`HOST:PORT`: use this cluster"}
	return slices.Concat(storeFlags(), group(sourceGroup, server), clientFlags())
}

// flaggedSources returns the sources that these flags name.
func flaggedSources(value func(flag string) string) (all []open.Address) {
	server := value("bootstrap-server")
	if server != "" && !open.IsCluster(server) {
		server = cluster.Scheme + server
	}
	for _, from := range []open.Address{{Cluster: server}, {Mount: value("mount")}, open.OfDirs(open.SplitDirs(value("log-dirs")))} {
		if name := from.String(); open.IsCluster(name) {
			all = append(all, open.Address{Cluster: name})
		} else if location.IsBucket(name) {
			all = append(all, open.Address{Bucket: location.Address(name)})
		} else if name != "" {
			all = append(all, from)
		}
	}
	return all
}

// parseSource returns the source that a flag names, or else the first argument, and the other arguments.
func parseSource(c *cli.Context) (from open.Address, rest []string, err error) {
	switch flagged, rest := flaggedSources(c.String), c.Args().Slice(); {
	case len(flagged) > 1, len(flagged) == 1 && slices.ContainsFunc(rest, open.IsCluster):
		return from, nil, usage("give only one of --log-dirs and --mount, or one cluster")
	case len(flagged) == 1:
		from = flagged[0]
		if i := slices.IndexFunc(from.LogDirs, mounted.IsMount); i >= 0 {
			return from, nil, usage("%s is a klogfs mount: use --mount %s", from.LogDirs[i], usertext.ShellPath(from.LogDirs[i]))
		}
		return from, rest, cmp.Or(checkNotMounts(from.LogDirs), checkBucket(c, from), checkClientFlags(c, from))
	case len(usertext.SplitList(c.Args().First())) == 0:
		return from, nil, usage("give %s", formsOf(c))
	}
	if from, err = open.Parse(c.Args().First()); err != nil {
		return from, nil, fmt.Errorf("%w: %w", errUsage, err)
	}
	return from, c.Args().Tail(), cmp.Or(checkBucket(c, from), checkClientFlags(c, from))
}

func formsOf(c *cli.Context) string {
	if findFlag(c.Command.Flags, "log-dirs") != nil && findFlag(c.Command.Flags, "bootstrap-server") == nil {
		return "a log directory or a mount point"
	}
	return "a log directory, a mount point or kafka://HOST:PORT"
}

// checkBucket returns an error if a command can't read a bucket but has got one, or has the flags for one without it.
func checkBucket(c *cli.Context, from open.Address) error {
	switch {
	case slices.ContainsFunc(from.LogDirs, location.IsBucket):
		return usage("%v", open.ErrJoinedBucket)
	case from.Bucket == "":
		return refuseBucketFlags(c)
	case findFlag(c.Command.Flags, "as-of") == nil:
		return refuseBuckets(c, from.Bucket)
	}
	return nil
}

func checkClientFlags(c *cli.Context, from open.Address) error {
	if from.Cluster != "" {
		return nil
	}
	if from.Bucket == "" && c.IsSet("timeout") {
		return usage("--timeout works only with kafka://HOST:PORT or %s", bucketForm)
	}
	return refuseFlags(c, "works only with kafka://HOST:PORT", loginFlagNames()...)
}

// parseOnlySource is like parseSource, for a command whose only argument is optional. A word that names nothing is
// probably a value without its flag.
func parseOnlySource(c *cli.Context) (open.Address, error) {
	from, rest, err := parseSource(c)
	if inside, ok := errors.AsType[*open.NotRootError](err); ok {
		return from, fmt.Errorf("%w: give %s", err, usertext.ShellPath(inside.Point))
	}
	switch {
	case err != nil:
		return from, err
	case len(rest) > 0:
		return from, unexpected(rest[len(rest)-1])
	case c.NArg() == 1 && from.LogDirs != nil:
		if _, err := os.Stat(from.LogDirs[0]); errors.Is(err, os.ErrNotExist) {
			return from, fmt.Errorf("%w: it is not %s", unexpected(c.Args().First()), formsOf(c))
		}
	}
	return from, nil
}

// parseStore is like parseOnlySource, but refuses a cluster.
func parseStore(c *cli.Context) (open.Address, error) {
	from, err := parseOnlySource(c)
	if from.Cluster != "" {
		err = errCluster
	}
	return from, err
}

// keeperOf returns an error for the mount of a cluster.
func keeperOf(c *cli.Context, s source.Source) (source.Keeper, error) {
	if len(s.Info().LogDirs) > 0 {
		return s.(source.Keeper), nil
	}
	advice := "the brokers manage their logs"
	if c.Bool("sizes") {
		advice = "programs get sizes when they need them; mount with --exact-sizes to lift the limits for that"
	}
	return nil, fmt.Errorf("%s is the mount of a cluster, but %s needs log directories: %s", s.Info().Name, c.Command.Name, advice)
}

// openSource opens a source, with the flags of clientFlags. advise adds advice to an error.
func openSource(c *cli.Context, from open.Address, opts source.Options, advise func(error) error) (source.Source, error) {
	setLossOptions(c, &opts.Options)
	if from.Cluster != "" {
		if opts.Timeout = c.Duration("timeout"); opts.Timeout <= 0 {
			return nil, usage("--timeout %v is not above 0", opts.Timeout)
		}
		client, err := loggedInClient(c, opts.Log)
		if err != nil {
			return nil, err
		}
		from.Cluster, opts.Login = client.address(), client.login
	}
	if from.Bucket != "" {
		d, err := openBucket(c, from.Bucket, opts.Follow, opts.Log)
		if err != nil {
			return nil, err
		}
		opts.Disk = d
	}
	s, err := open.Source(c.Context, from, opts)
	if err != nil && from.Mount == "" { // a mount has its own
		err = advise(err)
	}
	return s, err
}

// openToRead opens a source for a command that changes nothing.
func openToRead(c *cli.Context, from open.Address, opts source.Options) (source.Source, error) {
	opts.ReadOnly, opts.MustExist = true, true
	s, err := openSource(c, from, opts, hint)
	if from.LogDirs != nil && (errors.Is(err, logdir.ErrNotLogDir) || errors.Is(err, os.ErrNotExist)) {
		return nil, fmt.Errorf("%w; %s needs %s", err, c.Command.Name, formsOf(c))
	}
	if dirs, ok := s.(*local.Store); ok && err == nil && opts.Log == nil { // otherwise the log has shown them
		for _, warning := range dirs.AdoptionWarnings() {
			warn(c, "%s", warning)
		}
	}
	return s, err
}

// closeSoon closes a source that was only read, so an error loses nothing. It doesn't wait for one that hangs.
func closeSoon(s source.Source) { disk.WaitAtMost(200*time.Millisecond, func() { _ = s.Close() }) }

// withSource opens a source, runs the action of a command, and closes the source.
func withSource(c *cli.Context, from open.Address, opts source.Options, action func(source.Source) error) (err error) {
	if from.Bucket != "" && !opts.ReadOnly {
		return usage("only klogfs mirror changes a bucket: klogfs restore makes a directory of it")
	}
	level := "warn"
	if from.Cluster != "" {
		level = "error" // its warnings are about what the command returns anyway
	}
	if opts.Log, err = newLogger(c.App.ErrWriter, level, "text"); err != nil {
		return err
	}
	defer daemon.FlushLog(opts.Log)
	for _, dir := range from.LogDirs {
		_, err := os.Stat(dir)
		if errors.Is(err, os.ErrNotExist) && !opts.MustExist && !opts.ReadOnly { // a mistyped name must not become a store
			return fmt.Errorf("open log directory: %w; for a new store, first run mkdir %s", err, usertext.ShellPath(dir))
		}
		if err != nil {
			return fmt.Errorf("open log directory: %w", err)
		}
	}
	opts.ByHand = true
	opts.OnQuota = progressLineOf(c).warnOfQuota
	s, err := openSource(c, from, opts, hintUseMount)
	if err != nil {
		return err
	}
	if dirs, ok := s.(*local.Store); ok {
		if !opts.ReadOnly && !dirs.Writable() {
			return errors.Join(fmt.Errorf("%s belongs to %s: klogfs can only read it", from, ownerName(dirs.Store)), s.Close())
		}
		announceNew(c.App.ErrWriter, dirs.Store)
	}
	return errors.Join(action(s), closeSource(s, opts.Log))
}

// closeSource closes the source of a command.
func closeSource(s source.Source, log *slog.Logger) error {
	err := s.Close()
	if store, ok := s.(*local.Store); ok {
		return daemon.IgnoreFullDisk(store.Store, err, log)
	}
	return err
}

// ownerName names the writer of a read-only store, for error messages.
func ownerName(store *logstore.Store) string {
	if store.IsMirror() {
		return "the mirror of a cluster"
	}
	return "a Kafka broker"
}

// announceNew prints which log directories were created, so that users notice a wrong
// path.
func announceNew(stderr io.Writer, store *logstore.Store) {
	created := strings.Join(store.Created(), ", ")
	switch {
	case created == "":
	case len(store.Created()) == len(store.LogDirs()):
		fmt.Fprintf(stderr, "klogfs: created a new store in %s\n", created)
	default:
		fmt.Fprintf(stderr, "klogfs: added the new log directory %s to the store\n", created)
	}
}
