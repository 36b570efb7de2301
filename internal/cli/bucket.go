package cli

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/base/usertext"
	"klogfs/internal/bucket"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/s3"
	"klogfs/internal/daemon"
)

// bucketForm is the placeholder for a backup in a bucket.
const bucketForm = "s3://BUCKET/PREFIX"

// keyFileVariable stands for --key-file. It isn't tied to the flag, which other sources refuse.
const keyFileVariable = "KLOGFS_KEY_FILE"

func keyFileFlag() cli.Flag {
	return &cli.StringFlag{Name: "key-file", DefaultText: "$" + keyFileVariable, Usage: "read the bucket's key from `FILE`"}
}

// bucketFlags returns the flags of a command that can read a bucket.
func bucketFlags() []cli.Flag {
	return group("Bucket", keyFileFlag(), &cli.StringFlag{Name: "as-of", Usage: "read the bucket as it was at `TIME`"}, trustFlag())
}

func trustFlag() cli.Flag {
	return boolFlag("trust-state-times", "make --as-of work in a copied bucket")
}

// refuseBucketFlags returns an error if one of bucketFlags is given. It is for other sources.
func refuseBucketFlags(c *cli.Context) error {
	return refuseFlags(c, "works only with "+bucketForm, "key-file", "as-of", "trust-state-times")
}

// refuseBuckets returns an error if a command that needs a directory has got a bucket.
func refuseBuckets(c *cli.Context, names ...string) error {
	for _, name := range names {
		if location.IsBucket(name) {
			return usage("%s can't be used with a bucket, which only klogfs mirror changes: klogfs restore makes a directory of it", c.Command.HelpName)
		}
	}
	return nil
}

func keyFileOf(c *cli.Context) string {
	return cmp.Or(c.String("key-file"), os.Getenv(keyFileVariable))
}

// codecOf returns the codec for --key-file. A writer may give more public keys to encrypt to.
func codecOf(c *cli.Context, recipients []string) (format.Codec, error) {
	path := keyFileOf(c)
	switch {
	case c.IsSet("key-file") && c.String("key-file") == "": // a variable in a script may be unset
		return format.Codec{}, usage("--key-file is empty")
	case path == "" && len(recipients) > 0:
		return format.Codec{}, usage("--recipient needs --key-file, because the mirror must read its own objects")
	}
	return readCodec(path, recipients)
}

// readCodec returns the codec for a key file. Without one, it doesn't encrypt.
func readCodec(path string, recipients []string) (format.Codec, error) {
	switch {
	case path == "":
		return format.Codec{}, nil
	case looksLikeKey(path):
		return format.Codec{}, usage("--key-file and %s take the name of a file, not the key itself", keyFileVariable)
	}
	content, err := usertext.ReadFile(path, usertext.MaxSettings)
	if err != nil {
		return format.Codec{}, fmt.Errorf("read the key file: %w", err)
	}
	codec, err := format.NewCodec(content, recipients)
	if err != nil {
		return codec, fmt.Errorf("key file %s: %w", path, err)
	}
	return codec, nil
}

// looksLikeKey reports whether a text is a secret that messages must not show.
func looksLikeKey(text string) bool {
	return strings.Contains(strings.ToUpper(text), "AGE-SECRET-KEY-")
}

// bucketOptions returns the options for bucketFlags, and for the cache flags of a mount.
func bucketOptions(c *cli.Context, log *slog.Logger) (opts bucket.Options, err error) {
	daemon.CollectEarly() // each reader of a bucket needs these options, and will fill its cache
	opts.Log = log
	opts.Doubts = slog.New(warnings{report: func(err error) { warn(c, "%v", err) }})
	opts.TrustStateTimes = c.Bool("trust-state-times")
	if opts.AsOf, err = parseAsOf(c); err != nil {
		return opts, err
	}
	if opts.CacheBytes, err = cacheSize(c); err != nil {
		return opts, err
	}
	opts.FailFast = c.Command.Name == "serve"
	opts.CacheAll = c.Command.Name == "mount" // it measures a view before a program reads it
	if timeout := c.Duration("timeout"); timeout > 0 {
		opts.Waiter = &s3.Waiter{Timeout: timeout}
	} else if c.IsSet("timeout") {
		return opts, usage("--timeout %v is not above 0", timeout)
	}
	opts.CacheDir = cacheDir(c.String("cache-dir"))
	opts.Codec, err = codecOf(c, nil)
	return opts, err
}

// parseAsOf returns the zero time without --as-of.
func parseAsOf(c *cli.Context) (time.Time, error) {
	if !c.IsSet("as-of") {
		return time.Time{}, nil
	}
	now := time.Now()
	ms, err := parseTimeFlag(c, "as-of", now)
	switch future := timestamp.Future(c.String("as-of"), ms, now); {
	case future == "":
	case ms > now.Add(time.Minute).UnixMilli() && !c.Bool("trust-state-times"): // the newest state is probably not what the user wants
		err = usage("--as-of %s; for the newest state, leave out --as-of", future)
	default:
		warn(c, "--as-of %s", future)
	}
	return time.UnixMilli(ms), err
}

// defaultCacheSize is also the size for commands without --cache-size.
const defaultCacheSize = "1GB"

func cacheSize(c *cli.Context) (int64, error) {
	text := defaultCacheSize
	if c.IsSet("cache-size") {
		text = c.String("cache-size")
	}
	size, err := humanize.ParseBytes(text)
	if err != nil {
		return 0, usage("--cache-size %q is not a size such as 1GB, or 0", text)
	}
	return int64(min(size, math.MaxInt64/2)), nil
}

// openBucket opens a backup with bucketFlags. It is closed at the end of the command, if not before.
func openBucket(c *cli.Context, address string, follow bool, log *slog.Logger) (*bucket.Disk, error) {
	log = cmp.Or(log, slog.New(warnings{report: func(err error) {
		if !progressLineOf(c).isCovered.Load() {
			warn(c, "%v", err)
		}
	}}))
	opts, err := bucketOptions(c, log)
	if err != nil {
		return nil, err
	}
	opts.Follow = follow
	if opts.Waiter != nil {
		opts.Waiter.PerRequest = follow
	}
	opts.SkipDamage = c.String("on-corrupt") == "skip"
	d, err := bucket.Open(c.Context, address, opts)
	return d, hintKey(c, err)
}

// hintKey adds advice to an error about the key of a backup.
func hintKey(c *cli.Context, err error) error {
	given := "--key-file"
	if !c.IsSet("key-file") {
		given = keyFileVariable
	}
	switch {
	case errors.Is(err, format.ErrNoKey):
		return fmt.Errorf("%w: give --key-file FILE, or set %s", err, keyFileVariable)
	case errors.Is(err, format.ErrWrongKey):
		return fmt.Errorf("%w than that in %s: correct %s", err, keyFileOf(c), given)
	case errors.Is(err, format.ErrNotEncrypted):
		return fmt.Errorf("%w: if that is expected, do without %s", err, given)
	}
	return err
}
