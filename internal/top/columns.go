package top

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"charm.land/lipgloss/v2"
)

// column is a column of the table, to the right of the names.
type column struct {
	// section is the heading above the title.
	section, title string
	// width includes the space before the column.
	width int
	// rank tells which columns a narrow terminal gets: those with the lowest.
	rank int
	// A column has the figure of an order, a history, or else the state.
	order   Order
	format  func(float64) string
	history func(*row) *history
}

var allColumns = []column{
	{section: "IN", title: "rec/s", width: 6, rank: 1, order: byIn, format: shortCount},
	{section: "IN", title: "B/s", width: 6, rank: 6, order: byInBytes, format: shortBytes},
	{section: "IN", width: 7, rank: 9, history: func(r *row) *history { return &r.inHistory }},
	{section: "OUT", title: "rec/s", width: 6, rank: 2, order: byOut, format: shortCount},
	{section: "OUT", title: "B/s", width: 6, rank: 8, order: byOutBytes, format: shortBytes},
	{section: "OUT", width: 7, rank: 10, history: func(r *row) *history { return &r.outHistory }},
	{title: "COMMITS", width: 8, rank: 11, order: byCommits, format: shortCount},
	{title: "SIZE", width: 6, rank: 5, order: bySize, format: shortBytes},
	{title: "LAG", width: 6, rank: 3, order: byLag, format: shortCount},
	{title: "MIRROR", width: 7, rank: 4, order: byMirrorLag, format: shortCount},
	{title: "STATE", width: len("  cleaning"), rank: 7},
}

const (
	headingHeight = 2
	// The width of the names includes the mark of a topic.
	leastName, mostName = 17, 50
	mostSparkline       = 32
)

// has reports whether the source has figures for a column. If it doesn't count reads, commits are in the column OUT.
func (m *model) has(o Order) bool {
	switch s := m.table.sample; o {
	case byOutBytes, byCommits:
		return s != nil && s.CountsReads()
	case byMirrorLag:
		return s != nil && s.Mirror != nil
	default:
		return true
	}
}

// layout returns the width of the names, and the columns that fit. Room that is left goes to the names, and then to
// the sparklines.
func (m *model) layout() (nameWidth int, columns []column) {
	columns = slices.DeleteFunc(slices.Clone(allColumns), func(c column) bool {
		return !m.has(c.order) && c.order != byOutBytes // its dashes show that bytes are unknown
	})
	longest, state := 0, &columns[len(columns)-1]
	for _, r := range m.rows {
		longest, state.width = max(longest, len("> ")+len(r.name)), max(state.width, len("  ")+len(r.state.String()))
	}
	room := m.width - leastName
	for i, c := range columns {
		if room -= c.width; c.format != nil && c.order == m.opts.Sort {
			columns[i].rank = 0
		}
	}
	for room < 0 && len(columns) > 1 {
		last := slices.MaxFunc(columns, func(a, b column) int { return cmp.Compare(a.rank, b.rank) })
		columns, room = slices.DeleteFunc(columns, func(c column) bool { return c.rank == last.rank }), room+last.width
	}
	nameWidth = max(leastName+min(min(max(longest, leastName), mostName)-leastName, room), 1)
	room -= nameWidth - leastName
	for i, c := range columns {
		if c.history != nil {
			columns[i].width = min(c.width+room/2, mostSparkline)
		}
	}
	return nameWidth, columns
}

// tableLines returns the heading and the visible rows.
func (m *model) tableLines() []string {
	nameWidth, columns := m.layout()
	lines := m.heading(nameWidth, columns)
	for i := m.first; i < min(m.first+m.visibleRows(), len(m.rows)); i++ {
		line := m.nameCell(m.rows[i], nameWidth, i == m.cursor)
		for _, c := range columns {
			line += m.cell(m.rows[i], &c)
		}
		lines = append(lines, line)
	}
	switch {
	case len(m.table.total.children) == 0:
		lines = append(lines, styleQuiet.Render("  no topics"))
	case len(m.rows) == 0:
		lines = append(lines, styleQuiet.Render("  no name contains "+m.escape(m.opts.Filter)+": esc clears the filter"))
	}
	return lines
}

func (m *model) heading(nameWidth int, columns []column) []string {
	title := func(text string, sorted bool) string { return styleBold.Underline(sorted).Render(text) }
	name := "TOPIC"
	if m.opts.Partitions {
		name = "PARTITION"
	}
	sections, titles := spaces(nameWidth), m.left("  "+title(name, m.opts.Sort == byName), nameWidth)
	width := 0
	for i, c := range columns {
		if c.format != nil {
			titles += spaces(c.width-len(c.title)) + title(c.title, c.order == m.opts.Sort)
		} else {
			titles += m.left("  "+title(c.title, false), c.width)
		}
		if width += c.width; c.section != "" && (i+1 == len(columns) || columns[i+1].section != c.section) {
			rule := strings.Repeat(m.rule, width-len(c.section)-2)
			sections, width = sections+" "+c.style().Bold(true).Render(c.section)+" "+c.style().Render(rule), 0
		}
	}
	return []string{sections, titles}
}

func (c *column) style() lipgloss.Style {
	if c.section == "IN" {
		return styleIn
	}
	return styleOut
}

func (m *model) nameCell(r *row, width int, selected bool) string {
	mark, name := m.closed, m.escape(r.name)
	switch {
	case r.part != nil && m.opts.Partitions:
		mark = " "
	case r.part != nil:
		mark, name = " ", "  partition "+strconv.Itoa(int(r.Partition))
	case m.unfolded[r.Topic]:
		mark = m.open
	}
	if name = m.name(name, width-2); selected {
		return stylePlain.Reverse(true).Render(mark + " " + name)
	}
	return styleQuiet.Render(mark) + " " + name
}

func (m *model) cell(r *row, c *column) string {
	switch {
	case c.history != nil:
		return " " + c.style().Render(m.sparkline(c.history(r), c.width-1))
	case c.format == nil:
		return "  " + r.state.style().Render(r.state.String())
	}
	v := c.order.of(r)
	text := fmt.Sprintf("%*s", c.width, c.format(v))
	if v > 0 {
		return text
	}
	return styleQuiet.Render(text)
}
