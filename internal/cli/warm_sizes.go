package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/schema/registry"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
	"klogfs/internal/source/open"
	"klogfs/logstore"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// warmSizes measures all files of a store, so that their sizes are exact.
func warmSizes(ctx context.Context, c *cli.Context, from open.Address) error {
	if c.IsSet("rate") || c.IsSet("recent") {
		return usage("--sizes can't be combined with --rate and --recent")
	}
	if err := refuseFlags(c, "can't be combined with --sizes, which measures all records of all topics", "topic", "since"); err != nil {
		return err
	}
	if from.Mount != "" {
		reason := "can't be combined with --mount: the store uses the flags that it was mounted with"
		if err := refuseFlags(c, reason, append(schemaFlagNames(), "cache-dir", "isolation")...); err != nil {
			return err
		}
	}
	isolation, err := txn.ParseIsolation(c.String("isolation"))
	if err != nil {
		return usage("--isolation: %v", err)
	}
	cache := c.String("cache-dir")
	report := func(err error) { fmt.Fprintf(c.App.ErrWriter, "klogfs: %s\n", plainText(err)) }
	schemas, err := newRegistry(c, registry.Options{Log: slog.New(warnings{report: report})})
	if err != nil {
		return err
	}
	defer schemas.Close()
	opts := logstore.Options{MustExist: true, ByHand: true, CacheDir: cache, Isolation: isolation, Schemas: schemas}
	s, err := openSource(c, from, source.Options{Options: opts}, hintUseMount)
	if err != nil {
		return err
	}
	schemas.ReadFrom(source.Schemas(s))
	where, save := "the mount", func() error { return nil }
	if dirs, ok := s.(*local.Store); ok {
		where, save = "the next mount", dirs.SaveSizes
		if cache != "" {
			where = "a mount with --cache-dir " + usertext.ShellPath(cache)
		} else if !dirs.Writable() {
			return errors.Join(usage("--cache-dir is missing: klogfs can't keep the sizes in a directory that it only reads"), s.Close())
		}
		if isolation == txn.ReadUncommitted {
			where += " with --isolation read_uncommitted"
		}
	}
	return errors.Join(measure(ctx, c, s, save, where), s.Close())
}

// measure measures and saves the sizes, shows the progress, and prints the result.
func measure(ctx context.Context, c *cli.Context, s source.Source, save func() error, where string) error {
	k, err := keeperOf(c, s)
	if err != nil {
		return err
	}
	start := time.Now()
	end := progressLineOf(c).pollStep("measure", func() *partition.Progress {
		st, _ := k.Status() // the command goes on without its progress
		return st.Sizing
	})
	bytes, err := k.MeasureSizes(ctx)
	err = errors.Join(err, save())
	end()
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted: run the command again to measure the rest")
	}
	if err != nil || c.Bool("quiet") {
		return err
	}
	took := time.Since(start)
	fmt.Fprintf(c.App.ErrWriter, "klogfs: measured %s in %s (%s/s); all files have exact sizes in %s\n",
		humanize.Bytes(uint64(bytes)), took.Round(time.Millisecond), humanize.Bytes(uint64(float64(bytes)/took.Seconds())), where)
	return nil
}
