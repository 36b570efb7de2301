package load

import (
	"bytes"
	"cmp"
	"fmt"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/format"
	"klogfs/logstore/produce"
)

// warn gives a warning, unless one with this message was given.
func (e *encoder) warn(in *Input, line int64, message, detail string) {
	if !e.warned[message] {
		e.warned[message] = true
		e.opts.Warn(fmt.Sprintf("%s: line %d: %s: %s", in.name, line, message, detail))
	}
}

// warnAt gives a warning about a line of a chunk.
func (e *encoder) warnAt(c chunk, w produce.Warning) {
	if w.End > 0 && !e.warned[w.Message] {
		_, rest := c.cut(c.startOfLine(w.End))
		e.warn(c.in, rest.firstLine(), w.Message, cmp.Or(w.CommandDetail, w.Detail))
	}
}

// checkStart refuses an input that is no text, and warns if it is probably not what the format expects.
func (e *encoder) checkStart(in *Input, start []byte) error {
	const gzipMagic, enough = "\x1f\x8b\x08", 64 << 10
	if bytes.HasPrefix(start, []byte(gzipMagic)) {
		return fmt.Errorf("%s: the input is compressed with gzip; pipe it through zcat", in.name)
	}
	if err := usertext.CheckEncoding(start); err != nil {
		return fmt.Errorf("%s: %w", in.name, err)
	}
	switch f := e.opts.Syntax.Format; {
	case f == format.TSV:
		e.warnAt(chunk{in: in, text: start}, produce.SpreadsheetWarning(start[:min(len(start), enough)]))
	case f != format.Values:
	case bytes.HasPrefix(start, []byte(usertext.BOM)):
		e.warn(in, 1, "a byte order mark is stored with the record", `to drop it, use sed '1s/^\xef\xbb\xbf//'`)
	case e.opts.WarnOfRecords && looksLikeRecord(start):
		e.warn(in, 1, "the input looks like records in JSON, but each line is stored as a value", "add --format jsonl, or --format values if that is what you want")
	}
	return nil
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
	const message, crlf = "the CR of CRLF is stored with the value", "\r\n"
	if e.opts.Syntax.Format != format.Values || e.warned[message] {
		return
	}
	if i := bytes.Index(c.text, []byte(crlf)); i >= 0 {
		e.warnAt(c, produce.Warning{End: i + len(crlf), Message: message, Detail: `to drop it, use sed 's/\r$//'`})
	}
}
