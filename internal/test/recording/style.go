package recording

import (
	"bytes"
	"fmt"
	"time"
)

// Sizes in pixels.
const (
	cellWidth = 9
	rowHeight = 21
	baseline  = 15
	margin    = 20
)

// document is the image without its rows. The terminal is dark on every page, and its border sets it
// off from a dark one.
const document = `<svg xmlns="http://www.w3.org/2000/svg" width="%[1]d" height="%[2]d" viewBox="0 0 %[1]d %[2]d" role="img" xml:space="preserve">
<!-- Generated from a tested session. Don't edit. -->
<style>
text { font: 15px ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace; white-space: pre }
.screen { fill: #161b22; stroke: #3d444d }
.prompt { fill: #56d364 }
.command { fill: #f0f6fc }
.comment { fill: #9198a1 }
.output { fill: #79c0ff }
.cover { fill: #161b22; opacity: 0; transform-box: fill-box; transform-origin: right }
.cursor { fill: #f0f6fc; opacity: 0 }
@media (prefers-reduced-motion: no-preference) {
g, .cover, .cursor { animation: %[5]dms step-end infinite }
%[6]s}
</style>
<rect class="screen" x="0.5" y="0.5" width="%[3]d" height="%[4]d" rx="8"/>
%[7]s</svg>
`

// frame returns the image with the styles and the elements of its rows.
func frame(rows int, total time.Duration, style, body string) []byte {
	w, h := columns*cellWidth+2*margin, rows*rowHeight+2*margin
	return fmt.Appendf(nil, document, w, h, w-1, h-1, total.Milliseconds(), style, body)
}

// animate writes the CSS that shows a row and types its command. All animations last for the whole
// session, so that they repeat together.
func (l line) animate(w *bytes.Buffer, row int, total time.Duration) {
	at := func(t time.Duration) string { return fmt.Sprintf("%.2f%%", 100*t.Seconds()/total.Seconds()) }
	fmt.Fprintf(w, "#r%d { animation-name: row%[1]d }\n", row)
	fmt.Fprintf(w, "@keyframes row%d { 0%% { opacity: 0 } %s { opacity: 1 } }\n", row, at(l.shown))
	if !l.hasPrompt {
		return
	}
	keys := width(l.typedText())
	typing := fmt.Sprintf("%s { opacity: 1; transform: none; animation-timing-function: steps(%d) }", at(l.typing), keys)
	fmt.Fprintf(w, "#r%d .cover { animation-name: cover%[1]d }\n", row)
	fmt.Fprintf(w, "@keyframes cover%d { 0%% { opacity: 1 } %s %s { opacity: 1; transform: scaleX(0) } }\n", row, typing, at(l.typed))
	fmt.Fprintf(w, "#r%d .cursor { animation-name: cursor%[1]d }\n", row)
	fmt.Fprintf(w, "@keyframes cursor%d { 0%% { opacity: 1 } %s %s { opacity: 1; transform: translateX(%dpx) } %s { opacity: 0 } }\n",
		row, typing, at(l.typed), keys*cellWidth, at(l.entered))
}
