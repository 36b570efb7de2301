package top

import (
	"fmt"
	"strings"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"
)

// View implements tea.Model.
func (m *model) View() tea.View {
	v := tea.NewView(strings.Join(m.screen(), "\n"))
	v.AltScreen = true
	return v
}

// screen returns exactly as many lines as the terminal has, none of them too wide.
func (m *model) screen() []string {
	lines := m.summary()
	switch {
	case m.page == pageHelp:
		lines = append([]string{m.title(), ""}, m.help()...)
	case m.table.sample == nil:
	case m.page == pageDetails:
		lines = append([]string{m.title(), m.statusLine()}, m.details(m.selected())...)
		lines = lines[:min(len(lines), max(m.height-2, 0))] // an empty line above the keys
	default:
		lines = append(lines, m.tableLines()...)
	}
	screen := make([]string, max(m.height, 0))
	copy(screen, lines)
	if m.height > 1 {
		screen[m.height-1] = m.keysLine()
	}
	for i, line := range screen {
		screen[i] = m.cut(strings.TrimRight(line, " "), m.width)
	}
	return screen
}

// visibleRows returns how many rows of the table fit on the screen.
func (m *model) visibleRows() int { return max(m.height-m.summaryHeight()-headingHeight-1, 1) }

// spread returns a line with a text at each end. The right one is left out if they don't fit.
func (m *model) spread(left, right string) string {
	if gap := m.width - ansi.StringWidth(left) - ansi.StringWidth(right); gap >= 2 {
		return left + spaces(gap) + right
	}
	return left
}

// keysLine returns the last line of the screen.
func (m *model) keysLine() string {
	filter := m.escape(m.opts.Filter)
	switch {
	case m.typing:
		return styleBold.Render("filter: ") + filter + stylePlain.Reverse(true).Render(" ") + "  " + m.keys(m.width, "enter keep", "esc clear")
	case m.page == pageHelp:
		return m.keys(m.width, "esc back", "q quit")
	case m.page == pageDetails:
		return m.keys(m.width, "esc back", m.arrows+" other rows", "? help", "q quit")
	}
	sort, other, position := "s sort: "+m.opts.Sort.String(), "p partitions", ""
	if m.opts.Reverse {
		sort += ", reversed"
	}
	if m.opts.Partitions {
		other = "p topics"
	}
	if filter != "" {
		filter = ": " + filter
	}
	if len(m.rows) > m.visibleRows() {
		position = fmt.Sprintf("  %d/%d", m.cursor+1, len(m.rows))
	}
	keys := []string{"q quit", "? help", sort, "/ filter" + filter, "enter details", other}
	if !m.opts.Partitions {
		keys = append(keys, m.fold+" fold")
	}
	return m.spread(m.keys(m.width-len(position), keys...), styleQuiet.Render(strings.TrimSpace(position)))
}

// keys returns those of some keys that fit. Each is followed by a space and what it does.
func (m *model) keys(width int, keys ...string) (line string) {
	for i, k := range keys {
		key, action, _ := strings.Cut(k, " ")
		if i > 0 && ansi.StringWidth(line+k) > width {
			break
		}
		line += styleBold.Render(key) + " " + styleQuiet.Render(action) + "  "
	}
	return strings.TrimRight(line, " ")
}

func (m *model) help() (lines []string) {
	out := "records that consumer groups commit; bytes are known only in a mount"
	if m.has(byOutBytes) && m.table.sample.Mounted {
		out = "records and bytes that programs read through this mount"
	} else if m.has(byOutBytes) {
		out = "records and bytes that clients fetch"
	}
	for _, entry := range [][2]string{
		{m.arrows, "choose a row; also PgUp, PgDn, Home, End"},
		{m.fold + " space", "hide or show the partitions of a topic"},
		{"p", "list partitions instead of topics, and back"},
		{"enter", "details: consumer groups, problems, the newest records"},
		{"s S r", "sort by the next or previous column; reverse the order"},
		{"/ esc", "filter by name; clear the filter"},
		{"q", "quit"},
		{},
		{"IN", "records and bytes that are appended, each second"},
		{"OUT", out},
		{string(m.bars), "records a second over time; each line has its own scale"},
		{"COMMITS", "records a second that consumer groups commit"},
		{"SIZE", "bytes of the log on disk"},
		{"LAG", "records that the slowest consumer group has not committed"},
		{"MIRROR", "records that the mirror has not copied"},
		{"-", "unknown"},
	} {
		lines = append(lines, styleBold.Render(m.left(entry[0], 11))+entry[1])
	}
	return lines
}

func (m *model) escape(s string) string { return escape(s, m.opts.ASCII) }
