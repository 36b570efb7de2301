package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/daemon"
	"klogfs/internal/search"
	"klogfs/internal/search/commit"
	"klogfs/internal/source"
	"klogfs/internal/source/open"
)

func checkCommitFlag(c *cli.Context) error {
	switch {
	case !c.Bool("commit"):
		return nil
	case !c.IsSet("group"):
		return usage("--commit needs --group with the name of a consumer group, which may be new")
	}
	return refuseFlags(c, "can't be combined with --commit, because the group would never get the records that it skips",
		"count", "tail", "latest", "offset", "since", "until")
}

// withCatSource opens the source of cat, calls an action, and closes the source.
func withCatSource(c *cli.Context, from open.Address, opts source.Options, action func(source.Source) error) (err error) {
	var in source.Source
	switch {
	case !c.Bool("commit"):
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
			return usage("--commit locks the store %s, so --follow would get no new records: mount it with klogfs mount, and give the mount point", from)
		}
		return action(in)
	})
}

// catUntilSignal is like cat. With --commit, a signal leaves time for the last commit. That is how a follower ends, so then isEnd is set.
func catUntilSignal(c *cli.Context) (found int64, isEnd bool, _ error) {
	if !c.Bool("commit") {
		found, err := cat(c)
		return found, false, err
	}
	ctx, stop := daemon.UntilSignal(c.Context)
	defer stop()
	c.Context = ctx
	var printed atomic.Int64
	var hasEnded atomic.Bool
	err := timelimit.Abandon(ctx, commit.SignalTime()+time.Second, func() error {
		defer hasEnded.Store(true)
		found, err := cat(c)
		printed.Store(found)
		return err
	})
	switch {
	case !errors.Is(err, context.Canceled) || ctx.Err() == nil:
		return printed.Load(), false, err
	case !hasEnded.Load():
		return 0, false, errors.New("interrupted while the source or the output didn't answer: the next run may repeat the last records")
	case c.Bool("follow"):
		return 0, true, nil
	}
	return 0, false, errors.New("interrupted: run the command again to read the rest")
}

// runCommitting calls a function that searches, and commits what that delivers.
func runCommitting(ctx context.Context, in source.Source, opts search.Options, out *catOutput, run func(context.Context, io.Writer) error) error {
	file, ok := out.stdout.(*os.File)
	if !ok {
		return errors.New("--commit needs a file, a pipe or a terminal as standard output")
	}
	to := commit.Options{
		Groups: in, Group: opts.Group, Out: out, File: file, HasLines: opts.Printer.Template == nil, Follows: opts.Follow, Report: out.report,
	}
	return commit.Run(ctx, to, run)
}
