package produce

import (
	"bytes"

	"klogfs/internal/base/diagnose"
	"klogfs/logstore/format"
)

// suspectStart is set for the first bytes of a key or value that noteSuspect must see. So other records cost only two lookups.
var suspectStart = func() (is [256]bool) {
	for c := range ' ' { // binary data
		is[c] = true
	}
	is["\ufffd"[0]] = true
	is['"'] = true
	return is
}()

func isSuspect(r *format.ProducerRecord) bool {
	return len(r.Value) > 0 && suspectStart[r.Value[0]] || len(r.Key) > 0 && (suspectStart[r.Key[0]] || r.Key[0] == '{' || r.Key[0] == '[')
}

// mayHaveQuotes reports whether a line of CSV may have quotes in a later column.
func (e *encodedLines) mayHaveQuotes(r *format.ProducerRecord) bool {
	return diagnose.IsOfCSV(e.syntax.Separator) && len(r.Value) > 0 && r.Value[0] != '{' && bytes.IndexByte(r.Value, '"') >= 0
}

// noteSuspect keeps the first lines whose key or value is probably not what the user means.
func (e *encodedLines) noteSuspect(line []byte, r *format.ProducerRecord, end int) {
	switch separator := e.syntax.Separator; e.syntax.Format {
	case format.TSV:
		e.note(spreadsheetQuotes, end, diagnose.Quotes(r.Key, r.Value, tab))
	case format.Values:
		if r.Key == nil {
			return
		}
		if cut := diagnose.CutKey(line, len(r.Key), separator); cut.Message != "" {
			e.note(cutKey, end, cut)
			return
		}
		e.note(spreadsheetQuotes, end, diagnose.Quotes(r.Key, r.Value, separator))
	case format.JSONL:
		e.noteReplaced(line, r, end)
	default: // the encoder checks the JSON
	}
}

// noteReplaced trusts the lines of klogfs, which keeps all bytes, and what an encoder has made.
func (e *encodedLines) noteReplaced(line []byte, r *format.ProducerRecord, end int) {
	for _, data := range [...][]byte{r.Key, r.Value} {
		w := diagnose.Replaced(data)
		if w.Message != "" && !bytes.Contains(line, []byte(`"timestampType"`)) && !bytes.Contains(line, []byte(`"decoded"`)) {
			e.note(replacedBytes, end, w)
		}
	}
}

// noteEmptyRow keeps the first line that has only separators.
func (e *encodedLines) noteEmptyRow(line []byte, end int) {
	separator := e.syntax.Separator
	if e.syntax.Format == format.TSV {
		separator = tab
	}
	if len(line) > 0 && len(separator) > 0 && line[0] == separator[0] {
		e.note(emptyRow, end, diagnose.EmptyRow(line, separator))
	}
}

// noteEncoding keeps the first line with a key whose text isn't UTF-8. The lines end at a position of the input.
func (e *encodedLines) noteEncoding(lines []byte, end int) {
	isText := e.syntax.Format == format.TSV || e.syntax.Format == format.Values && len(e.syntax.Separator) > 0
	if isText {
		w := diagnose.Encoding(lines, e.syntax.Separator)
		e.note(otherEncoding, end-len(lines)+w.End, w)
	}
}

// note keeps a warning for the line before a position, if it is the first of its kind.
func (e *encodedLines) note(kind, end int, w diagnose.Warning) {
	if w.Message != "" && e.warnings[kind].End == 0 {
		e.warnings[kind] = warningAt(end, w)
	}
}

var tab = []byte("\t")

// warningAt needs advice that applies both to a mount and to klogfs produce.
func warningAt(end int, w diagnose.Warning) Warning {
	return Warning{End: end, Message: w.Message, Detail: w.Advice.Mount}
}
