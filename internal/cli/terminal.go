package cli

import (
	"fmt"
	"io"
	"math"
	"os"
	"sync"

	"github.com/urfave/cli/v2"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"klogfs/internal/base/usertext"
)

// descriptor is an *os.File, or a writer that wraps one.
type descriptor interface{ Fd() uintptr }

func isTerminal(w io.Writer) bool {
	f, ok := rawOutput(w).(descriptor)
	return ok && term.IsTerminal(int(f.Fd()))
}

// protect returns an output on which other people's text can't control a terminal. Pipes and files get the exact bytes.
func protect(w io.Writer) io.Writer {
	if isTerminal(w) {
		return &usertext.Terminal{Raw: rawOutput(w)}
	}
	return w
}

// rawOutput undoes protect, for a command that sends sequences of its own.
func rawOutput(w io.Writer) io.Writer {
	if t, ok := w.(*usertext.Terminal); ok {
		return t.Raw
	}
	return w
}

// shown returns a name for an output. On a terminal, it can't begin another line or column.
func shown(w io.Writer, name string) string {
	if w != rawOutput(w) {
		return usertext.Escape(name)
	}
	return name
}

// progressLine is the last line of a terminal. What is written to it appears above that line.
type progressLine struct {
	out      io.Writer
	terminal descriptor // nil if out is no terminal, or can't erase a line
	quotas   seenQuotas

	mu    sync.Mutex
	shown bool
}

// progressLineOf returns the one line of a command, on its standard error.
func progressLineOf(c *cli.Context) *progressLine {
	const key = "progress"
	line, ok := c.App.Metadata[key].(*progressLine)
	if !ok {
		line = newProgressLine(c.App.ErrWriter)
		c.App.Metadata[key] = line
	}
	return line
}

func newProgressLine(out io.Writer) *progressLine {
	if isTerminal(out) && os.Getenv("TERM") != "dumb" {
		return &progressLine{out: out, terminal: rawOutput(out).(descriptor)}
	}
	return &progressLine{out: out}
}

const eraseLine = "\r\x1b[K"

// Write erases the line, and writes a message.
func (l *progressLine) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.eraseLocked()
	return l.out.Write(b)
}

func (l *progressLine) erase() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.eraseLocked()
}

func (l *progressLine) eraseLocked() {
	if l.shown {
		fmt.Fprint(rawOutput(l.out), eraseLine)
		l.shown = false
	}
}

// show replaces the line of a terminal. It adds the quotas that apply.
func (l *progressLine) show(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	width, _, err := term.GetSize(int(l.terminal.Fd()))
	if err != nil || width <= 0 {
		width = math.MaxInt
	}
	text = fitLine(text, l.quotas.suffix(), width-1)
	fmt.Fprint(rawOutput(l.out), eraseLine, usertext.Escape(text))
	l.shown = true
}

// fitLine joins a text and a suffix. If they are too long, it shortens the text first.
func fitLine(text, suffix string, width int) string {
	suffix = suffix[:min(len(suffix), width)]
	return text[:min(len(text), width-len(suffix))] + suffix
}

// isReaderGone reports whether out is a pipe without a reader. While there are no new records,
// no write would fail, and follow | head would never exit.
func isReaderGone(w io.Writer) bool {
	out, ok := rawOutput(w).(*os.File)
	if !ok {
		return false
	}
	fds := []unix.PollFd{{Fd: int32(out.Fd())}}
	n, err := unix.Poll(fds, 0)
	return err == nil && n > 0 && fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}
