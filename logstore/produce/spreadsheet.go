package produce

import (
	"bytes"

	"klogfs/internal/base/diagnose"
	"klogfs/internal/base/usertext"
)

var tab = []byte("\t")

// SpreadsheetWarning returns a warning if the first lines in the format TSV look as a spreadsheet saves them. They are
// stored as they are, because a key or value may really look like that.
func SpreadsheetWarning(start []byte) Warning {
	if w := diagnose.HeaderRow(start, tab); w.End > 0 {
		return warningAt(w.End, w)
	}
	end := 0
	for line := range bytes.Lines(start) {
		end += len(line)
		key, value, _ := bytes.Cut(usertext.TrimLine(bytes.TrimSuffix(line, newline)), tab)
		if w := diagnose.Quotes(key, value, tab); w.Message != "" {
			return warningAt(end, w)
		}
	}
	return Warning{}
}
