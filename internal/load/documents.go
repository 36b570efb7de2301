package load

import (
	"bytes"
	"errors"

	"klogfs/internal/base/diagnose"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/format"
)

// documents makes a line of each JSON document of an input, and of each element of an array that lists records. It keeps
// only the document that hasn't ended yet.
type documents struct {
	f *file
	// text is the input that isn't split yet, and place is where it begins. It is the end of buf.
	text, buf []byte
	place
	// final is set if text is the end of the input.
	final   bool
	scanner scanner
	array   arrayState
	// arrayLine is where the array began.
	arrayLine int64
	skip      skipping
	// size and count are those of the last chunk. The next one is probably alike.
	size, count int
}

func newDocuments(f *file, line int64) *documents { return &documents{f: f, place: place{line: line}} }

// add adds a copy of the next part of the input.
func (d *documents) add(text []byte, final bool) {
	d.buf = append(append(d.buf[:0], d.text...), text...)
	d.text, d.final = d.buf, final
}

// split returns the documents that are complete, up to the first fault. After one, it goes on where it can.
func (d *documents) split() (c chunk, bad *LineError) {
	c = chunk{in: d.f.in, text: make([]byte, 0, d.size+d.size/8), documents: make([]document, 0, d.count+d.count/8)}
	for more := true; more && bad == nil; {
		more, bad = d.next(&c)
	}
	d.size, d.count, c.lines = len(c.text), len(c.documents), len(c.documents)
	if bad != nil {
		if mayBeCSV(c, bad) {
			bad.Reason += "; if it is a spreadsheet, " + diagnose.CSVRecipe
		}
		c = c.withoutLine(bad.Line)
	}
	return c, bad
}

// mayBeCSV reports whether a fault follows a word, a number or a string in its line.
func mayBeCSV(c chunk, bad *LineError) bool {
	if len(c.documents) == 0 || !errors.Is(bad, format.ErrInvalidLine) {
		return false
	}
	last := c.documents[len(c.documents)-1]
	return last.line == bad.Line && !last.inArray && last.text[0] != '{' && last.text[0] != '['
}

// next takes a document, or a bracket or comma of an array. It reports false if it needs more text.
func (d *documents) next(c *chunk) (more bool, bad *LineError) {
	d.skipFaulty()
	if d.skipSpace(); len(d.text) == 0 {
		return false, d.checkEnd()
	}
	if taken, fault := d.takePunctuation(); fault != nil {
		return false, d.blame(fault)
	} else if taken {
		return true, nil
	}
	size, fault := d.scanner.scan(d.text, d.final)
	var tooLong error
	if size == 0 && fault == nil {
		tooLong = d.f.checkLength(d.text)
	}
	switch waits := size == 0 && fault == nil && tooLong == nil; {
	case d.array == noArray && d.text[0] == '[' && d.listsRecords(size, waits):
		d.openArray()
	case fault != nil:
		return false, d.blame(fault)
	case tooLong != nil:
		bad = &LineError{File: d.f.in.name, Line: d.line, Reason: tooLong.Error(), Err: tooLong}
		d.giveUp(skipDocument)
		return false, bad
	case waits:
		return false, nil
	default:
		d.take(c, size)
	}
	return true, nil
}

// take adds the next size bytes to a chunk, as a document.
func (d *documents) take(c *chunk, size int) {
	doc := document{place: d.place, text: d.text[:size], inArray: d.array != noArray}
	d.advance(size)
	rest := bytes.TrimLeft(d.text, " \t\r")
	doc.lastLine, doc.endsInLine = d.line, doc.inArray || len(rest) == 0 && !d.final || len(rest) > 0 && rest[0] != '\n'
	c.text, c.documents = append(appendLine(c.text, doc.text), '\n'), append(c.documents, doc)
	if doc.inArray {
		d.array = afterElement
	}
}

func (d *documents) advance(size int) {
	d.place, d.text = d.after(d.text[:size]), d.text[size:]
	d.scanner.reset()
}

// skipSpace also skips a byte order mark at the start of a line, where cat has joined files.
func (d *documents) skipSpace() {
	for len(d.text) > 0 {
		switch c := d.text[0]; {
		case c == '\n':
			d.text, d.place = d.text[1:], place{line: d.line + 1}
		case isSpace(c):
			d.text, d.column = d.text[1:], d.column+1
		case d.column == 0 && bytes.HasPrefix(d.text, []byte(usertext.BOM)):
			d.text = d.text[len(usertext.BOM):]
		default:
			return
		}
	}
}

func (d *documents) invalid(line int64, number int, reason string) *LineError {
	return &LineError{File: d.f.in.name, Line: line, Byte: number, Reason: reason, Err: format.ErrInvalidLine, inArray: d.array != noArray}
}
