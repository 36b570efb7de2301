package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"klogfs/batch"
	"klogfs/internal/remote"
	"klogfs/internal/search"
	"klogfs/internal/search/sources"
	"klogfs/logstore"
)

// catSource is the first argument of cat, when it is open.
type catSource struct {
	search.Source
	close       func() error
	skipCorrupt bool
	// listCommand is a command that lists its topics.
	listCommand string
}

// openCatSource opens some topics of the first argument. It reports what the user should know about it.
func openCatSource(c *cli.Context, topics search.Topics, report func(error)) (*catSource, error) {
	opts, err := readOptions(c)
	if err != nil {
		return nil, err
	}
	limitMemory(opts.DecodeBudget + search.DefaultMemory)
	opts.Log = slog.New(warnings{report: report})
	name := c.Args().First()
	if isCluster(name) {
		store, done, err := openRemote(c, name, remote.Options{Log: slog.New(slog.DiscardHandler), ReadOnly: true, Committed: opts.Isolation == logstore.ReadCommitted})
		if err != nil {
			return nil, err
		}
		return &catSource{sources.NewCluster(store, topics, batch.NewBudget(opts.DecodeBudget)), done, opts.SkipCorrupt, "klogfs topic list " + store.Name()}, nil
	}
	if err := cmp.Or(checkNotAddress(name), refuseFlags(c, "works only with kafka://HOST:PORT", "command-config", "timeout")); err != nil {
		return nil, err
	}
	if isOrWasMount(name) {
		return openMountForCat(c, name, topics, opts)
	}
	return openDirsForCat(splitList(name), topics, opts, "klogfs topic list --log-dirs "+name)
}

func openDirsForCat(dirs []string, topics search.Topics, opts logstore.Options, listCommand string) (*catSource, error) {
	opts.ReadOnly, opts.MustExist, opts.Topics = true, true, topics.Has
	store, err := logstore.Open(dirs, opts)
	if errors.Is(err, logstore.ErrNotLogDir) {
		return nil, fmt.Errorf("%w; the first argument of cat is a log directory, a mount point or kafka://HOST:PORT", err)
	}
	if err != nil {
		return nil, hint(err)
	}
	return &catSource{sources.NewDirs(store), store.Close, opts.SkipCorrupt, listCommand}, nil
}

// openMountForCat opens a mount. It reads only its files, because the user may have no access to what is mounted. The flags of
// the mount are the defaults.
func openMountForCat(c *cli.Context, name string, topics search.Topics, opts logstore.Options) (*catSource, error) {
	point, below, err := mountRoot(name)
	if err != nil {
		return nil, err
	}
	if below != "" {
		return nil, usage("%s is not the root of its mount: try klogfs cat %s TOPIC", name, point)
	}
	var mount struct {
		Isolation, OnCorrupt string
		Cluster              *remote.Status
	}
	if err := readJSON(filepath.Join(point, "status.json"), &mount); err != nil {
		return nil, hintNoMount(name, err)
	}
	if !c.IsSet("on-corrupt") {
		opts.SkipCorrupt = mount.OnCorrupt == "skip"
	}
	if !c.IsSet("isolation") && mount.Isolation == logstore.ReadCommitted.String() {
		opts.Isolation = logstore.ReadCommitted
	}
	listCommand := "ls " + filepath.Join(name, "topics")
	switch {
	case mount.Cluster == nil:
		return openDirsForCat([]string{filepath.Join(point, "raw")}, topics, opts, listCommand)
	case mount.Isolation == "":
		return nil, fmt.Errorf("%s was mounted by an older klogfs: mount it again, or use %s", name, mount.Cluster.Address)
	case mount.Isolation != opts.Isolation.String():
		return nil, fmt.Errorf("%s shows a cluster with --isolation %s: for %s, use %s instead", name, mount.Isolation, opts.Isolation, mount.Cluster.Address)
	}
	if err := c.Set("timeout", fmt.Sprint(mount.Cluster.TimeoutMs, "ms")); err != nil {
		return nil, err
	}
	return &catSource{sources.NewMount(point, topics, batch.NewBudget(opts.DecodeBudget)), func() error { return nil }, opts.SkipCorrupt, listCommand}, nil
}

// explain adds advice to the error for an unknown topic.
func (s *catSource) explain(unknown *search.UnknownTopicError) error {
	if tp, err := logstore.ParseTopicPartition(strings.TrimSuffix(unknown.Name, "/")); err == nil {
		return fmt.Errorf("%w: if you mean a partition, give only its topic, %s; %s shows the topics", unknown, tp.Topic, s.listCommand)
	}
	return fmt.Errorf("%w: %s shows the topics", unknown, s.listCommand)
}

// warnings is a slog.Handler that reports the warnings of a store, such as a partition that it leaves out. Its errors
// reach a search anyway.
type warnings struct {
	report func(error)
	attrs  string
}

// Enabled implements slog.Handler.
func (warnings) Enabled(_ context.Context, level slog.Level) bool { return level == slog.LevelWarn }

// Handle implements slog.Handler.
func (w warnings) Handle(_ context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		w.attrs += " " + a.String()
		return true
	})
	w.report(errors.New(r.Message + w.attrs))
	return nil
}

// WithAttrs implements slog.Handler.
func (w warnings) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		w.attrs += " " + a.String()
	}
	return w
}

// WithGroup implements slog.Handler.
func (w warnings) WithGroup(string) slog.Handler { return w }
