package cli

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
	"klogfs/internal/schema/registry"
	"klogfs/internal/search"
	"klogfs/internal/search/sources"
	"klogfs/internal/source/remote"
	"klogfs/logstore"
)

// catSource is the opened first argument of cat.
type catSource struct {
	search.Source
	close   func() error
	schemas *registry.Registry
	// schemaLogs reads the topic with the schemas. It is nil for a mount, which finds them itself.
	schemaLogs  registry.Logs
	skipCorrupt bool
	// timeout is how long to wait for the partitions of a cluster.
	timeout time.Duration
	// listCommand is a command that lists its topics.
	listCommand string
}

// openCatSource opens some topics of the first argument. It calls report with the warnings of a store.
func openCatSource(c *cli.Context, topics search.Topics, buffer int64, report func(error)) (*catSource, error) {
	opts, err := readOptions(c)
	if err != nil {
		return nil, err
	}
	limitMemory(opts.DecodeBudget + buffer)
	opts.Log = slog.New(warnings{report: report})
	name, from := c.Args().First(), registry.Options{Log: opts.Log}
	inMount := !isCluster(name) && (isOrWasMount(name) || isForbiddenMount(name))
	if inMount {
		if err := refuseFlags(c, "is that of the mount: give it to klogfs mount", "schemas-topic"); err != nil {
			return nil, err
		}
		from.Finders = []registry.Finder{registry.InMount(name)}
	}
	schemas, err := newRegistry(c, from)
	if err != nil {
		return nil, err
	}
	source, err := openCatLogs(c, topics, opts, inMount)
	if err != nil {
		return nil, err
	}
	schemas.ReadFrom(source.schemaLogs)
	source.schemas = schemas
	return source, nil
}

func openCatLogs(c *cli.Context, topics search.Topics, opts logstore.Options, inMount bool) (*catSource, error) {
	name := c.Args().First()
	if isCluster(name) {
		store, done, err := openRemote(c, name, remote.Options{Log: slog.New(slog.DiscardHandler), ReadOnly: true, Committed: opts.Isolation == logstore.ReadCommitted})
		if err != nil {
			return nil, err
		}
		return &catSource{
			Source: sources.NewCluster(store, topics, batch.NewBudget(opts.DecodeBudget)), close: done, schemaLogs: registry.InCluster(store),
			skipCorrupt: opts.SkipCorrupt, timeout: c.Duration("timeout"), listCommand: "klogfs topic list " + usertext.ShellWord(store.Name()),
		}, nil
	}
	if err := cmp.Or(checkNotAddress(name), refuseFlags(c, "works only with kafka://HOST:PORT", "command-config", "timeout")); err != nil {
		return nil, err
	}
	dirs := splitList(name)
	switch {
	case inMount:
		return openMountForCat(c, name, topics, opts)
	case slices.ContainsFunc(dirs, isCluster) || slices.ContainsFunc(dirs, isOrWasMount):
		return nil, usage("only log directories can be joined with commas, not mounts or clusters")
	}
	return openDirsForCat(dirs, topics, c.String("schemas-topic"), opts, "klogfs topic list --log-dirs "+usertext.ShellPath(name))
}

// isForbiddenMount reports whether dir is in a FUSE mount that this user can't access.
func isForbiddenMount(dir string) bool {
	_, err := os.Stat(dir)
	return errors.Is(err, os.ErrPermission) && isFUSE(dir)
}

// openDirsForCat opens some topics, and also schemasTopic unless it is "".
func openDirsForCat(dirs []string, topics search.Topics, schemasTopic string, opts logstore.Options, listCommand string) (*catSource, error) {
	opts.ReadOnly, opts.MustExist = true, true
	opts.Topics = func(name string) bool { return name == schemasTopic || topics.Has(name) }
	if slices.ContainsFunc(dirs, isFUSE) {
		opts.Disk = rawDisk{}
	}
	store, err := logstore.Open(dirs, opts)
	if errors.Is(err, logstore.ErrNotLogDir) || errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%w; the first argument of cat is a log directory, a mount point or kafka://HOST:PORT", err)
	}
	if err != nil {
		return nil, hint(err)
	}
	source := &catSource{Source: sources.NewDirs(store, topics), close: store.Close, skipCorrupt: opts.SkipCorrupt, listCommand: listCommand}
	if schemasTopic != "" {
		source.schemaLogs = registry.InStore(store)
	}
	return source, nil
}

// checkMountRoot returns an error if name is the directory of a partition or a topic in a mount.
func checkMountRoot(name string) error {
	if isCluster(name) || !isMount(name) {
		return nil
	}
	point, topic, err := mountRoot(name)
	if err != nil || topic == "" {
		return err
	}
	if _, err := os.Stat(filepath.Join(point, "topics", topic)); err != nil { // it is a partition
		topic = topic[:max(strings.LastIndex(topic, "-"), 0)]
	}
	return usage("%s is not the root of its mount: try klogfs cat %s %s", name, usertext.ShellPath(point), usertext.ShellWord(topic))
}

// openMountForCat opens a mount. The user needs no access to its log directories or its cluster.
// The flags of the mount are the defaults.
func openMountForCat(c *cli.Context, name string, topics search.Topics, opts logstore.Options) (*catSource, error) {
	point, err := filepath.Abs(name)
	if err = cmp.Or(err, checkMountRoot(name)); err != nil {
		return nil, err
	}
	var mount struct {
		LogDirs              []string
		Isolation, OnCorrupt string
		Cluster              *remote.Status
	}
	if err := readJSON(filepath.Join(point, "status.json"), &mount); errors.Is(err, syscall.ENOTCONN) {
		return nil, fmt.Errorf("the process of the mount %s has ended: mount it again, or give its log directory", name)
	} else if err != nil {
		return nil, hintNoMount(name, err)
	}
	if !c.IsSet("on-corrupt") {
		opts.SkipCorrupt = mount.OnCorrupt == "skip"
	}
	if !c.IsSet("isolation") && mount.Isolation == logstore.ReadCommitted.String() {
		opts.Isolation = logstore.ReadCommitted
	}
	listCommand := "ls " + usertext.ShellPath(filepath.Join(name, "topics"))
	switch {
	case mount.Cluster == nil:
		dirs := []string{filepath.Join(point, "raw")}
		if !c.Bool("follow") && canBypass(dirs[0], mount.LogDirs) { // a follower ends with the mount
			dirs = mount.LogDirs
		}
		return openDirsForCat(dirs, topics, "", opts, listCommand)
	case mount.Isolation != opts.Isolation.String():
		return nil, fmt.Errorf("%s shows a cluster with --isolation %s: for %s, use %s instead", name, mount.Isolation, opts.Isolation, mount.Cluster.Address)
	}
	return &catSource{
		Source: sources.NewMount(point, topics, batch.NewBudget(opts.DecodeBudget)), close: func() error { return nil },
		skipCorrupt: opts.SkipCorrupt, timeout: time.Duration(mount.Cluster.TimeoutMs) * time.Millisecond, listCommand: listCommand,
	}, nil
}

// explain adds advice to the error for an unknown topic.
func (s *catSource) explain(err error) error {
	var unknown *search.UnknownTopicError
	if !errors.As(err, &unknown) {
		return err
	}
	tp, notPartition := logstore.ParseTopicPartition(strings.TrimSuffix(unknown.Name, "/"))
	switch {
	case strings.Contains(unknown.Name, ","):
		return fmt.Errorf("%w: separate topics with spaces, not commas", err)
	case strings.Contains(unknown.Name, "%"): // as with kcat -f
		return fmt.Errorf("%w: -f is short for --follow; for other fields than the value, use --format", err)
	case wholeNumber.MatchString(unknown.Name): // as with kcat -c
		return fmt.Errorf("%w: to limit the number of records, use -n %s", err, unknown.Name)
	case notPartition == nil:
		return fmt.Errorf("%w: if you mean a partition, give only its topic, %s; %s shows the topics", err, tp.Topic, s.listCommand)
	}
	return fmt.Errorf("%w: %s shows the topics; to search for a text, use --grep", err, s.listCommand)
}
