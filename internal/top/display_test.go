package top

import (
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"

	"klogfs/internal/source"
)

// display drives a model as a program does, but it runs each command at once and keeps the time itself.
type display struct {
	*model
	t    *testing.T
	quit bool
}

func newDisplay(t *testing.T, source source.Sampler, opts Options, width, height int) *display {
	opts.Name, opts.Interval = "/mnt/log", time.Nanosecond
	d := &display{model: newModel(t.Context(), source, opts), t: t}
	d.send(tea.WindowSizeMsg{Width: width, Height: height})
	return d
}

func (d *display) send(msg tea.Msg) {
	_, cmd := d.Update(msg)
	d.run(cmd)
}

func (d *display) run(cmd tea.Cmd) {
	if cmd == nil {
		return
	}
	switch msg := cmd().(type) {
	case tickMsg: // refresh sends it
	case tea.QuitMsg:
		d.quit = true
	case tea.BatchMsg:
		for _, cmd := range msg {
			d.run(cmd)
		}
	default:
		d.send(msg)
	}
}

// refresh lets n intervals pass.
func (d *display) refresh(n int) *display {
	for range n {
		d.send(tickMsg{})
	}
	return d
}

// press presses keys, which are separated by spaces.
func (d *display) press(keys string) *display {
	codes := map[string]rune{
		"up": tea.KeyUp, "down": tea.KeyDown, "left": tea.KeyLeft, "right": tea.KeyRight, "pgdown": tea.KeyPgDown, "end": tea.KeyEnd,
		"enter": tea.KeyEnter, "esc": tea.KeyEscape, "space": tea.KeySpace, "backspace": tea.KeyBackspace,
	}
	for key := range strings.FieldsSeq(keys) {
		if code, ok := codes[key]; ok {
			d.send(tea.KeyPressMsg{Code: code})
		} else {
			d.send(tea.KeyPressMsg{Code: []rune(key)[0], Text: key})
		}
	}
	return d
}

// text returns the screen without styles.
func (d *display) text() string {
	var b strings.Builder
	for line := range strings.SplitSeq(ansi.Strip(d.View().Content), "\n") {
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}

func (d *display) checkShows(texts ...string) {
	d.t.Helper()
	for _, text := range texts {
		if !strings.Contains(d.text(), text) {
			d.t.Errorf("the screen doesn't have %q:\n%s", text, d.text())
		}
	}
}

// names returns the names of the rows. The selected one is in brackets.
func (d *display) names() string {
	var names []string
	for _, r := range d.rows {
		if r == d.selected() {
			names = append(names, "["+r.name+"]")
		} else {
			names = append(names, r.name)
		}
	}
	return strings.Join(names, " ")
}
