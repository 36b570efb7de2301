package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/timestamp"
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
it continues with the next record. It fails if the topic is deleted, or if the log has lost
records that were already printed.`,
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
	if isCluster(c.Args().First()) {
		return usage("follow reads a mount: run klogfs mount kafka://HOST:PORT MOUNTPOINT first")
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
	f := &follower{mount: filepath.Dir(dir), tp: tp, out: c.App.Writer, stderr: c.App.ErrWriter, span: followSpan, suffix: format.Suffix()}
	seek, err := f.parseFrom(c.String("from"), time.Now())
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	ended := make(chan error, 1)
	go func() {
		err := f.begin(ctx, seek)
		if err == nil {
			err = f.run(ctx)
		}
		ended <- err
	}()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	// A call that waits for the store, which may be recovering, doesn't end with ctx.
	const grace = time.Second
	select {
	case err := <-ended:
		return err
	case <-time.After(grace):
		return nil
	}
}

// parseFrom parses --from. It returns a function that finds the first offset to print. The
// function needs a mounted store.
func (f *follower) parseFrom(from string, now time.Time) (func() error, error) {
	if offset, err := strconv.ParseInt(from, 10, 64); err == nil && offset >= 0 {
		return func() error { return f.seekOffset(offset) }, nil
	}
	switch from {
	case "earliest":
		return f.seekStart, nil
	case "latest":
		return f.seekEnd, nil
	}
	ms, err := timestamp.Parse(from, now)
	if err != nil {
		return nil, usage("--from %q is not earliest, latest, an offset or a time such as 2026-12-17T14:00, 14:00 or -15m", from)
	}
	if ms > now.UnixMilli() {
		return nil, usage("--from %q is in the future", from)
	}
	return func() error { return f.seekTime(ms) }, nil
}

// seekOffset starts at an offset. If the log doesn't have it yet, it prints a message.
func (f *follower) seekOffset(offset int64) error {
	end, err := f.logEnd()
	if err == nil && end < offset {
		fmt.Fprintf(f.stderr, "klogfs: %s ends at offset %d: waiting for offset %d\n", f.tp, end, offset)
	}
	f.next = offset
	return err
}

// seekStart starts at the log start offset.
func (f *follower) seekStart() (err error) {
	f.next, err = f.logStart()
	return err
}

// seekEnd starts at the log end offset.
func (f *follower) seekEnd() error {
	last, err := f.latest()
	if err != nil {
		return err
	}
	start, err := f.logStart()
	if err != nil {
		return err
	}
	f.next = max(start, last+1)
	f.printed = f.next
	f.last, err = f.record(last)
	return err
}

// seekTime starts at the first record at or after a time, or at the log end offset if
// there is none.
func (f *follower) seekTime(ms int64) error {
	if err := f.seekEnd(); err != nil {
		return err
	}
	target, err := os.Readlink(f.path("time", timestamp.Format(ms)))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	f.next, err = strconv.ParseInt(filepath.Base(target), 10, 64)
	f.printed, f.last = 0, printedRecord{}
	return err
}

// begin waits until the store is mounted and finds the first offset to print with seek.
func (f *follower) begin(ctx context.Context, seek func() error) error {
	err := f.locate(seek)
	if f.unmounted(err) {
		fmt.Fprintf(f.stderr, "klogfs: no store is mounted on %s: waiting for it\n", f.mount)
	}
	for f.unmounted(err) && ctx.Err() == nil && !isReaderGone(f.out) {
		pause(ctx, followPoll)
		err = f.locate(seek)
	}
	if f.unmounted(err) {
		return nil // run returns at once
	}
	return err
}

func (f *follower) locate(seek func() error) error {
	if err := f.identify(); err != nil {
		return fmt.Errorf("%s is not a partition in a klogfs mount: %w", f.path(), err)
	}
	return seek()
}

// unmounted reports whether err was returned because the store is not mounted. If there is
// a directory for the partition outside a mount, the path is wrong, and the result is false.
func (f *follower) unmounted(err error) bool {
	if errors.Is(err, syscall.ENOTCONN) || errors.Is(err, syscall.ECONNABORTED) {
		return true
	}
	_, mounted := os.Stat(filepath.Join(f.mount, "status.json"))
	_, found := os.Stat(f.path())
	return errors.Is(err, os.ErrNotExist) && mounted != nil && found != nil
}

// run prints records until the context is canceled or a permanent error occurs.
func (f *follower) run(ctx context.Context) error {
	newest := time.Now() // when the last record came
	for away := false; ctx.Err() == nil; {
		printed, err := f.step()
		if !away && errors.Is(err, syscall.ETIMEDOUT) {
			fmt.Fprintf(f.stderr, "klogfs: the cluster doesn't answer for %s: waiting for it\n", f.tp)
		}
		away = errors.Is(err, syscall.ETIMEDOUT)
		if err != nil && !f.isTemporary(err) {
			switch {
			case errors.Is(err, os.ErrNotExist):
				err = errors.New("the topic was deleted")
			case errors.Is(err, syscall.EIO):
				err = fmt.Errorf("%w: records are damaged: use klogfs check to see where, or mount with --on-corrupt=skip to skip them", err)
			}
			return fmt.Errorf("follow %s at offset %d: %w", f.tp, f.next, err)
		}
		if isReaderGone(f.out) {
			return nil
		}
		if printed {
			newest = time.Now()
		} else {
			pause(ctx, min(max(time.Since(newest)/50, followPoll), mostFollowPoll))
		}
	}
	return nil
}
