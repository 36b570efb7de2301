package cli

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/urfave/cli/v2"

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
	opts.Topics = nil // a store that is written must know all its topics
	return withSource(c, from, opts, func(in source.Source) error {
		if opts.Follow {
			return usage("--commit locks the store %s, so --follow would get no new records: mount it with klogfs mount, and give the mount point", from)
		}
		return action(in)
	})
}

// untilSignal makes a signal end the context of a cat that commits, which then has work left.
func untilSignal(c *cli.Context) (stop func()) {
	if !c.Bool("commit") {
		return func() {}
	}
	c.Context, stop = daemon.UntilSignal(c.Context)
	return stop
}

// explainSignal returns the result of a cat that a signal may have ended. That is how a follower ends.
func explainSignal(c *cli.Context, err error) (isEnd bool, _ error) {
	switch {
	case !errors.Is(err, context.Canceled) || c.Context.Err() == nil:
		return false, err
	case c.Bool("follow"):
		return true, nil
	}
	return false, errors.New("interrupted: run the command again to read the rest")
}

// runCommitting calls a function that searches, and commits what that delivers.
func runCommitting(ctx context.Context, in source.Source, opts search.Options, out *catOutput, run func(context.Context, io.Writer) error) error {
	file, ok := out.stdout.(*os.File)
	if !ok {
		return errors.New("--commit needs a file, a pipe or a terminal as standard output")
	}
	return commit.Run(ctx, commit.Options{Groups: in, Group: opts.Group, Out: out, File: file, Follows: opts.Follow, Report: out.report}, run)
}
