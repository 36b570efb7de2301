package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"klogfs/internal/bucket/spool"
)

// The limits for the last commit: while requests fail, and otherwise. They keep within the 90 seconds after which systemd
// kills a service.
const (
	longestOutageAtEnd = 15 * time.Second
	longestWaitAtEnd   = time.Minute
)

// guardPause is the time between two looks at the spool.
const guardPause = 100 * time.Millisecond

// uploadTask is the name of an outage in problems.
const uploadTask = "write to the bucket"

var errNoAnswer = errors.New("the bucket doesn't answer")

// stall measures for how long the bucket has taken nothing, although the mirror has something for it.
type stall struct {
	since           time.Time
	state, uploaded int64
}

func (s *stall) update(now spool.Status, busy bool) time.Duration {
	waits := busy || now.Full || now.Err != nil
	if !waits || now.State != s.state || now.UploadedBytes != s.uploaded || s.since.IsZero() {
		*s = stall{time.Now(), now.State, now.UploadedBytes}
		return 0
	}
	return time.Since(s.since)
}

// guard reports outages, and aborts the bucket when the mirror may wait no longer. ctx ends with a signal. It takes no lock
// of the mirror, because their holders may be waiting for the bucket.
func (c *committer) guard(ctx context.Context) {
	const silence = 30 * time.Second
	var stall stall
	var signaled, ending time.Time
	var downloaded int64
	outage := outageLog{log: c.m.opts.Log}
	for sleep(c.alive, guardPause, nil) {
		if ctx.Err() != nil && signaled.IsZero() {
			signaled = time.Now()
		}
		if (ctx.Err() != nil || c.failed.Load()) && ending.IsZero() {
			ending = time.Now()
		}
		now := c.spool.Status()
		sending := c.sending.Load()
		if n := c.downloads.answered.Load(); n != downloaded {
			downloaded = n
			if !sending && !now.Full && now.Err == nil { // a download is progress, unless an upload is awaited
				stall.since = time.Time{}
			}
		}
		// The wait for the gate is the bucket's fault only while a download is under way.
		stalled := stall.update(now, sending || c.taking.Load() && c.downloads.pending.Load() > 0 || !ending.IsZero())
		var stalledAtEnd time.Duration
		if !ending.IsZero() {
			stalledAtEnd = min(stalled, time.Since(ending))
		}
		cause := cmp.Or(now.Err, errNoAnswer)
		switch {
		case errors.Is(cause, spool.ErrOtherWriter):
			c.abort(cause)
		case c.m.opts.Once && stalled > c.m.opts.Timeout:
			c.abort(fmt.Errorf("no progress for %v: %w", c.m.opts.Timeout, cause))
		case now.Err != nil && stalledAtEnd > longestOutageAtEnd, stalledAtEnd > longestWaitAtEnd:
			c.abort(cause)
		case !signaled.IsZero() && time.Since(signaled) > longestWaitAtEnd:
			c.abort(cmp.Or(now.Err, fmt.Errorf("the upload takes longer than %v", longestWaitAtEnd)))
		case now.Err != nil && stalled > grace, stalled > silence:
			outage.begin(cause, now.Full)
			if now.Full {
				cause = fmt.Errorf("%s: %w", spoolFull, cause)
			}
			c.problems.set(uploadTask, cause)
		case stalled == 0:
			outage.end()
			c.problems.set(uploadTask, nil)
		}
	}
}

// holdsUp reports whether the bucket keeps the mirror from making progress. Then guard decides how long that may last.
func (c *committer) holdsUp() bool {
	if c == nil {
		return false
	}
	now := c.spool.Status()
	return now.Full || now.Err != nil
}

// outageLog logs each step of an outage once, although its errors may differ.
type outageLog struct {
	log            *slog.Logger
	failing, waits bool
}

const spoolFull = "the spool is full: the mirror waits, and goes on when the bucket can be written"

func (o *outageLog) begin(cause error, full bool) {
	switch {
	case full && !o.waits:
		o.log.Warn(spoolFull, slog.Any("cause", cause))
	case !o.failing:
		o.log.Warn("can't write to the bucket: the mirror goes on until the spool is full", slog.Any("cause", cause))
	}
	o.failing = true
	o.waits = o.waits || full
}

func (o *outageLog) end() {
	if o.failing {
		o.log.Info("resolved: the bucket can be written again")
	}
	o.failing = false
	o.waits = false
}

// reserve waits until the spool has room for some bytes. c may be nil.
func (c *committer) reserve(ctx context.Context, bytes int) (release func(), _ error) {
	if c == nil || bytes == 0 {
		return func() {}, nil
	}
	return c.spool.Reserve(ctx, int64(bytes))
}
