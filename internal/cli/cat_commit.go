package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/system"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/daemon"
	"klogfs/internal/search"
	"klogfs/internal/search/commit"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
)

// commits reports whether a search commits for its group.
func commits(c *cli.Context) bool {
	return c.Bool("commit") || c.Bool("commit-on-read") || isConsume(c)
}

func checkCommitFlag(c *cli.Context) error {
	switch {
	case !commits(c):
		return refuseFlags(c, "needs --commit", "force")
	case !c.IsSet("group"):
		return usage("committing needs --group with the name of a consumer group, which may be new")
	}
	return refuseFlags(c, "can't be combined with commits, because the group would never get the records that it skips",
		"count", "tail", "latest", "offset", "since", "until")
}

// checkCommitOutput refuses an output in which committed records could get lost.
func checkCommitOutput(c *cli.Context) error {
	if !commits(c) {
		return nil
	}
	out := newCatOutput(c)
	file, isFile := out.stdout.(*os.File)
	switch {
	case !isFile || system.WasClosed(file):
		return errors.New("standard output is closed, so the committed records would be lost: redirect it to a file, " +
			"or with > /dev/null to drop them")
	case out.piped && !c.Bool("commit-on-read"):
		return usage("--commit can't tell whether the reader of a pipe or a socket succeeds: use klogfs consume -- COMMAND, " +
			"which commits when the command has succeeded; for a log shipper that starts klogfs itself, give --commit-on-read, " +
			"which loses what the reader takes and then drops")
	}
	return nil
}

// claimGroup keeps a run from overlapping with the one that cron has started before. Both would get the same records, and overwrite
// each other's files.
func claimGroup(c *cli.Context, o openSearch, opts search.Options) (release func(), err error) {
	if !commits(c) {
		return func() {}, nil
	}
	info := o.in.Info()
	where := cmp.Or(info.ClusterID, info.Name)
	switch {
	case len(info.LogDirs) > 0:
		where = info.LogDirs[0]
	case o.from.Mount != "":
		where, err = filepath.Abs(o.from.Mount)
	}
	if err != nil {
		return nil, err
	}
	topics := slices.Sorted(slices.Values(opts.Topics))
	release, err = system.Claim(fmt.Sprintf("%q %q %q %v", where, c.String("group"), topics, opts.Partitions))
	if errors.Is(err, system.ErrClaimed) {
		return nil, fmt.Errorf("the same command is still running for group %q: wait for it to end", c.String("group"))
	}
	return release, err
}

// withCatSource opens the source of cat, calls an action, and closes the source.
func withCatSource(c *cli.Context, from open.Address, opts source.Options, action func(source.Source) error) (err error) {
	var in source.Source
	switch {
	case !commits(c):
		in, err = openToRead(c, from, opts)
	case from.Mount != "" || from.Cluster != "":
		in, err = openSource(c, from, opts, hint)
	default:
		return withLockedStore(c, from, opts, action)
	}
	if err != nil {
		return err
	}
	defer closeSoon(in)
	return action(in)
}

// withLockedStore is like withCatSource, for log directories that take commits.
func withLockedStore(c *cli.Context, from open.Address, opts source.Options, action func(source.Source) error) error {
	opts.MustExist = true
	opts.MustBeWhole = true
	opts.Topics = nil // a store that is written must know all its topics
	return withSource(c, from, opts, func(in source.Source) error {
		if opts.Follow {
			return usage("committing locks the store %s, so --follow would get no new records: mount it with klogfs mount, and give the mount point", from)
		}
		return action(in)
	})
}

// catUntilSignal is like cat. If it commits, a signal leaves time for the last commit.
func catUntilSignal(c *cli.Context) (found int64, isEnd bool, _ error) {
	if !commits(c) {
		found, err := cat(c)
		return found, false, err
	}
	ctx, stop := daemon.UntilSignal(c.Context)
	defer stop()
	c.Context = ctx
	return commitUntilSignal(c, cat)
}

// commitUntilSignal runs a search that commits, and explains its end after a signal. That is how a follower ends, so then isEnd is set.
func commitUntilSignal(c *cli.Context, run func(*cli.Context) (int64, error)) (found int64, isEnd bool, _ error) {
	var printed atomic.Int64
	var hasEnded atomic.Bool
	err := timelimit.Abandon(c.Context, commit.SignalTime()+time.Second, func() error {
		defer hasEnded.Store(true)
		found, err := run(c)
		printed.Store(found)
		return err
	})
	switch {
	case !errors.Is(err, context.Canceled) || c.Err() == nil:
		return printed.Load(), false, err
	case !hasEnded.Load():
		return 0, false, errors.New("interrupted while the source or the output didn't answer: the next run may repeat the last records")
	case c.Bool("follow"):
		return 0, true, nil
	}
	return 0, false, errors.New("interrupted: run the command again to read the rest")
}

// runCommitting calls a function that searches, and commits what that delivers.
func runCommitting(ctx context.Context, c *cli.Context, o openSearch, opts search.Options, out *catOutput, run commit.SearchFunc) error {
	if err := checkExpiry(c, o, opts.Group); err != nil {
		return err
	}
	group := commit.Options{Groups: o.in, Group: opts.Group, Follows: opts.Follow, Report: out.report}
	if out.worker != nil {
		return commit.Consume(ctx, group, newWork(c, o, out), run)
	}
	to := commit.Output{Writer: out, File: out.stdout.(*os.File), HasLines: opts.Printer.Template == nil}
	return commit.Print(ctx, group, to, run)
}
