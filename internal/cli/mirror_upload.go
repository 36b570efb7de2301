package cli

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/backup/mirror"
	"klogfs/internal/base/location"
	"klogfs/internal/daemon"
)

// uploadAction is klogfs mirror DIR s3://BUCKET/PREFIX.
func uploadAction(c *cli.Context) error {
	dir := c.Args().First()
	if dir == "" || location.IsBucket(dir) || strings.Contains(dir, "://") {
		return usage("mirror needs kafka://HOST:PORT or a DIR before %s", bucketForm)
	}
	if location.IsCopy(dir) {
		return usage("%s is a copy of a bucket's objects: upload it with a tool such as rclone or aws s3 sync", dir)
	}
	opts, _, err := mirrorOptions(c)
	if err := cmp.Or(refuseClusterFlags(c), err, checkNotMounts([]string{dir})); err != nil {
		return err
	}
	out := progressLineOf(c)
	if opts.Log, err = newLogger(out, mirrorLogLevel(c), c.String("log-format")); err != nil {
		return err
	}
	defer daemon.FlushLog(opts.Log)
	spoolOpts, err := spoolOptions(c, opts.Log)
	if err != nil {
		return err
	}
	upload, err := mirror.NewUpload(dir, mirror.UploadOptions{Timeout: opts.Timeout, Rate: opts.Rate, Log: opts.Log})
	if err != nil {
		return err
	}
	defer upload.Close()
	ctx, stop := daemon.UntilSignal(c.Context)
	defer stop()
	bucket, err := openBucketWriter(ctx, c, spoolOpts)
	if err != nil {
		return uploadError(c, err)
	}
	defer bucket.Close() //nolint:errcheck // it has only temporary files
	if opts.Quiet {
		_, err = upload.Run(ctx, bucket)
	} else {
		err = showUpload(ctx, out, upload, bucket)
	}
	if err != nil || !c.Bool("json") {
		return uploadError(c, err)
	}
	return printJSON(c, uploadResult{CopiedBytes: upload.Progress().Sent})
}

// uploadResult is the line of mirror --json for an upload.
type uploadResult struct {
	CopiedBytes int64 `json:"copiedBytes"`
}

// refuseClusterFlags returns an error if a flag is given that an upload would ignore.
func refuseClusterFlags(c *cli.Context) error {
	names := []string{
		"topic", "exclude", "keep", "keep-now", "compact-now", "set-aside", "allow-missing-settings", "metrics-listen", "command-config", "connect-to",
	}
	return refuseFlags(c, "works only with a cluster: an upload copies DIR as it is", names...)
}

func showUpload(ctx context.Context, out *progressLine, upload *mirror.Upload, bucket *mirror.Bucket) error {
	started := time.Now()
	var speed speedometer
	stop := out.redraw(func() {
		p := upload.Progress()
		out.show(transferText(p.Kept+p.Sent, p.Total, speed.rate(time.Now(), p.Sent)))
	})
	wasDone, err := upload.Run(ctx, bucket)
	stop()
	p := upload.Progress()
	target := location.Show(bucket.Dir())
	switch {
	case err != nil:
		return err
	case wasDone:
		printLine(out, "klogfs: the directory was uploaded to %s before, and hasn't changed since: nothing was sent", target)
	case p.Kept > 0:
		printLine(out, "klogfs: uploaded the remaining %s of %s to %s in %v",
			humanize.Bytes(uint64(p.Sent)), humanize.Bytes(uint64(p.Total)), target, time.Since(started).Round(10*time.Millisecond))
	default:
		printLine(out, "klogfs: uploaded %s to %s in %v", humanize.Bytes(uint64(p.Sent)), target, time.Since(started).Round(10*time.Millisecond))
	}
	return nil
}

func uploadError(c *cli.Context, err error) error {
	if errors.Is(err, context.Canceled) {
		return errors.New("stopped before the upload was finished: the same command continues")
	}
	return bucketWriterError(c, err)
}
