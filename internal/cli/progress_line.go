package cli

import (
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"klogfs/internal/base/usertext"
)

// progressLine is the last line of a terminal. What is written to it appears above that line.
type progressLine struct {
	isCovered atomic.Bool // by the display of top
	out       io.Writer
	terminal  descriptor // nil if out is no terminal, or can't erase a line
	quotas    seenQuotas

	mu    sync.Mutex
	shown bool
}

// progressLineOf returns the one line of a command, on its standard error.
func progressLineOf(c *cli.Context) *progressLine { return c.App.Metadata[progressKey].(*progressLine) }

const progressKey = "progress"

func newProgressLine(out io.Writer) *progressLine {
	if isTerminal(out) && os.Getenv("TERM") != "dumb" {
		return &progressLine{out: out, terminal: rawOutput(out).(descriptor)}
	}
	return &progressLine{out: out}
}

const eraseLine = "\r\x1b[K"

// Write erases the line, and writes a message.
func (l *progressLine) Write(b []byte) (int, error) { return l.above(l.out).Write(b) }

// above returns a writer that erases the line before it writes to w, which may be the same terminal.
func (l *progressLine) above(w io.Writer) io.Writer { return aboveLine{l, w} }

type aboveLine struct {
	line *progressLine
	out  io.Writer
}

func (a aboveLine) Write(b []byte) (int, error) {
	a.line.mu.Lock()
	defer a.line.mu.Unlock()
	a.line.eraseLocked()
	return a.out.Write(b)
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
	text = fitLine(usertext.Escape(text), usertext.Escape(l.quotas.suffix()), width-1)
	fmt.Fprint(rawOutput(l.out), eraseLine, text)
	l.shown = true
}

// fitLine joins a text and a suffix. If they are too long, it shortens the text first.
func fitLine(text, suffix string, width int) string {
	suffix = suffix[:min(len(suffix), width)]
	text = text[:min(len(text), width-len(suffix))]
	return strings.ToValidUTF8(text, "") + strings.ToValidUTF8(suffix, "") // a cut may split a character
}
