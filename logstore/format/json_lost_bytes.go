package format

import (
	"bytes"
	"slices"
	"unicode/utf8"

	"klogfs/batch"
)

// rpk prints U+FFFD for each byte that isn't UTF-8. If it was built before Go 1.27, it prints the escape \ufffd for such a byte, and the
// character itself without an escape. Other programs, such as Python, escape all characters outside of ASCII, so their \ufffd may be
// that character. A later rpk prints the character for both, and only control bytes beside it show that the data was binary.

var replacement = []byte("\ufffd")

// escapes tells which kinds of \uXXXX a line has.
type escapes struct {
	// replacementEnd is the position after the first \ufffd, or 0.
	replacementEnd int
	// hasText is set for a character that rpk doesn't escape.
	hasText bool
}

// note takes the character of an escape that ends at a position.
func (e *escapes) note(r rune, end int) {
	switch {
	case r < utf8.RuneSelf, r == '\u2028', r == '\u2029':
	case r != utf8.RuneError:
		e.hasText = true
	case e.replacementEnd == 0:
		e.replacementEnd = end
	}
}

// checkLostBytes returns an error if rpk has printed the line, and has replaced bytes of its record.
func (p *Parser) checkLostBytes(r *ProducerRecord) error {
	isEscaped := p.escapes.replacementEnd > 0
	at := p.escapes.replacementEnd - len(`\ufffd`)
	if !isEscaped {
		at = bytes.Index(p.line, replacement)
	}
	if at < 0 {
		return nil
	}
	isLost := isEscaped && !p.escapes.hasText || hasDamagedBinary(r)
	if !isLost || !rpkRecord().Match(p.line) {
		return nil
	}
	advice := forceAdvice("export the records with klogfs cat --format jsonl or kcat -J")
	return p.adviseAt(at, advice, "rpk has printed U+FFFD for binary data that isn't UTF-8, so those bytes are lost")
}

// hasDamagedBinary reports whether the key, the value or the value of a header has both U+FFFD and a control byte.
func hasDamagedBinary(r *ProducerRecord) bool {
	isDamaged := func(data []byte) bool {
		return bytes.Contains(data, replacement) && slices.ContainsFunc(data, isBinaryByte)
	}
	inHeader := slices.ContainsFunc(r.Headers, func(h batch.RecordHeader) bool { return isDamaged(h.Value) })
	return inHeader || isDamaged(r.Key) || isDamaged(r.Value)
}

// isBinaryByte reports whether c is a control byte that text doesn't have.
func isBinaryByte(c byte) bool {
	const escape = 0x1b // begins a color
	return c < ' ' && (c < '\t' || c > '\r') && c != escape
}
