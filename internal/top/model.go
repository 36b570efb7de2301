package top

import (
	"context"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"klogfs/internal/source"
	"klogfs/internal/source/activity"
)

// model is the state of the display. Only commands call the source, so the keys work while it hangs.
type model struct {
	ctx    context.Context
	source source.Sampler
	opts   Options
	*glyphs
	width, height int

	table table
	// sampling is set while the source is asked for a sample, and waited is how long that has taken.
	sampling bool
	waited   time.Duration
	// failure is the error of the last sample.
	failure error

	page     page
	unfolded map[string]bool // by topic
	// rows are the rows that pass the filter. first is the first one on the screen.
	rows          []*row
	cursor, first int
	// chosen is set once the user has chosen a row. Then the cursor stays with it when the order changes.
	chosen bool
	// typing is set while keys go to the filter.
	typing bool
	newest newestRecords
}

// page is what the screen shows below the summary.
type page int

const (
	pageTable page = iota
	pageDetails
	pageHelp
)

type (
	tickMsg   struct{}
	sampleMsg struct {
		sample *activity.Sample
		err    error
	}
)

func newModel(ctx context.Context, from source.Sampler, opts Options) *model {
	m := &model{ctx: ctx, source: from, opts: opts, glyphs: &utf8Glyphs, unfolded: map[string]bool{}}
	if opts.ASCII {
		m.glyphs = &asciiGlyphs
	}
	return m
}

// Init implements tea.Model.
func (m *model) Init() tea.Cmd { return m.tick() }

// Update implements tea.Model.
func (m *model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	var cmd tea.Cmd
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	case tea.KeyPressMsg:
		cmd = m.press(msg)
	case tea.PasteMsg:
		m.typeText(msg.Content)
	case tickMsg:
		cmd = m.tick()
	case sampleMsg:
		cmd = m.receive(msg)
	case newestMsg:
		m.newest = newestRecords{newestMsg: msg}
	}
	m.scroll()
	return m, tea.Batch(cmd, m.readNewest())
}

// tick asks for a sample, unless the last one is still awaited.
func (m *model) tick() tea.Cmd {
	next := tea.Tick(m.opts.Interval, func(time.Time) tea.Msg { return tickMsg{} })
	if m.sampling {
		m.waited += m.opts.Interval
		return next
	}
	m.sampling = true
	return tea.Batch(next, func() tea.Msg {
		s, err := m.source.Sample(m.ctx)
		return sampleMsg{s, err}
	})
}

func (m *model) receive(msg sampleMsg) tea.Cmd {
	m.sampling, m.waited, m.failure = false, 0, msg.err
	switch {
	case msg.err == nil:
		m.table.update(msg.sample)
		m.list()
	case m.table.sample == nil:
		return tea.Quit
	default:
		m.table.forgetRates()
	}
	return nil
}

// selected returns the row with the cursor, or nil if there are no rows.
func (m *model) selected() *row {
	if len(m.rows) == 0 {
		return nil
	}
	return m.rows[m.cursor]
}

// list sorts and filters the rows again.
func (m *model) list() {
	selected := m.selected()
	m.rows = m.table.list(&m.opts, m.unfolded)
	i := slices.Index(m.rows, selected)
	if i < 0 && m.page == pageDetails { // it was deleted
		m.page = pageTable
	}
	if i < 0 || !m.chosen {
		i = m.cursor
	}
	m.cursor = max(min(i, len(m.rows)-1), 0)
}

// scroll makes the cursor visible.
func (m *model) scroll() {
	visible := m.visibleRows()
	m.first = max(min(m.first, m.cursor, len(m.rows)-visible), m.cursor-visible+1, 0)
}
