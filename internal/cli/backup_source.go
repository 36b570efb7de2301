package cli

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/backup"
	"klogfs/internal/base/location"
	"klogfs/internal/base/space"
	"klogfs/internal/base/usertext"
	"klogfs/internal/bucket"
	"klogfs/internal/bucket/strict"
	"klogfs/internal/source/open"
)

// isBucketArg reports whether the log directories of a command are a bucket. It refuses the flags that don't fit.
func isBucketArg(c *cli.Context, dirs []string) (bool, error) {
	switch {
	case !slices.ContainsFunc(dirs, location.IsBucket):
		return false, refuseBucketFlags(c)
	case len(dirs) > 1:
		return false, usage("%v", open.ErrJoinedBucket)
	}
	return true, nil
}

// backupSource is the backup that check or restore reads, as the command line names it. The Medium of a bucket is set by open.
type backupSource struct {
	backup.Medium
	dirs []string
	// options is set for a bucket.
	options bucket.Options
}

// newBackupSource parses bucketFlags. cacheBytes is the default of --cache-size.
func newBackupSource(c *cli.Context, dirs []string, cacheBytes int64) (*backupSource, error) {
	dirs = location.Addresses(dirs)
	s := &backupSource{dirs: dirs}
	isBucket, err := isBucketArg(c, dirs)
	if err != nil || !isBucket {
		return s, err
	}
	dir, err := location.Abs(dirs[0])
	if err != nil {
		return nil, err
	}
	s.dirs = []string{dir}
	log := slog.New(slog.NewTextHandler(progressLineOf(c), &slog.HandlerOptions{Level: slog.LevelWarn}))
	if s.options, err = bucketOptions(c, log); err != nil {
		return nil, err
	}
	s.options.CacheAll = true
	s.options.SkipDamage = true
	if !c.IsSet("cache-size") {
		s.options.CacheBytes = cacheBytes
	}
	if c.IsSet("as-of") {
		s.Flags += " --as-of " + s.asOf()
	}
	if c.IsSet("key-file") {
		s.Flags += " --key-file " + usertext.ShellPath(c.String("key-file"))
	}
	return s, nil
}

// asOf returns --as-of in a form that doesn't depend on the clock, with the flag that changes its meaning, or "".
func (s *backupSource) asOf() string {
	if s.options.AsOf.IsZero() {
		return ""
	}
	if s.options.TrustStateTimes {
		return s.options.AsOf.UTC().Format(time.RFC3339Nano) + " --trust-state-times"
	}
	return s.options.AsOf.UTC().Format(time.RFC3339Nano)
}

// open returns a copy whose bucket is open. Each wait for the bucket ends with ctx.
func (s *backupSource) open(ctx context.Context, c *cli.Context) (*backupSource, error) {
	opened := *s
	if !location.IsBucket(s.dirs[0]) {
		return &opened, nil
	}
	state, err := strict.Open(ctx, func(context.Context) (strict.State, error) {
		d, err := bucket.Open(ctx, s.dirs[0], s.options)
		if err != nil {
			return nil, hintKey(c, err)
		}
		return d, nil
	})
	if err != nil {
		return nil, err
	}
	opened.FS = state
	return &opened, nil
}

func (s *backupSource) close() {
	if s.IsBucket() {
		_ = s.Bucket().Close() // it was only read
	}
}

// cacheBytes returns how large the cache of a bucket can get.
func (s *backupSource) cacheBytes() int64 {
	dir, err := filepath.Abs(s.options.CacheDir)
	size, missing := space.Of(dir)
	if errors.Join(err, missing) != nil {
		return 0 // the cache warns of that
	}
	return min(s.options.CacheBytes, size.Free/4)
}

// showBuckets returns an error whose text has the paths in buckets as users write them.
func showBuckets(err error) error {
	if err == nil || location.ShowIn(err.Error()) == err.Error() {
		return err
	}
	return shownError{err}
}

type shownError struct{ cause error }

func (e shownError) Error() string { return location.ShowIn(e.cause.Error()) }

func (e shownError) Unwrap() error { return e.cause }
