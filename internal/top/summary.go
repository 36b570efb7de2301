package top

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"charm.land/lipgloss/v2"
	"github.com/charmbracelet/x/ansi"
	"github.com/dustin/go-humanize"

	"klogfs/internal/source/activity"
)

// summaryHeight returns the number of lines above the table. A low terminal needs them for rows.
func (m *model) summaryHeight() int {
	switch {
	case m.height < 6:
		return 0
	case m.height < 12:
		return 2
	}
	return 5
}

// summary returns the lines above the table.
func (m *model) summary() []string {
	lines := []string{m.title(), m.statusLine()}
	if m.table.sample == nil {
		return lines
	}
	return slices.Concat(lines, m.rateLines(&m.table.total), []string{""})[:m.summaryHeight()]
}

func (m *model) title() string {
	const command, clock = "klogfs top  ", time.TimeOnly
	about, at := "", ""
	if s := m.table.sample; s != nil {
		about, at = "  "+m.escape(string(s.Kind)), s.Started.Add(s.Elapsed).Local().Format(clock)
		if s.Mounted {
			about += ", mounted"
		}
	}
	name := strings.TrimRight(m.name(m.escape(m.opts.Name), max(m.width-len(command+about+clock)-2, 12)), " ")
	return m.spread(styleBold.Render(command+name)+styleQuiet.Render(about), styleQuiet.Render(at))
}

// statusLine describes the store, and begins with what is wrong.
func (m *model) statusLine() string {
	const patience = 2 * time.Second
	s := m.table.sample
	switch {
	case m.waited >= patience:
		return styleProblem.Render(fmt.Sprintf("no answer for %v; still waiting", m.waited.Truncate(time.Second)))
	case m.failure != nil:
		return styleProblem.Render(m.escape(m.failure.Error()) + "; still trying")
	case s == nil:
		return styleQuiet.Render("waiting for the first answer")
	}
	return strings.Join(m.status(s), styleQuiet.Render(m.dot))
}

func (m *model) status(s *activity.Sample) (parts []string) {
	for _, problem := range storeProblems(s) {
		parts = append(parts, styleProblem.Render(m.escape(problem)))
	}
	counts, left := m.table.states()
	for state := stateOffline; state > stateCleaning; state-- {
		text := humanize.Comma(counts[state]) + " " + state.String()
		if state == stateRecovering && left > 0 {
			text += ", " + longBytes(figure(left)) + " left"
		}
		if counts[state] > 0 {
			parts = append(parts, state.style().Render(text))
		}
	}
	if s.Mirror != nil && s.Mirror.Running { // otherwise the problems have its age, and the records are unknown
		parts = append(parts, "mirror lag "+mirrorLag(s.Mirror.Records, s.Mirror.Seconds))
	}
	if s.Endpoint != nil {
		parts = append(parts, endpointStatus(s.Endpoint)...)
	}
	parts = append(parts, plural(len(m.table.total.children), "topic", "topics"), plural(len(s.Partitions), "partition", "partitions"))
	if known(m.table.total.size) {
		parts = append(parts, longBytes(m.table.total.size))
	}
	if isReadingGroups(s) {
		parts = append(parts, styleNotice.Render("reading consumer groups"))
	}
	if s.Cleaner != nil && s.Cleaner.Passes > 0 {
		parts = append(parts, "cleaner freed "+longBytes(figure(s.Cleaner.FreedBytes)))
	}
	if n := counts[stateCleaning]; n > 0 { // last, because it comes and goes
		parts = append(parts, stateCleaning.style().Render(humanize.Comma(n)+" "+stateCleaning.String()))
	}
	return parts
}

func (s state) style() lipgloss.Style {
	switch {
	case s.isProblem():
		return styleProblem
	case s == stateOK:
		return styleQuiet
	}
	return styleNotice
}

func endpointStatus(e *activity.Endpoint) []string {
	return []string{plural(e.Connections, "connection", "connections"), plural(len(e.Groups), "active group", "active groups"), longBytes(figure(e.SentBytes)) + " sent"}
}

func mirrorLag(records int64, seconds float64) string {
	return fmt.Sprintf("%s, %v", plural(int(records), "record", "records"), time.Duration(seconds*float64(time.Second)).Round(time.Second))
}

// rateLines returns a line for what goes into a row, and one for what goes out.
func (m *model) rateLines(r *row) []string {
	line := func(label string, style lipgloss.Style, records, bytes float64, h *history) string {
		text := fmt.Sprintf("%s %5s records/s %9s/s  ", style.Bold(true).Render(label), shortCount(records), longBytes(bytes))
		if width := m.width - ansi.StringWidth(text); width > 0 {
			text += style.Render(m.sparkline(h, width))
		}
		return text
	}
	return []string{line("IN ", styleIn, r.in, r.inBytes, &r.inHistory), line("OUT", styleOut, r.out, r.outBytes, &r.outHistory)}
}
