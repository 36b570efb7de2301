package load

import (
	"bytes"
	"sort"
)

// A place is a position in an input.
type place struct {
	line int64
	// column is the number of bytes before it in its line.
	column int
}

// after returns the place after a text that begins here.
func (p place) after(text []byte) place {
	if last := bytes.LastIndexByte(text, '\n'); last >= 0 {
		return place{p.line + int64(bytes.Count(text, newline)), len(text) - last - 1}
	}
	return place{p.line, p.column + len(text)}
}

// A document is the JSON of one record in an input.
type document struct {
	place
	lastLine int64
	// text is valid until the next block is added.
	text    []byte
	inArray bool
	// endsInLine is set if it is in an array, or if more follows in its last line.
	endsInLine bool
}

// appendLine appends a document as a line without a newline. One that is a line already stays as it is, because a topic
// may store its text.
func appendLine(dst, text []byte) []byte {
	if bytes.IndexByte(text, '\n') < 0 {
		return append(dst, text...)
	}
	return appendCompact(dst, text)
}

// locate returns the line of the input and the byte in it, both counted from 1, for a position in the result of appendLine.
func (d *document) locate(at int) (line int64, number int) {
	if d.lastLine > d.line {
		var compact []byte
		at = sort.Search(len(d.text), func(i int) bool {
			compact = appendCompact(compact[:0], d.text[:i+1])
			return len(compact) > at
		})
	}
	p := d.after(d.text[:min(at, len(d.text))])
	return p.line, p.column + 1
}
