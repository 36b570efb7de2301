// Package commit commits for a consumer group what a search has delivered. It never joins the group.
//
//	output.go  which records were delivered: taken from a pipe, synced to a file, or written to anything else
//	commit.go  committing their offsets, unless somebody else has committed meanwhile
//
// So a kill at any moment repeats records, but loses none.
package commit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/search"
	"klogfs/internal/source"
	"klogfs/logstore"
)

const (
	interval = time.Second
	// renewal is how often all offsets are committed again. Kafka expires those of a group without members.
	renewal = time.Hour
	// lastCommitWait is how long the last commit may take after a signal.
	lastCommitWait = 3 * time.Second
)

// SignalTime returns how long Run takes after a signal, unless it is stuck in a system call.
func SignalTime() time.Duration { return timelimit.Of(signalWait + lastCommitWait) }

// ErrUndelivered is returned if the reader has gone before it took all text.
var ErrUndelivered = errors.New("standard output was closed before all records were read: the group goes on after those that were taken " +
	"from the pipe, even if the reader has dropped them; to read only some, use -n")

var errUncommitted = errors.New("the last records are not committed, so the next run repeats them")

type offsets = map[logstore.TopicPartition]int64

// Options say where a search commits, and where it prints.
type Options struct {
	Groups source.GroupAdmin
	// Group has the offsets at which the search begins.
	Group *search.Group
	// Out writes to File.
	Out  io.Writer
	File *os.File
	// HasLines is set if the text of each record ends with a newline.
	HasLines bool
	// Follows makes commits wait for a cluster that is away. Report gets a warning then.
	Follows bool
	Report  func(error)
}

// committer implements search.Tracker.
type committer struct {
	Options
	*output

	// mu is held during a commit. It guards the fields below.
	mu sync.Mutex
	// committed has the offsets of the search's partitions, as far as they are confirmed.
	committed offsets
	// unconfirmed has those of commits that have failed, but may have taken effect.
	unconfirmed map[logstore.TopicPartition][]int64
	renewed     time.Time
}

// Run calls a function that searches with opts.Group and prints to out, and commits meanwhile and at the end. The context ends with a
// signal.
func Run(ctx context.Context, opts Options, run func(ctx context.Context, out io.Writer) error) error {
	searching, stopSearch := context.WithCancel(ctx)
	defer stopSearch()
	out, err := newOutput(searching, opts.Out, opts.File)
	if err != nil {
		return err
	}
	if opts.HasLines && out.endsWithinLine() {
		opts.Report(errors.New("the output file ends within a line, as after a kill: that record is repeated in a line of its own"))
		if _, err := io.WriteString(opts.Out, "\n"); err != nil {
			return err
		}
	}
	c := &committer{Options: opts, output: out, committed: offsets{}, unconfirmed: map[logstore.TopicPartition][]int64{}, renewed: time.Now()}
	opts.Group.Tracker = c
	// A commit that a signal cuts short could overtake the last one, so it has time to end.
	committing, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(SignalTime(), abandon) })()
	isDone := make(chan struct{})
	failure := make(chan error)
	go func() {
		err := c.commitOften(committing, isDone)
		stopSearch()
		failure <- err
	}()
	searchErr := run(searching, out)
	out.awaitEmpty()
	close(isDone)
	isAll := false
	err = <-failure
	hasFailed := err != nil
	if !hasFailed {
		isAll, err = c.commitDelivered(committing)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("%w: %s", errUncommitted, err.Error()) // it must not pass for the signal
	case hasFailed:
		return err
	case err != nil && searchErr != nil:
		return fmt.Errorf("%w; %w", searchErr, errUncommitted) // the commit has probably failed for the same reason
	case err != nil:
		return err
	case errors.Is(searchErr, syscall.EPIPE), !isAll && (searchErr == nil || errors.Is(searchErr, context.Canceled)) && out.isReaderGone():
		return ErrUndelivered
	case searchErr == nil && !isAll:
		return ctx.Err()
	}
	return searchErr
}

// commitOften commits until a channel is closed, or a commit fails for good.
func (c *committer) commitOften(ctx context.Context, isDone <-chan struct{}) error {
	ticks := time.NewTicker(interval)
	defer ticks.Stop()
	for wasAway := false; ; {
		select {
		case <-isDone:
			return nil
		case <-ticks.C:
		}
		_, err := c.commitDelivered(ctx)
		isAway := c.Follows && ctx.Err() == nil && (errors.Is(err, source.ErrTimeout) || errors.Is(err, syscall.ETIMEDOUT))
		if err != nil && !isAway {
			return err
		}
		if isAway && !wasAway {
			c.Report(fmt.Errorf("%w: trying again", err))
		}
		wasAway = isAway
	}
}

// Start implements search.Tracker. Its commit shows that the source takes commits, and that the group has no members.
func (c *committer) Start(ctx context.Context, starts offsets) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, err := c.groupOffsets(ctx)
	if err != nil {
		return err
	}
	for _, tp := range source.SortedPartitions(starts) {
		_, isKnown := c.committed[tp]
		if next, exists := now[tp]; exists && !isKnown && next != c.Group.Offsets[tp] {
			return c.movedError(tp, c.Group.Offsets[tp], next)
		}
	}
	if err := c.Groups.CommitOffsets(ctx, c.Group.Name, starts); err != nil {
		return c.explain(err)
	}
	maps.Copy(c.committed, starts)
	return nil
}

// commitDelivered commits what is new, and reports whether all text was delivered.
func (c *committer) commitDelivered(ctx context.Context) (isAll bool, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delivered, isAll, err := c.offsets()
	if err != nil || len(c.committed) == 0 {
		return isAll, err
	}
	due := offsets{}
	renews := time.Since(c.renewed) >= renewal
	if renews {
		due = maps.Clone(c.committed)
	}
	for tp, next := range delivered {
		if next != c.committed[tp] || len(c.unconfirmed[tp]) > 0 {
			due[tp] = next
		}
	}
	if len(due) > 0 {
		if err := c.sync(); err != nil {
			return false, fmt.Errorf("the last records are not committed: %w", err)
		}
	}
	if err := c.checkUnchanged(ctx); err != nil {
		return false, err
	}
	if err := c.commit(ctx, due); err != nil {
		return false, err
	}
	if renews {
		c.renewed = time.Now()
	}
	return isAll, nil
}

func (c *committer) commit(ctx context.Context, due offsets) error {
	if len(due) == 0 {
		return nil
	}
	err := c.Groups.CommitOffsets(ctx, c.Group.Name, due)
	for tp, next := range due {
		if err == nil {
			c.committed[tp] = next
			delete(c.unconfirmed, tp)
		} else if !slices.Contains(c.unconfirmed[tp], next) {
			c.unconfirmed[tp] = append(c.unconfirmed[tp], next)
		}
	}
	return c.explain(err)
}

// checkUnchanged returns an error if somebody else has changed an offset of the search's partitions. Kafka can't compare and commit in
// one step, so this misses a commit at the same moment.
func (c *committer) checkUnchanged(ctx context.Context) error {
	now, err := c.groupOffsets(ctx)
	if err != nil {
		return err
	}
	for _, tp := range source.SortedPartitions(c.committed) {
		switch next, exists := now[tp]; {
		case !exists:
			return fmt.Errorf("the offset of group %q for %s was deleted, perhaps with its topic: run the command again to read from the log start",
				c.Group.Name, tp)
		case next != c.committed[tp] && !slices.Contains(c.unconfirmed[tp], next):
			return c.movedError(tp, c.committed[tp], next)
		}
	}
	return nil
}

func (c *committer) groupOffsets(ctx context.Context) (offsets, error) {
	now, err := source.CommittedOffsets(ctx, c.Groups, c.Group.Name)
	if errors.Is(err, logstore.ErrUnknownGroup) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the offsets of group %q: %w", c.Group.Name, err)
	}
	return now, nil
}

func (c *committer) movedError(tp logstore.TopicPartition, from, to int64) error {
	return fmt.Errorf("somebody else has moved group %q from offset %d of %s to %d: give each reader a group of its own, "+
		"or run the command again to go on from there", c.Group.Name, from, tp, to)
}

// explain says what to do about the error of a commit, which may be nil.
func (c *committer) explain(err error) error {
	switch {
	case errors.Is(err, logstore.ErrOffsetOutOfRange):
		return fmt.Errorf("group %q is beyond the end of a log, as after a restore: %w: move it with klogfs groups --reset-offsets", c.Group.Name, err)
	case errors.Is(err, source.ErrActiveGroup):
		return fmt.Errorf("%w, or give --commit another group", err)
	case errors.Is(err, logstore.ErrReadOnly):
		return fmt.Errorf("%w: --commit needs a cluster, a writable mount or a store", err)
	}
	return err
}
