package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/mirror"
	"klogfs/internal/base/location"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/s3"
	"klogfs/internal/bucket/spool"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore"
)

// bucketWriterFlags returns the flags of a mirror into a bucket.
func bucketWriterFlags() []cli.Flag {
	return group("Bucket",
		keyFileFlag(),
		&cli.StringSliceFlag{Name: "recipient", Usage: "also encrypt to the public `KEY`; may be repeated"},
		&cli.StringFlag{Name: "spool-dir", DefaultText: "$TMPDIR or /var/tmp", Usage: "queue uploads in `DIR`"},
		&cli.StringFlag{Name: "spool-size", Value: "1GB", Usage: "queue at most `BYTES`"},
		&cli.StringFlag{Name: "sse", Usage: "`KIND`: let the service encrypt, with AES256 or aws:kms, or none"},
		&cli.StringFlag{Name: "sse-kms-key-id", Usage: "let the service encrypt with the KMS key `ID`"},
		&cli.StringFlag{Name: "storage-class", Usage: "store records in the storage class `CLASS`, such as STANDARD_IA"},
		&cli.BoolFlag{Name: "single-writer", Usage: "promise that no other mirror writes here"},
		&cli.BoolFlag{Name: "no-object-lock", Usage: "promise that the bucket has no Object Lock"},
	)
}

func refuseBucketWriterFlags(c *cli.Context) error {
	return refuseFlags(c, "works only with "+bucketForm, "key-file", "recipient", "history", "spool-dir", "spool-size",
		"sse", "sse-kms-key-id", "storage-class", "single-writer", "no-object-lock")
}

// spoolOptions parses bucketWriterFlags and --history. It leaves Store nil.
func spoolOptions(c *cli.Context, log *slog.Logger) (opts spool.Options, err error) {
	const leastSpool, leastHistory = 1e6, time.Second
	opts = spool.Options{Dir: cmp.Or(c.String("spool-dir"), defaultSpoolDir()), Log: log}
	size, err := humanize.ParseBytes(c.String("spool-size"))
	if err != nil || size < leastSpool {
		return opts, usage("--spool-size %q is not a size of at least 1MB", c.String("spool-size"))
	}
	opts.Limit = int64(min(size, math.MaxInt64/2))
	if c.IsSet("history") {
		const longest = 3660 * 24 * time.Hour
		history, err := timestamp.ParseDuration(c.String("history"))
		if err != nil || history < leastHistory || history > longest {
			return opts, usage("--history %q is not a duration such as 7d, from a second to 10 years", c.String("history"))
		}
		opts.History = &history
	}
	if name, isSet := os.LookupEnv(keyFileVariable); isSet && name == "" && !c.IsSet("key-file") { // a backup can't be encrypted later
		return opts, usage("%s is empty: name a key file, or unset it for a backup without encryption", keyFileVariable)
	}
	opts.Service.SingleWriter = c.Bool("single-writer")
	opts.Service.NoObjectLock = c.Bool("no-object-lock")
	opts.Service.Storage, err = chosenStorage(c)
	if err != nil {
		return opts, err
	}
	opts.Codec, err = codecOf(c, trimmedValues(c, "recipient"))
	return opts, err
}

// chosenStorage leaves the names of keys and classes to the service.
func chosenStorage(c *cli.Context) (format.Storage, error) {
	s := format.Storage{SSE: c.String("sse"), KMSKey: c.String("sse-kms-key-id"), Class: strings.ToUpper(c.String("storage-class"))}
	isOdd := func(r rune) bool { return r <= ' ' || r > '~' }
	for _, name := range []string{"sse", "sse-kms-key-id", "storage-class"} {
		if value := c.String(name); c.IsSet(name) && value == "" || strings.ContainsFunc(value, isOdd) {
			return s, usage("--%s %q must be one word", name, value)
		}
	}
	switch {
	case s.Class == "GLACIER", s.Class == "DEEP_ARCHIVE":
		return s, usage("--storage-class %s would make the backup unreadable: choose a class such as STANDARD_IA or GLACIER_IR", s.Class)
	case s.SSE == "", s.UsesKMS():
	case s.SSE != format.SSES3 && s.SSE != format.NoSSE:
		return s, usage("--sse %q is not AES256, aws:kms, aws:kms:dsse or none", s.SSE)
	case s.KMSKey != "":
		return s, usage("--sse-kms-key-id needs --sse aws:kms, not %s", s.SSE)
	}
	return s, nil
}

// defaultSpoolDir avoids /tmp, which is often in memory.
func defaultSpoolDir() string {
	const onDisk = "/var/tmp"
	if info, err := os.Stat(onDisk); os.Getenv("TMPDIR") == "" && err == nil && info.IsDir() {
		return onDisk
	}
	return os.TempDir()
}

// openBucketWriter opens the target of the command.
func openBucketWriter(ctx context.Context, c *cli.Context, opts spool.Options) (*mirror.Bucket, error) {
	client, err := s3.Open(ctx, c.Args().Get(1), opts.Log)
	if err != nil {
		return nil, err
	}
	opts.Store = client
	opts.Service.SetWriting = client.SetWriting
	awaitWarnings := client.WatchLifecycle(c.Context)
	defer awaitWarnings()
	if os.Getenv("GOMEMLIMIT") == "" {
		go limitMemory(c.Context)
	}
	return mirror.OpenBucket(ctx, opts)
}

// limitMemory keeps the garbage collector's memory limit low, until the context ends. With a fixed limit, a mirror of very many
// partitions would spend half of its time collecting.
func limitMemory(ctx context.Context) {
	const least = 192 << 20
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for {
		metrics.Read(live)
		debug.SetMemoryLimit(max(least, int64(live[0].Value.Uint64())*3/2))
		if timelimit.Sleep(ctx, time.Second) != nil {
			return
		}
	}
}

// connectMirror connects to the cluster. If the target is a bucket, it opens that meanwhile.
func connectMirror(ctx context.Context, c *cli.Context, log *slog.Logger) (*cluster.Client, *mirror.Bucket, error) {
	if !location.IsBucket(c.Args().Get(1)) {
		from, err := clusterToDial(c, log)
		if err != nil {
			return nil, nil, err
		}
		client, err := cluster.DialAndList(ctx, from.brokers, from.login)
		return client, nil, err
	}
	opts, err := spoolOptions(c, log)
	if err != nil {
		return nil, nil, err
	}
	from, err := clusterToDial(c, log)
	if err != nil {
		return nil, nil, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	dialed := make(chan *cluster.Client)
	go func() {
		client, err := cluster.Dial(ctx, from.brokers, from.login)
		if err != nil {
			fail(err)
		}
		dialed <- client
	}()
	bucket, err := openBucketWriter(ctx, c, opts)
	if err == nil {
		err = bucket.CheckFinished()
	}
	if err != nil {
		fail(err)
	}
	client := <-dialed
	if ctx.Err() == nil {
		return client, bucket, nil
	}
	if client != nil {
		client.Close()
	}
	if bucket != nil {
		_ = bucket.Close() // nothing was written
	}
	return nil, nil, context.Cause(ctx)
}

// withBucketStore opens the store in a bucket, calls follow, and closes both.
func withBucketStore(ctx context.Context, bucket *mirror.Bucket, opts logstore.MirrorOptions, follow func(*logstore.Mirror, func() error) error) error {
	defer bucket.Close() //nolint:errcheck // it has only temporary files
	opts.Disk = bucket.Disk()
	detach := bucket.AbortWith(ctx)
	store, err := logstore.OpenMirror(bucket.Dir(), opts)
	detach()
	if err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return follow(store, func() error {
		_ = store.Close() // only a commit counts, and the last one is done
		return nil
	})
}

// bucketWriterError adds advice to an error about the bucket.
func bucketWriterError(c *cli.Context, err error) error {
	switch {
	case errors.Is(err, spool.ErrOtherWriter) && c.Bool("single-writer"):
		return fmt.Errorf("%w, despite --single-writer: this one has stopped; a state may have been replaced, so check the backup", err)
	case errors.Is(err, spool.ErrOtherWriter):
		return fmt.Errorf("%w: this one has stopped, and the backup is intact; only one mirror can write to a prefix", err)
	case errors.Is(err, mirror.ErrUnfinishedUpload):
		return fmt.Errorf("%w: finish it with klogfs mirror DIR %s, or give a new prefix", err, c.Args().Get(1))
	}
	return hintKey(c, err)
}
