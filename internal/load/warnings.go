package load

import (
	"bytes"
	"fmt"
	"sync"

	"klogfs/internal/base/diagnose"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// warn gives a warning, unless one with this message was given.
func (e *encoder) warn(in *Input, line int64, message, detail string) {
	if !e.warned[message] {
		e.warned[message] = true
		e.opts.Warn(warningText(in, line, message, detail))
	}
}

func warningText(in *Input, line int64, message, detail string) string {
	return fmt.Sprintf("%s: line %d: %s: %s", in.name, line, message, detail)
}

// oneAtATime makes the functions that report safe for concurrent use.
func oneAtATime(opts *Options) {
	var mu sync.Mutex
	warn := opts.Warn
	badLine := opts.BadLine
	opts.Warn = func(message string) {
		mu.Lock()
		defer mu.Unlock()
		warn(message)
	}
	opts.BadLine = func(err error) {
		mu.Lock()
		defer mu.Unlock()
		badLine(err)
	}
}

// warnAt gives a warning about a line of a chunk.
func (e *encoder) warnAt(c chunk, w produce.Warning) {
	if w.End > 0 && !e.warned[w.Message] {
		_, rest := c.cut(c.startOfLine(w.End))
		e.warn(c.in, rest.firstLine(), w.Message, w.Detail)
	}
}

// warnOf is like warnAt, for what package diagnose has found.
func (e *encoder) warnOf(c chunk, found ...diagnose.Warning) {
	for _, w := range found {
		e.warnAt(c, produce.Warning{End: w.End, Message: w.Message, Detail: w.Advice.ForCommand()})
	}
}

// warnOfStart warns if an input is probably not what the format expects.
func (e *encoder) warnOfStart(in *Input, start []byte) {
	c := chunk{in: in, text: start}
	switch s := &e.opts.Syntax; {
	case s.Format == format.TSV:
		e.warnOf(c, diagnose.TSV(start)...)
	case s.Format != format.Values:
	case e.opts.WarnOfRecords && looksLikeRecord(start):
		e.warn(in, 1, "the input looks like records in JSON, but each line is stored as a value", "add --format jsonl, or --format values if that is what you want")
	default:
		e.warnOf(c, diagnose.Values(start, s.Separator)...)
	}
}

// looksLikeRecord reports whether a text begins with a record as records.jsonl, kcat -J or rpk have it.
func looksLikeRecord(text []byte) bool {
	if text[0] != '{' {
		return false
	}
	size, _ := new(scanner).scan(text, true) // with a fault, it is no record
	line := appendCompact(nil, text[:size])
	return bytes.Contains(line, []byte(`"offset":`)) && new(format.Parser).Parse(format.JSONL, line, new(format.ProducerRecord)) == nil
}

// warnOfCRLF warns of the first line whose CR is kept.
func (e *encoder) warnOfCRLF(c chunk) {
	const crlf = "\r\n"
	if e.opts.Syntax.Format != format.Values || e.warned[diagnose.CRLF(0).Message] {
		return
	}
	if i := bytes.Index(c.text, []byte(crlf)); i >= 0 {
		e.warnOf(c, diagnose.CRLF(i+len(crlf)))
	}
}
