package mounted

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
)

// Values of FollowOptions.From, as in Kafka's protocol.
const (
	Latest   = -1
	Earliest = -2
)

// FollowOptions say what Follow prints.
type FollowOptions struct {
	// From is the first offset, Earliest or Latest. Since is a time in milliseconds since 1970 to start at instead, or nil.
	From   int64
	Since  *int64
	Format logstore.Format
	Out    io.Writer
	// Report is called with each message for the user.
	Report func(format string, a ...any)
	// IsUnread reports whether nobody reads Out any more.
	IsUnread func() bool
}

// Follow prints the records of a partition once and in order, until ctx ends. While nothing is mounted on point, it waits.
// A call that waits for the mount, which may be recovering, doesn't end with ctx.
func Follow(ctx context.Context, point string, tp logstore.TopicPartition, opts FollowOptions) error {
	f := &follower{partitionDir: partitionDir{&Mount{name: point, point: point}, tp}, FollowOptions: opts, span: followSpan}
	if err := f.begin(ctx); err != nil {
		return err
	}
	return f.run(ctx)
}

// seek finds the first offset to print.
func (f *follower) seek(ctx context.Context) (err error) {
	if err := f.identify(); err != nil {
		return fmt.Errorf("%s is not a partition in a klogfs mount: %w", f.path(), err)
	}
	switch {
	case f.Since != nil:
		return f.seekTime(ctx, *f.Since)
	case f.From == Latest:
		return f.seekEnd()
	case f.From == Earliest:
		f.next, err = f.logStart()
		return err
	}
	return f.seekOffset(f.From)
}

// seekOffset starts at an offset. If the log doesn't have it yet, it prints a message.
func (f *follower) seekOffset(offset int64) error {
	end, err := f.logEnd()
	if err == nil && end < offset {
		f.Report("%s ends at offset %d: waiting for offset %d", f.tp, end, offset)
	}
	f.next = offset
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
func (f *follower) seekTime(ctx context.Context, ms int64) error {
	if err := f.seekEnd(); err != nil {
		return err
	}
	offset, err := f.OffsetForTime(ctx, ms)
	if errors.Is(err, logstore.ErrNoRecord) {
		return nil
	}
	f.next, f.printed, f.last = offset, 0, printedRecord{}
	return err
}

// begin waits until the store is mounted and finds the first offset to print.
func (f *follower) begin(ctx context.Context) error {
	err := f.seek(ctx)
	if f.unmounted(err) {
		f.Report("no store is mounted on %s: waiting for it", f.m.point)
	}
	for f.unmounted(err) && ctx.Err() == nil && !f.IsUnread() {
		_ = timelimit.Sleep(ctx, followPoll)
		err = f.seek(ctx)
	}
	if f.unmounted(err) {
		return nil // run returns at once
	}
	return err
}

// unmounted reports whether err was returned because the store is not mounted. If there is
// a directory for the partition outside a mount, the path is wrong, and the result is false.
func (f *follower) unmounted(err error) bool {
	if hasEnded(err) {
		return true
	}
	_, mounted := os.Stat(f.m.path(tree.StatusFile))
	_, found := os.Stat(f.path())
	return errors.Is(err, os.ErrNotExist) && mounted != nil && found != nil
}

// run prints records until the context is canceled or a permanent error occurs.
func (f *follower) run(ctx context.Context) error {
	newest := time.Now() // when the last record came
	for away := false; ctx.Err() == nil; {
		printed, err := f.step()
		if !away && errors.Is(err, syscall.ETIMEDOUT) {
			f.Report("the cluster doesn't answer for %s: waiting for it", f.tp)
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
		if f.IsUnread() {
			return nil
		}
		if printed {
			newest = time.Now()
		} else {
			_ = timelimit.Sleep(ctx, min(max(time.Since(newest)/50, followPoll), mostFollowPoll))
		}
	}
	return nil
}
