package cli

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/location"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/search/follow"
	"klogfs/internal/source/open"
	"klogfs/logstore"
)

func followCommand() *cli.Command {
	return &cli.Command{
		Name:      "follow",
		Usage:     "print the records of a partition as they arrive, even if the store is remounted",
		ArgsUsage: "MOUNTPOINT/TOPIC-PARTITION",
		Description: `  klogfs follow /mnt/log/orders-0
  klogfs follow --from earliest --format jsonl /mnt/log/orders-0 | jq .value
  klogfs follow --from -1h /mnt/log/orders-0

Prints each record once, in order. While the store is not mounted, the command waits. Then
it continues with the next record. It reports records that were deleted before it printed
them. It fails at damage, if the topic is deleted, or if the log has lost records that were
already printed. For --from, a number is always an offset.`,
		OnUsageError: usageError,
		Action:       followAction,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "from", Value: "latest", Usage: "start at `earliest|latest|OFFSET|TIME`; latest prints only new records, and a time looks like 14:00 or -15m"},
			&cli.StringFlag{Name: "format", Value: "values", Usage: "print records as in the files values, records.jsonl, records.tsv and decoded.jsonl: values, jsonl, tsv or decoded"},
		},
	}
}

func followAction(c *cli.Context) error {
	if c.NArg() != 1 {
		return usage("follow needs MOUNTPOINT/TOPIC-PARTITION")
	}
	if open.IsCluster(c.Args().First()) {
		return usage("follow reads a mount: run klogfs mount kafka://HOST:PORT MOUNTPOINT first")
	}
	if location.IsBucket(c.Args().First()) {
		return usage("follow reads a mount: run klogfs mount %s MOUNTPOINT first, or use klogfs cat --follow", bucketForm)
	}
	format, err := parseFormat(c)
	if err != nil {
		return err
	}
	dir, err := filepath.Abs(c.Args().First())
	if err != nil {
		return err
	}
	if target, err := filepath.EvalSymlinks(dir); err == nil { // it fails if nothing is mounted yet
		dir = target // topics/<topic>/<partition> is a link
	}
	tp, err := logstore.ParseTopicPartition(filepath.Base(dir))
	if err != nil {
		return usage("%s is not MOUNTPOINT/TOPIC-PARTITION: %v", dir, err)
	}
	opts, err := parseFrom(c.String("from"), time.Now())
	if err != nil {
		return err
	}
	opts.Format, opts.Out, opts.IsUnread = format, c.App.Writer, func() bool { return isReaderGone(c.App.Writer) }
	opts.Report = func(format string, a ...any) { fmt.Fprintf(c.App.ErrWriter, "klogfs: "+format+"\n", a...) }
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	err = timelimit.Abandon(ctx, time.Second, func() error { return follow.Run(ctx, filepath.Dir(dir), tp, opts) })
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// parseFrom parses --from.
func parseFrom(from string, now time.Time) (opts follow.Options, _ error) {
	switch offset, err := strconv.ParseInt(from, 10, 64); {
	case err == nil && offset >= 0:
		return follow.Options{From: offset}, nil
	case from == "earliest":
		return follow.Options{From: follow.Earliest}, nil
	case from == "latest":
		return follow.Options{From: follow.Latest}, nil
	}
	ms, err := timestamp.Parse(from, now)
	if err != nil {
		return opts, usage("--from %q is not earliest, latest, an offset or a time such as 2026-12-17T14:00, 14:00 or -15m", from)
	}
	if ms > now.UnixMilli() {
		return opts, usage("--from %q is in the future", from)
	}
	return follow.Options{Since: &ms}, nil
}
