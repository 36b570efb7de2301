package format

import (
	"bytes"
	"unicode/utf8"

	"klogfs/batch"
	"klogfs/internal/base/usertext"
)

// Parser parses lines of text as records. It reuses its memory: a record is valid until the next
// call.
type Parser struct {
	line []byte
	pos  int // of the next byte to parse
	// unescaped holds keys and values that differ from their text in the line.
	unescaped []byte
	headers   []batch.RecordHeader
	// decoded is the line's field "decoded".
	decoded []byte
	origin  Origin
	// escapes is what the escapes of the line tell about its writer.
	escapes escapes
	checker *JSONChecker
}

// IsBlank reports whether a line without its newline has no record, and must be skipped.
func (f Format) IsBlank(line []byte) bool {
	for _, c := range usertext.TrimLine(line) {
		if c != ' ' && c != '\r' && (c != '\t' || f == TSV) { // a tab alone is an empty key and an empty value
			return false
		}
	}
	return f != Values
}

// Parse parses a line without its newline into r. It ignores a byte order mark and the CR of CRLF. If the line has no
// timestamp, r keeps its own.
func (p *Parser) Parse(f Format, line []byte, r *ProducerRecord) error {
	if f != TSV {
		f = JSONL
	}
	return p.ParseAs(&Syntax{Format: f}, line, r)
}

// Trim releases the last line, and the parser's own memory if it has grown large.
func (p *Parser) Trim() {
	const maxKept = 4 << 20
	p.line, p.decoded = nil, nil
	p.origin = Origin{}
	clear(p.headers[:cap(p.headers)])
	if cap(p.headers) > maxKept/64 {
		p.headers = nil
	}
	if cap(p.unescaped) > maxKept {
		p.unescaped = nil
	}
}

// parseTSV parses a key, a tab and a value in the text format of PostgreSQL's COPY.
func (p *Parser) parseTSV(s *Syntax, r *ProducerRecord) error {
	if !s.IsUTF8 && !utf8.Valid(p.line) {
		return p.notUTF8(`write binary data as \xHH`)
	}
	if cr := bytes.IndexByte(p.line, '\r'); cr >= 0 {
		return p.errorAt(cr, `carriage return; write it as \r, and end lines with LF or CRLF; tr '\r' '\n' converts lines that end with CR`)
	}
	tab := bytes.IndexByte(p.line, '\t')
	if tab < 0 && bytes.ContainsAny(p.line, ",;") {
		return p.adviseAt(len(p.line), commasAdvice, "missing tab between key and value")
	}
	if tab < 0 {
		return p.errorAt(len(p.line), "missing tab between key and value")
	}
	if more := bytes.IndexByte(p.line[tab+1:], '\t'); more >= 0 {
		return p.errorAt(tab+1+more, `second tab; a line has only a key and a value, `+
			`so remove other columns with cut -f 1,2, or write a tab in a value as \t`)
	}
	if err := p.checkQuotes(s, p.line[:tab], p.line[tab+1:]); err != nil {
		return err
	}
	var err error
	if r.Key, err = p.parseTSVField(0, tab); err != nil {
		return err
	}
	r.Value, err = p.parseTSVField(tab+1, len(p.line))
	return err
}

// tsvEscapes maps a character after a backslash to the character that both stand for.
var tsvEscapes = [256]byte{'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v', '\\': '\\'}

// parseTSVField parses the key or value between two positions of the line.
func (p *Parser) parseTSVField(from, to int) ([]byte, error) {
	b := p.line[from:to:to]
	i := bytes.IndexByte(b, '\\')
	if i < 0 {
		return b, nil
	}
	if string(b) == `\N` {
		return nil, nil
	}
	start := len(p.unescaped)
	for ; i >= 0; i = bytes.IndexByte(b, '\\') {
		p.unescaped = append(p.unescaped, b[:i]...)
		b = b[i+1:]
		if len(b) == 0 {
			return nil, p.errorAt(to-1, `backslash at the end; write a backslash as \\`)
		}
		c, n := tsvEscape(b)
		if n == 0 {
			r, _ := utf8.DecodeRune(b)
			return nil, p.adviseAt(to-len(b)-1, backslashAdvice, "unknown escape: backslash before %q", r)
		}
		p.unescaped = append(p.unescaped, c)
		b = b[n:]
	}
	p.unescaped = append(p.unescaped, b...)
	return p.unescaped[start:len(p.unescaped):len(p.unescaped)], nil
}

// tsvEscape decodes what follows a backslash. It returns the byte and the number of characters that
// encode it, which is 0 for an escape that the format doesn't have.
func tsvEscape(b []byte) (c byte, n int) {
	switch {
	case tsvEscapes[b[0]] != 0:
		return tsvEscapes[b[0]], 1
	case b[0] == 'x' && len(b) > 1 && hexDigits[b[1]] >= 0:
		c, n = byte(hexDigits[b[1]]), 2
		if len(b) > 2 && hexDigits[b[2]] >= 0 {
			c, n = c<<4|byte(hexDigits[b[2]]), 3
		}
		return c, n
	case b[0] >= '0' && b[0] <= '7':
		for n < min(len(b), 3) && b[n] >= '0' && b[n] <= '7' {
			c = c<<3 | (b[n] - '0')
			n++
		}
		if n < 3 || b[0] <= '3' { // else it is more than a byte
			return c, n
		}
	}
	return 0, 0
}

// hexDigits maps a hexadecimal digit to its value, and any other character to −1.
var hexDigits = func() (digits [256]int8) {
	for c := range digits {
		digits[c] = -1
	}
	for i, c := range []byte("0123456789") {
		digits[c] = int8(i)
	}
	for i := range int8(6) {
		digits['a'+i], digits['A'+i] = 10+i, 10+i
	}
	return digits
}()
