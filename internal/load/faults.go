package load

import "bytes"

// skipping says how much of the input a dry run drops after a fault.
type skipping int

const (
	skipNothing skipping = iota
	skipLine
	// skipDocument drops all before the next line that begins with an opening bracket.
	skipDocument
	// skipRest is for an array: after a fault, nothing tells its elements from their parts.
	skipRest
)

// blame returns the error for a fault in the document that the text begins with, and gives that document up.
func (d *documents) blame(f *fault) (bad *LineError) {
	at, skip := d.after(d.text[:f.at]), skipDocument
	switch {
	case d.array == noArray && at.line > d.line && isCutLine(d.text):
		bad, skip = d.invalid(d.line, 0, "the line ends within a JSON document, and the next lines don't complete it"), skipLine
	case f.at == len(d.text):
		bad = d.invalid(d.line, 0, f.reason)
	case at.line == d.line:
		bad, skip = d.invalid(at.line, at.column+1, f.reason), skipLine
	default:
		bad = d.invalid(at.line, at.column+1, f.reason)
	}
	if d.array != noArray && d.f.e.opts.DryRun && f.at < len(d.text) {
		bad.Reason += "; the rest of the file is not checked"
	}
	d.giveUp(skip)
	return bad
}

// isCutLine reports whether a broken document is rather a line of JSONL that lacks its end than one with several lines.
func isCutLine(text []byte) bool {
	first, rest, _ := bytes.Cut(text, newline)
	rest = bytes.TrimLeft(rest, "\r\n")
	if len(rest) == 0 || isSpace(rest[0]) {
		return false
	}
	return rest[0] == '{' || len(bytes.TrimRight(first, space)) > 1
}

func (d *documents) giveUp(skip skipping) {
	if d.array != noArray {
		skip = skipRest
	}
	d.advance(1) // so that the document isn't found again
	d.skip, d.array = skip, noArray
}

// skipFaulty drops what giveUp has given up, as far as the text goes.
func (d *documents) skipFaulty() {
	for d.skip != skipNothing && len(d.text) > 0 {
		if opens := d.text[0] == '{' || d.text[0] == '['; d.column == 0 && (d.skip == skipLine || d.skip == skipDocument && opens) {
			d.skip = skipNothing
		} else if end := bytes.IndexByte(d.text, '\n'); end >= 0 {
			d.advance(end + 1)
		} else {
			d.advance(len(d.text))
		}
	}
}
