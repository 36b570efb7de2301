package commit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"
)

// ErrUndelivered is returned if the reader has gone before it took all text.
var ErrUndelivered = errors.New("standard output was closed before all records were read: the group goes on after those that were taken " +
	"from the pipe, even if the reader has dropped them; to read only some, use -n")

var errCutRecord = errors.New("the output ends within a record, because its reader has paused: the next run repeats that record, " +
	"so drop the last line, or give the next run a new pipe")

// Output is where Print prints.
type Output struct {
	// Writer writes to File.
	Writer io.Writer
	File   *os.File
	// HasLines is set if the text of each record ends with a newline.
	HasLines bool
}

// printer implements search.Tracker.
type printer struct {
	*committer
	*output
}

// Print runs a search, and commits its lines meanwhile and at the end. The context ends with a signal.
func Print(ctx context.Context, opts Options, to Output, run SearchFunc) error {
	searching, stopSearch := context.WithCancel(ctx)
	defer stopSearch()
	out, err := newOutput(searching, to.Writer, to.File)
	if err != nil {
		return err
	}
	if to.HasLines && out.endsWithinLine() {
		opts.Report(errors.New("the output file ends within a line, as after a kill: that record is repeated in a line of its own"))
		if _, err := io.WriteString(to.Writer, "\n"); err != nil {
			return err
		}
	}
	p := printer{newCommitter(opts), out}
	opts.Group.Tracker = p
	committing, release := withTimeToCommit(ctx)
	defer release()
	isDone := make(chan struct{})
	failure := make(chan error)
	go func() {
		err := p.commitOften(committing, isDone)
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
		isAll, err = p.commitDelivered(committing)
	}
	isStopped := searchErr == nil || errors.Is(searchErr, context.Canceled)
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("%w: %s", errUncommitted, err.Error()) // it must not pass for the signal
	case hasFailed:
		return err
	case err != nil && searchErr != nil:
		return fmt.Errorf("%w; %w", searchErr, errUncommitted) // the commit has probably failed for the same reason
	case err != nil:
		return err
	case errors.Is(searchErr, syscall.EPIPE), !isAll && isStopped && out.isReaderGone():
		return ErrUndelivered
	case isStopped && out.isWithinRecord():
		return errCutRecord
	case searchErr == nil && !isAll:
		return ctx.Err()
	}
	return searchErr
}

// commitOften commits until a channel is closed, or a commit fails for good.
func (p printer) commitOften(ctx context.Context, isDone <-chan struct{}) error {
	ticks := time.NewTicker(interval)
	defer ticks.Stop()
	for {
		select {
		case <-isDone:
			return nil
		case <-ticks.C:
		}
		_, err := p.commitDelivered(ctx)
		if !p.mayTryAgain(ctx, err) && err != nil {
			return err
		}
	}
}

// commitDelivered commits what is new, and reports whether all text was delivered.
func (p printer) commitDelivered(ctx context.Context) (isAll bool, _ error) {
	delivered, isAll, err := p.offsets()
	if err == nil {
		err = p.advance(ctx, delivered, p.sync)
	}
	return isAll && err == nil, err
}
