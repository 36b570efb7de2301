package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/daemon"
	"klogfs/internal/search"
)

// catOutput writes the lines of a search to standard output, and its messages and progress to standard error.
type catOutput struct {
	stdout   io.Writer // the search escapes its lines itself, to keep its colors
	stderr   *progressLine
	terminal bool
	// piped is set if another program reads the lines.
	piped bool
	// worker is nil unless a command gets the lines.
	worker *daemon.Worker
	// search is nil until the source is open.
	search         atomic.Pointer[search.Search]
	hasReportedEIO atomic.Bool

	// mu keeps the progress from appearing while lines are written.
	mu      sync.Mutex
	written time.Time
	// withinLine is set if the output doesn't end with a newline. On a terminal, the progress would erase that line.
	withinLine bool
}

func newCatOutput(c *cli.Context) *catOutput {
	o := &catOutput{stdout: rawOutput(c.App.Writer), stderr: progressLineOf(c), terminal: isTerminal(c.App.Writer)}
	if f, ok := o.stdout.(*os.File); ok {
		info, err := f.Stat()
		o.piped = err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0
	}
	return o
}

// Write writes the text of whole records.
func (o *catOutput) Write(lines []byte) (int, error) {
	if o.terminal || o.piped {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.stderr.erase()
		o.written = time.Now()
		o.withinLine = !bytes.HasSuffix(lines, []byte("\n"))
	}
	return o.stdout.Write(lines)
}

func (o *catOutput) report(err error) {
	if errors.Is(err, syscall.EIO) {
		o.hasReportedEIO.Store(true)
	}
	fmt.Fprintf(o.stderr, "klogfs: %s\n", plainText(err))
}

// errReaderGone ends a search whose lines nobody reads any more.
var errReaderGone = errors.New("standard output was closed")

// watch calls run, and shows the progress if it takes long.
func (o *catOutput) watch(ctx context.Context, follows bool, run func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer o.stderr.redraw(o.showProgress)()
	if follows {
		defer repeat(0, redrawInterval, func() {
			if isReaderGone(o.stdout) { // as with klogfs cat --follow | head
				cancel(errReaderGone)
			}
		})()
	}
	err := run(ctx)
	if errors.Is(err, context.Canceled) && errors.Is(context.Cause(ctx), errReaderGone) {
		err = nil
	}
	return err
}

// showProgress shows the progress, unless lines are scrolling by, or a program in the pipe may be printing them.
func (o *catOutput) showProgress() {
	const quiet = 200 * time.Millisecond
	var p search.Progress
	if s := o.search.Load(); s != nil {
		p = s.Progress()
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case p.Following || o.withinLine || time.Since(o.written) < quiet || o.piped && !o.written.IsZero():
		o.stderr.erase()
	case p.Total == 0:
		o.stderr.show("opening the partitions")
	default:
		o.stderr.show(fmt.Sprintf("%3d%%  %s searched  %s found", 100*p.Done/p.Total, humanize.Bytes(uint64(p.Bytes)), humanize.Comma(p.Found)))
	}
}

// warnings is a slog.Handler that reports the warnings of a store, such as a partition that it leaves out. Its errors
// reach a search anyway.
type warnings struct {
	report func(error)
	attrs  string
}

// Enabled implements slog.Handler.
func (warnings) Enabled(_ context.Context, level slog.Level) bool { return level == slog.LevelWarn }

// Handle implements slog.Handler.
func (w warnings) Handle(_ context.Context, r slog.Record) error {
	r.Attrs(func(a slog.Attr) bool {
		w.attrs += " " + a.String()
		return true
	})
	w.report(errors.New(usertext.Escape(r.Message + w.attrs)))
	return nil
}

// WithAttrs implements slog.Handler. It discards the messages of a single partition. A search reports the records that it
// can't read, and an incomplete last batch is normal while a log is being written.
func (w warnings) WithAttrs(attrs []slog.Attr) slog.Handler {
	if slices.ContainsFunc(attrs, func(a slog.Attr) bool { return a.Key == "partition" }) {
		return slog.DiscardHandler
	}
	for _, a := range attrs {
		w.attrs += " " + a.String()
	}
	return w
}

// WithGroup implements slog.Handler.
func (w warnings) WithGroup(string) slog.Handler { return w }
