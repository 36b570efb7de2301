package produce

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"klogfs/internal/base/diagnose"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/format"
)

// checkStart refuses an input that has no lines. It also refuses UTF-16, unless the lines are stored byte for byte. It looks at
// each write up to the first newline, because there may be none.
func (w *LineWriter) checkStart(b []byte) error {
	if w.lines > 0 || w.place != goodLine || len(w.pending) >= diagnose.StartBytes {
		return nil
	}
	start := b[:min(len(b), diagnose.StartBytes)]
	if len(w.pending) > 0 {
		start = append(w.pending, start...) // pending keeps its length
	}
	if problem := diagnose.Container(start); problem != nil {
		return w.refuseStart(problem)
	}
	if w.syntax.Format == format.Values {
		return nil
	}
	if cause := usertext.CheckEncoding(start); cause != nil {
		return w.refuseStart(cause)
	}
	if hasOnlyCR(b) { // no line would end before the close, whose error shells ignore
		return w.refuseStart(errors.New(`the lines end with CR; convert them with tr '\r' '\n'`))
	}
	return nil
}

// hasOnlyCR reports whether a text goes on after a CR, and has no LF.
func hasOnlyCR(b []byte) bool {
	return bytes.IndexByte(b, '\n') < 0 && bytes.IndexByte(bytes.TrimRight(b, "\r"), '\r') >= 0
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
