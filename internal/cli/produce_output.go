package cli

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/load"
)

// produceOutput prints the warnings, the progress and the result of produce.
type produceOutput struct {
	stdout io.Writer
	stderr *progressLine
	opts   *load.Options
	// total is the size of the input, or −1 if it is unknown.
	total int64
	// typed is set if the input may come from the terminal. Then the progress would overwrite it.
	typed bool
	quiet bool
}

// newProduceOutput makes opts report to the result.
func newProduceOutput(c *cli.Context, inputs []*load.Input, opts *load.Options) *produceOutput {
	o := &produceOutput{stdout: c.App.Writer, stderr: progressLineOf(c), opts: opts, quiet: c.Bool("quiet")}
	for _, in := range inputs {
		if o.total += in.Size; in.Size < 0 {
			stdin, ok := c.App.Reader.(io.Writer)
			o.total, o.typed = -1, ok && isTerminal(stdin)
			break
		}
	}
	opts.Progress = new(load.Progress)
	opts.Warn = func(message string) { fmt.Fprintf(o.stderr, "klogfs: warning: %s\n", usertext.Escape(message)) }
	opts.Note = o.note
	opts.BadLine = func(err error) {
		const longest = 4 << 10
		fmt.Fprintf(o.stderr, "klogfs: %s\n", usertext.Escape(usertext.Clip(err.Error(), longest)))
	}
	return o
}

// showProgress shows the progress on a terminal if the command takes long, until stop is called.
func (o *produceOutput) showProgress() (stop func()) {
	if o.typed || o.quiet {
		return func() {}
	}
	return o.stderr.redraw(func() { o.stderr.show(o.progress()) })
}

func (o *produceOutput) progress() string {
	read, done := o.opts.Progress.Bytes.Load(), "stored"
	if o.opts.DryRun {
		done = "checked"
	}
	text := fmt.Sprintf("%s read  %s %s", humanize.Bytes(uint64(read)), humanize.Comma(o.opts.Progress.Records.Load()), done)
	if o.total > 0 {
		return fmt.Sprintf("%3d%%  %s", min(100*read/o.total, 100), text)
	}
	return text
}

// finish prints the result, and returns the error of the command.
func (o *produceOutput) finish(r load.Result, err error) error {
	records := usertext.Count(r.Records, "record", "records")
	switch {
	case errors.Is(err, errUsage), err != nil && o.opts.DryRun:
		return err
	case err != nil:
		return fmt.Errorf("%s; %v", strings.ReplaceAll(plainText(err), "\n", "; "), r) // errors.Join makes lines
	case r.BadLines > 0:
		return fmt.Errorf("found %s; of the others, %s would be stored in %s",
			usertext.Count(r.BadLines, "bad line", "bad lines"), records, o.opts.Topic)
	case o.opts.DryRun:
		_, err = fmt.Fprintf(o.stdout, "%s would be stored in %s\n", records, o.opts.Topic)
		o.note("this was a dry run: nothing was stored")
	case r.Records == 0:
		o.note("the input has no records: nothing was stored in " + o.opts.Topic)
	case isTerminal(o.stderr.out):
		o.note("stored " + records + " in " + o.opts.Topic)
	}
	return err
}

func (o *produceOutput) note(text string) {
	if !o.quiet {
		fmt.Fprintf(o.stderr, "klogfs: %s\n", text)
	}
}
