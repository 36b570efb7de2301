package produce

import (
	"bytes"
	"fmt"
	"slices"
	"unicode/utf8"

	"klogfs/internal/base/diagnose"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/format"
)

// checkContainer refuses an input that has no lines. It looks at each write up to the first newline, because there may be none.
func (w *LineWriter) checkContainer(b []byte) error {
	if w.startChecked || w.place != goodLine || len(w.pending) >= diagnose.StartBytes {
		return nil
	}
	if problem := diagnose.Container(w.startWith(b, diagnose.StartBytes)); problem != nil {
		return w.refuseStart(problem)
	}
	return nil
}

// checkStart looks at the first lines. It refuses UTF-16, unless the lines are stored byte for byte.
func (w *LineWriter) checkStart(lines []byte) error {
	if w.startChecked {
		return nil
	}
	w.startChecked = true
	const sample = 64 << 10
	start := w.startWith(lines, sample)
	switch cause := usertext.CheckEncoding(start); {
	case cause != nil && w.syntax.Format != format.Values:
		return w.refuseStart(cause)
	case w.host == nil:
	case cause != nil:
		w.host.Warn(1, "the lines are stored byte for byte", cause.Error())
	default:
		w.warnOfStart(start)
	}
	return nil
}

func (w *LineWriter) warnOfStart(start []byte) {
	var all []diagnose.Warning
	switch w.syntax.Format {
	case format.Values:
		all = diagnose.Values(start, nil)
	case format.TSV:
		all = diagnose.TSV(start)
	default: // JSON is refused unless it is right
	}
	for _, found := range all {
		w.host.Warn(w.lines+countLines(start[:found.End-1])+1, found.Message, found.Advice.Mount)
	}
}

// startWith returns pending, followed by up to size bytes of a write.
func (w *LineWriter) startWith(b []byte, size int) []byte {
	b = b[:min(len(b), size)]
	if len(w.pending) == 0 {
		return b
	}
	return append(w.pending, b...) // pending keeps its length
}

// refuseStart returns the error for an input that is no text.
func (w *LineWriter) refuseStart(cause error) error {
	w.notText = fmt.Errorf("%w: %w", format.ErrInvalidLine, cause)
	return w.notText
}

// checkText refuses the rest of an input that is no text, from a position of a write on. It passes lines of text, because
// the input may be a log whose first entry was binary.
func (w *LineWriter) checkText(b []byte, from int) error {
	if w.notText == nil {
		return nil
	}
	start := w.pending
	for line := range bytes.Lines(b[from:]) {
		isWhole := bytes.HasSuffix(line, newline) // else it may end within a character
		if bytes.IndexByte(line, 0) >= 0 || isWhole && !utf8.Valid(slices.Concat(start, line)) {
			return w.badLine(b[:from], w.notText)
		}
		start = nil
		from += len(line)
	}
	return nil
}
