// Package recording draws a shell session as an animated SVG image of a terminal.
//
// The animation uses only CSS, so it also runs in an img element. Without the animation, the image
// shows the whole session.
package recording

import (
	"bytes"
	"fmt"
	"html"
	"strings"
	"time"
	"unicode/utf8"
)

// Step is a command and what it has printed. The command can end with a comment, after two spaces.
type Step struct {
	Command, Output string
}

const (
	columns = 80
	prompt  = "$ "

	keyTime   = 25 * time.Millisecond  // to type a character
	enterTime = 300 * time.Millisecond // from the last character to the output
	readTime  = 700 * time.Millisecond // from each prompt to its first character
	endTime   = 5 * time.Second        // from the last output to the start of the next round
)

// line is a row of the terminal. Its times count from the start of the animation.
type line struct {
	// output is empty in a row with a prompt, and command and comment are empty in the others.
	output, command, comment string
	hasPrompt                bool
	// The row appears at shown. Its command is typed from typing to typed. The cursor leaves it at entered.
	shown, typing, typed, entered time.Duration
}

// SVG returns the image of a session. It returns an error if a line doesn't fit into 80 columns.
func SVG(steps []Step) ([]byte, error) {
	lines, total := schedule(steps)
	var style, body bytes.Buffer
	for row, l := range lines {
		if width(l.text()) > columns {
			return nil, fmt.Errorf("shorten this line to %d columns: %s", columns, l.text())
		}
		l.animate(&style, row, total)
		l.draw(&body, row)
	}
	return frame(len(lines), total, style.String(), body.String()), nil
}

// schedule returns the rows of a session, and the duration of the animation.
func schedule(steps []Step) ([]line, time.Duration) {
	var lines []line
	var now time.Duration
	for _, step := range steps {
		l := line{hasPrompt: true, command: step.Command, shown: now, typing: now + readTime}
		if i := strings.LastIndex(step.Command, "  # "); i >= 0 {
			l.command, l.comment = step.Command[:i+2], step.Command[i+2:]
		}
		l.typed = l.typing + time.Duration(width(l.typedText()))*keyTime
		l.entered = l.typed + enterTime
		now = l.entered
		lines = append(lines, l)
		for text := range strings.Lines(step.Output) {
			lines = append(lines, line{output: strings.TrimSuffix(text, "\n"), shown: now})
		}
	}
	return lines, now + endTime
}

// text returns everything in the row.
func (l line) text() string {
	if l.hasPrompt {
		return prompt + l.command + l.comment
	}
	return l.output
}

// typedText returns the part of the row that appears character by character. A comment appears with
// the prompt, so that it announces the command.
func (l line) typedText() string { return strings.TrimRight(l.command, " ") }

func width(text string) int { return utf8.RuneCountInString(text) }

// draw writes the elements of a row. A cover in the color of the background hides the part of the
// command that isn't typed yet.
func (l line) draw(w *bytes.Buffer, row int) {
	fmt.Fprintf(w, `<g id="r%d" transform="translate(%d %d)">`, row, margin, margin+row*rowHeight)
	if l.hasPrompt {
		drawText(w, "prompt", 0, strings.TrimSpace(prompt))
		drawText(w, "command", width(prompt), l.typedText())
		drawText(w, "comment", width(prompt+l.command), l.comment)
		fmt.Fprintf(w, `<rect class="cover" x="%d" width="%d" height="%d"/>`,
			width(prompt)*cellWidth, width(l.typedText())*cellWidth, rowHeight)
		fmt.Fprintf(w, `<rect class="cursor" x="%d" y="1" width="%d" height="%d"/>`, width(prompt)*cellWidth, cellWidth, rowHeight-2)
	}
	drawText(w, "output", 0, l.output)
	w.WriteString("</g>\n")
}

// drawText writes text at a column. It sets the length, because monospace fonts differ in width.
func drawText(w *bytes.Buffer, class string, column int, text string) {
	if text != "" {
		fmt.Fprintf(w, `<text class="%s" x="%d" y="%d" textLength="%d">%s</text>`,
			class, column*cellWidth, baseline, width(text)*cellWidth, html.EscapeString(text))
	}
}
