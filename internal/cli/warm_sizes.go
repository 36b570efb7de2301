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
	"klogfs/internal/source/local"
	"klogfs/logstore"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// warmSizes measures all files of a store, so that their sizes are exact.
func warmSizes(ctx context.Context, c *cli.Context, mount string, dirs []string) error {
	if c.IsSet("rate") || c.IsSet("recent") {
		return usage("--sizes can't be combined with --rate and --recent")
	}
	if mount != "" {
		reason := "can't be combined with --mount: the store uses the flags that it was mounted with"
		if err := refuseFlags(c, reason, append(schemaFlagNames(), "cache-dir", "isolation")...); err != nil {
			return err
		}
		return sizeMounted(ctx, c, mount)
	}
	isolation, err := txn.ParseIsolation(c.String("isolation"))
	if err != nil {
		return usage("--isolation: %v", err)
	}
	cache := c.String("cache-dir")
	if cache == "" && isolation == txn.ReadCommitted {
		return usage("--cache-dir is missing: with --isolation read_committed, klogfs keeps the sizes only there, for a mount with the same flags")
	}
	report := func(err error) { fmt.Fprintf(c.App.ErrWriter, "klogfs: %v\n", err) }
	schemas, err := newRegistry(c, registry.Options{Log: slog.New(warnings{report: report})})
	if err != nil {
		return err
	}
	defer schemas.Close()
	store, err := local.Open(dirs, logstore.Options{MustExist: true, ByHand: true, CacheDir: cache, Isolation: isolation, Schemas: schemas})
	if err != nil {
		return hintUseMount(err)
	}
	schemas.ReadFrom(store)
	if !store.Writable() && cache == "" {
		return errors.Join(usage("--cache-dir is missing: klogfs can't keep the sizes in a directory that it only reads"), store.Close())
	}
	where := "the next mount"
	if cache != "" {
		where = fmt.Sprintf("a mount with --cache-dir %s --isolation %s", usertext.ShellPath(cache), isolation)
	}
	err = measure(ctx, c, store.Sizing, where, func() (int64, error) {
		bytes, err := store.MeasureSizes(ctx)
		return bytes, errors.Join(err, store.SaveSizes())
	})
	return errors.Join(err, store.Close())
}

// sizeMounted lets the process behind a mount measure its files.
func sizeMounted(ctx context.Context, c *cli.Context, point string) error {
	m, err := openMount(c, point)
	if err != nil {
		return err
	}
	progress := func() *partition.Progress {
		st, _ := m.Status() // the command goes on without a bar
		return st.Sizing
	}
	return measure(ctx, c, progress, "the mount", func() (int64, error) { return m.MeasureSizes(ctx) })
}

// measure calls run, shows its progress, and prints the result.
func measure(ctx context.Context, c *cli.Context, progress func() *partition.Progress, where string, run func() (int64, error)) error {
	start := time.Now()
	end := showProgress(ctx, c, "measure", progress)
	bytes, err := run()
	end()
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted: run the command again to measure the rest")
	}
	if err != nil {
		return err
	}
	took := time.Since(start)
	fmt.Fprintf(c.App.ErrWriter, "klogfs: measured %s in %s (%s/s); all files have exact sizes in %s\n",
		humanize.Bytes(uint64(bytes)), took.Round(time.Millisecond), humanize.Bytes(uint64(float64(bytes)/took.Seconds())), where)
	return nil
}

// showProgress shows a progress bar on a terminal, until the caller calls end.
func showProgress(ctx context.Context, c *cli.Context, what string, current func() *partition.Progress) (end func()) {
	progress, done := progressTo(ctx, c.App.ErrWriter, what)
	if progress == nil {
		return done
	}
	ended := make(chan struct{})
	go func() {
		ticker := time.NewTicker(100 * time.Millisecond)
		defer ticker.Stop()
		for {
			select {
			case <-ended:
				return
			case <-ticker.C:
				if p := current(); p != nil {
					progress(p.Bytes, p.Total)
				}
			}
		}
	}()
	return func() {
		close(ended)
		done()
	}
}
