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

// stall measures for how long the bucket has taken nothing, although its writer has something for it.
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

// guarded is what writes to a bucket: a mirror or an upload. Its methods take no lock whose holder may be waiting for the bucket.
type guarded interface {
	// awaitsBucket reports whether the writer has something for the bucket, besides what the spool tells.
	awaitsBucket() bool
	// giveUp returns an error if the writer may wait no longer. stalled is the time without progress.
	giveUp(now spool.Status, stalled time.Duration) error
	// noteOutage is called with the cause during an outage, and with nil at other times.
	noteOutage(cause error)
}

// guard reports outages, and aborts the bucket when its writer may wait no longer. It returns when the bucket is aborted.
func (b *Bucket) guard(writer guarded, log *slog.Logger) {
	const silence = 30 * time.Second
	var stall stall
	outage := outageLog{log: log}
	for sleep(b.alive, guardPause, nil) && b.checkClock() == nil {
		now := b.spool.Status()
		stalled := stall.update(now, writer.awaitsBucket())
		if err := writer.giveUp(now, stalled); err != nil {
			b.abort(err)
			return
		}
		switch cause := cmp.Or(now.Err, errNoAnswer); {
		case now.Err != nil && stalled > grace, stalled > silence:
			outage.begin(cause, now.Full)
			if now.Full {
				cause = fmt.Errorf("%s: %w", spoolFull, cause)
			}
			writer.noteOutage(cause)
		case stalled == 0:
			outage.end()
			writer.noteOutage(nil)
		}
	}
}

// guardedMirror has the limits of a mirror.
type guardedMirror struct {
	*committer
	// stop is closed by a signal. signaled is when the guard saw that, and ending when it saw that or a failure.
	stop             <-chan struct{}
	signaled, ending time.Time
	// downloaded is the number of downloads at the last look.
	downloaded int64
}

func (g *guardedMirror) awaitsBucket() bool {
	g.noteEnding()
	before := g.downloaded
	g.downloaded = g.downloads.answered.Load()
	if g.sending.Load() {
		return true
	}
	if g.downloaded != before { // a download is progress, unless an upload is awaited
		return false
	}
	// The wait for the gate is the bucket's fault only while a download is under way.
	return g.taking.Load() && g.downloads.pending.Load() > 0 || !g.ending.IsZero()
}

func (g *guardedMirror) noteEnding() {
	select {
	case <-g.stop:
		g.signaled = cmp.Or(g.signaled, time.Now())
	default:
	}
	if !g.signaled.IsZero() || g.failed.Load() {
		g.ending = cmp.Or(g.ending, time.Now())
	}
}

func (g *guardedMirror) giveUp(now spool.Status, stalled time.Duration) error {
	var stalledAtEnd time.Duration
	if !g.ending.IsZero() {
		stalledAtEnd = min(stalled, time.Since(g.ending))
	}
	switch cause := cmp.Or(now.Err, errNoAnswer); {
	case errors.Is(cause, spool.ErrOtherWriter):
		return cause
	case g.m.opts.Once && stalled > g.m.opts.Timeout:
		return fmt.Errorf("no progress for %v: %w", g.m.opts.Timeout, cause)
	case now.Err != nil && stalledAtEnd > longestOutageAtEnd, stalledAtEnd > longestWaitAtEnd:
		return cause
	case !g.signaled.IsZero() && time.Since(g.signaled) > longestWaitAtEnd:
		return cmp.Or(now.Err, fmt.Errorf("the upload takes longer than %v", longestWaitAtEnd))
	}
	return nil
}

func (g *guardedMirror) noteOutage(cause error) { g.problems.set(uploadTask, cause) }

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
