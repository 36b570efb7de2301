package top

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"charm.land/lipgloss/v2"
	"github.com/charmbracelet/x/ansi"
	"github.com/dustin/go-humanize"

	"klogfs/internal/base/usertext"
)

// The colors have a medium brightness, so that they can be read on a light and on a dark background.
var (
	stylePlain   = lipgloss.NewStyle()
	styleBold    = stylePlain.Bold(true)
	styleQuiet   = stylePlain.Foreground(lipgloss.ANSIColor(244))
	styleIn      = stylePlain.Foreground(lipgloss.ANSIColor(29))
	styleOut     = stylePlain.Foreground(lipgloss.ANSIColor(32))
	styleNotice  = stylePlain.Foreground(lipgloss.ANSIColor(166))
	styleProblem = styleBold.Foreground(lipgloss.ANSIColor(197))
)

// glyphs are the characters that depend on the terminal.
type glyphs struct {
	bars                                        []rune
	closed, open, rule, dot, more, arrows, fold string
}

var (
	utf8Glyphs  = glyphs{[]rune("▁▂▃▄▅▆▇"), "▸", "▾", "─", " · ", "…", "↑↓", "←→"}
	asciiGlyphs = glyphs{[]rune("_.-=+*#"), "+", "-", "-", " | ", "~", "j/k", "h/l"}
)

// sparkline draws the newest rates as bars. The highest bar stands for the highest of these rates.
func (g *glyphs) sparkline(h *history, width int) string {
	rates := h[max(len(h)-width, 0):]
	highest := slices.Max(rates)
	var b strings.Builder
	for _, rate := range rates {
		if rate <= 0 {
			b.WriteByte(' ')
		} else {
			b.WriteRune(g.bars[int(rate/highest*float32(len(g.bars)-1)+0.5)])
		}
	}
	return b.String()
}

// cut shortens a text that is wider than some columns.
func (g *glyphs) cut(s string, width int) string { return ansi.Truncate(s, width, g.more) }

// left returns a text with exactly so many columns.
func (g *glyphs) left(s string, width int) string {
	s = g.cut(s, width)
	return s + spaces(width-ansi.StringWidth(s))
}

// name is like left, but shortens the middle, because the names of topics and partitions often differ at their ends.
func (g *glyphs) name(s string, width int) string {
	if over := ansi.StringWidth(s) - width; over > 0 {
		s = g.cut(s, width-width/3) + ansi.TruncateLeft(s, over+width-width/3, "")
	}
	return g.left(s, width)
}

func spaces(n int) string { return strings.Repeat(" ", max(n, 0)) }

// escape returns a text that can't control a terminal. Characters that aren't printable get the escapes of Go.
func escape(s string, ascii bool) string {
	var b strings.Builder
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		if invalid := r == utf8.RuneError && size == 1; invalid || !unicode.IsPrint(r) || ascii && r > unicode.MaxASCII {
			quoted := strconv.QuoteToASCII(s[:size])
			b.WriteString(quoted[1 : len(quoted)-1])
		} else {
			b.WriteRune(r)
		}
		s = s[size:]
	}
	return b.String()
}

// shortCount and shortBytes return a figure in at most four characters.
func shortCount(v float64) string { return short(v, 1000, "kMGTPE") }

func shortBytes(v float64) string { return short(math.Round(v), 1024, "KMGTPE") }

func short(v, base float64, prefixes string) string {
	if !known(v) {
		return "-"
	}
	prefix := ""
	for i := 0; v >= 999.5 && i < len(prefixes); i++ {
		v, prefix = v/base, prefixes[i:i+1]
	}
	switch {
	case v > 0 && v < 0.05:
		return "<0.1"
	case v >= 9.95:
		return fmt.Sprintf("%.0f%s", v, prefix)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", v)+prefix, ".0")
}

// longBytes returns a size with its unit.
func longBytes(v float64) string {
	if !known(v) {
		return "- B"
	}
	return humanize.IBytes(uint64(math.Round(v)))
}

func plural(n int, one, many string) string {
	return humanize.Comma(int64(n)) + " " + usertext.Noun(n, one, many)
}
