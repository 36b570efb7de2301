package load

import (
	"bytes"
	"time"

	"klogfs/logstore/format"
)

var newline = []byte("\n")

// A chunk is some lines that are stored together. It knows where they are in their input.
type chunk struct {
	in *Input
	// text has the lines, each with its newline. lines is their number.
	text  []byte
	lines int
	// before is the number of lines of the input before text. It is not used if there are documents.
	before int64
	// documents has an entry for each line, if the lines were made of JSON documents.
	documents []document

	encoded encoded
	// sent is when the chunk began to go to a cluster. It is zero if the storer has to do that.
	sent time.Time
	// buffer is free once the chunk is stored.
	buffer []byte
}

// cut cuts the chunk at the start of a line. Only the head can have the buffer, and only if the tail is empty.
func (c chunk) cut(at int) (head, tail chunk) {
	if at == len(c.text) {
		return c, chunk{}
	}
	n := bytes.Count(c.text[:at], newline)
	head = chunk{in: c.in, text: c.text[:at], lines: n, before: c.before}
	tail = chunk{in: c.in, text: c.text[at:], lines: c.lines - n, before: c.before + int64(n)}
	if c.documents != nil {
		head.documents, tail.documents = c.documents[:n], c.documents[n:]
	}
	return head, tail
}

// cutAfter is like cut, after at most a number of lines.
func (c chunk) cutAfter(lines int) (head, tail chunk) {
	if c.lines <= lines {
		return c, chunk{}
	}
	at := 0
	for range lines {
		at = c.endOfLine(at)
	}
	return c.cut(at)
}

// startOfLine returns the start of the line that ends before a position.
func (c chunk) startOfLine(end int) int { return bytes.LastIndexByte(c.text[:end-1], '\n') + 1 }

// endOfLine returns the position after the line that has a position, or after the last line.
func (c chunk) endOfLine(at int) int {
	at = min(at, len(c.text)-1)
	return at + bytes.IndexByte(c.text[at:], '\n') + 1
}

// firstLine and lastLine return the numbers that these lines have in the input.
func (c chunk) firstLine() int64 {
	if c.documents != nil {
		return c.documents[0].line
	}
	return c.before + 1
}

func (c chunk) lastLine() int64 {
	if c.documents != nil {
		return c.documents[c.lines-1].lastLine
	}
	return c.before + int64(c.lines)
}

// endsInLine reports whether the number of the last line is not enough to go on after the chunk.
func (c chunk) endsInLine() bool { return c.documents != nil && c.documents[c.lines-1].endsInLine }

// withoutLine returns the chunk without the last documents that begin in a bad line. Those of an array stay, because the
// whole input may be one line.
func (c chunk) withoutLine(line int64) chunk {
	end := len(c.text)
	for i := len(c.documents) - 1; i >= 0 && c.documents[i].line == line && !c.documents[i].inArray; i-- {
		end = c.startOfLine(end)
	}
	c, _ = c.cut(end)
	return c
}

// records counts the lines that aren't blank.
func (c chunk) records(s *format.Syntax) (n int64) {
	for line := range bytes.Lines(c.text) {
		if !s.IsBlank(line[:len(line)-1]) {
			n++
		}
	}
	return n
}

// refusal returns the error for the first line.
func (c chunk) refusal(cause error) *LineError {
	e := &LineError{File: c.in.name, Line: c.firstLine(), Err: cause}
	e.inArray = c.documents != nil && c.documents[0].inArray
	e.Reason, e.Byte = reasonOf(cause)
	if e.Byte > 0 && c.documents != nil {
		e.Line, e.Byte = c.documents[0].locate(e.Byte - 1)
	}
	return e
}
