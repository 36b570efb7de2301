package format

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// isJSON reports whether b is one JSON value in UTF-8 that is nested at most MaxDepth levels deep.
func isJSON(b []byte) bool {
	var c JSONChecker
	return c.Check(b)
}

// A JSONChecker checks JSON. It is not safe for concurrent use.
type JSONChecker struct {
	// members has those of the outermost object, and after them those of earlier texts. count is the number of the former.
	members []member
	count   int
	// hasBreaks is set if the last text has other white space than blanks.
	hasBreaks bool
}

// NewJSONChecker returns a checker that notes the members of objects. It is faster if the next object has the same names.
func NewJSONChecker() *JSONChecker { return &JSONChecker{members: make([]member, 0, 8)} }

// Check reports whether b is one JSON value in UTF-8 that is nested at most MaxDepth levels deep.
func (c *JSONChecker) Check(b []byte) bool {
	return c.skipSpace(b, c.endOfValue(b, 0)) == len(b)
}

// endOfValue returns the position after the value that follows another position, or -1 if it isn't valid.
func (c *JSONChecker) endOfValue(b []byte, at int) int {
	c.count = 0
	c.hasBreaks = false
	return c.skipValue(b, c.skipSpace(b, at), 0)
}

func isSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r') }

// byteAt returns 0 for a position outside of b.
func byteAt(b []byte, at int) byte {
	if uint(at) < uint(len(b)) {
		return b[at]
	}
	return 0
}

// The functions below return the position after what they skip, or -1 if that isn't valid.

// skipSpace passes -1 on.
func (c *JSONChecker) skipSpace(b []byte, at int) int {
	for ; uint(at) < uint(len(b)) && isSpace(b[at]); at++ {
		c.hasBreaks = c.hasBreaks || b[at] != ' '
	}
	return at
}

// skipValue skips a value within so many objects and arrays.
func (c *JSONChecker) skipValue(b []byte, at, depth int) int {
	switch first := byteAt(b, at); {
	case first == '"':
		if at = skipPlain(b, at+1); byteAt(b, at) == '"' {
			return at + 1
		}
		return skipString(b, at)
	case first == '{' && depth < MaxDepth:
		return c.skipObject(b, at, depth+1)
	case first == '[' && depth < MaxDepth:
		return c.skipArray(b, at, depth+1)
	case first > '9':
		return skipLiteral(b, at)
	case first >= '-':
		return skipNumber(b, at)
	}
	return -1
}

func (c *JSONChecker) skipArray(b []byte, at, depth int) int {
	at = c.skipSpace(b, at+1)
	if byteAt(b, at) == ']' {
		return at + 1
	}
	for {
		at = c.skipSpace(b, c.skipValue(b, at, depth))
		switch byteAt(b, at) {
		case ']':
			return at + 1
		case ',':
			at = c.skipSpace(b, at+1)
		default:
			return -1
		}
	}
}

func (c *JSONChecker) skipObject(b []byte, at, depth int) int {
	if end := c.skipSpace(b, at+1); byteAt(b, end) == '}' {
		return end + 1
	}
	isNoted := depth == 1 && c.members != nil
	for {
		if isNoted {
			if at = c.skipKnown(b, at); b[at] == '}' {
				return at + 1
			}
		}
		start := at + 1 // after the bracket or comma
		name := c.skipSpace(b, start)
		if byteAt(b, name) != '"' {
			return -1
		}
		nameEnd := skipPlain(b, name+1)
		if byteAt(b, nameEnd) != '"' {
			nameEnd = skipString(b, nameEnd) - 1
		}
		if at = c.skipSpace(b, nameEnd+1); nameEnd < 0 || byteAt(b, at) != ':' {
			return -1
		}
		at = c.skipSpace(b, at+1)
		if isNoted {
			c.note(b, start, name, nameEnd, at)
		}
		at = c.skipSpace(b, c.skipValue(b, at, depth))
		if next := byteAt(b, at); next == '}' {
			return at + 1
		} else if next != ',' {
			return -1
		}
	}
}

// skipPlain skips whole or partial words of ASCII that needs no escapes. It may stop early near the end of b.
func skipPlain(b []byte, at int) int {
	for ; at <= len(b)-8; at += 8 {
		w := binary.LittleEndian.Uint64(b[at : at+8])
		// The first term finds quotation marks and control characters. A borrow can only set bits after the first special byte.
		if found := ((w ^ 2*ones - 0x21*ones) | (w ^ '\\'*ones - ones) | w) & highs; found != 0 {
			return at + bits.TrailingZeros64(found)>>3
		}
	}
	return at
}

// skipDigitWords is like skipPlain, for digits.
func skipDigitWords(b []byte, at int) int {
	for ; at <= len(b)-8; at += 8 {
		w := binary.LittleEndian.Uint64(b[at:at+8]) ^ '0'*ones
		if found := (w + (0x80-10)*ones | w) & highs; found != 0 {
			return at + bits.TrailingZeros64(found)>>3
		}
	}
	return at
}

// skipString skips the rest of a string.
func skipString(b []byte, at int) int {
	for from := at; ; {
		switch at = indexSpecial(b, at); {
		case at < len(b) && b[at] == '"' && utf8.Valid(b[from:at]):
			return at + 1
		case at+1 >= len(b) || b[at] != '\\':
			return -1
		case jsonEscapes[b[at+1]] != 0:
			at += len(`\n`)
		case b[at+1] == 'u' && at+6 <= len(b) && hexDigits[b[at+2]]|hexDigits[b[at+3]]|hexDigits[b[at+4]]|hexDigits[b[at+5]] >= 0:
			at += len(`\uXXXX`)
		default:
			return -1
		}
	}
}

func skipLiteral(b []byte, at int) int {
	switch rest := b[at:]; {
	case len(rest) >= 4 && (string(rest[:4]) == "true" || string(rest[:4]) == "null"):
		return at + 4
	case len(rest) >= 5 && string(rest[:5]) == "false":
		return at + 5
	}
	return -1
}

func skipNumber(b []byte, at int) int {
	if b[at] == '-' {
		at++
	}
	if at < len(b) && b[at] == '0' {
		at++
	} else {
		at = skipDigits(b, at)
	}
	if uint(at) < uint(len(b)) && b[at] == '.' {
		at = skipDigits(b, at+1)
	}
	if uint(at) < uint(len(b)) && (b[at] == 'e' || b[at] == 'E') {
		if at++; at < len(b) && (b[at] == '+' || b[at] == '-') {
			at++
		}
		at = skipDigits(b, at)
	}
	return at
}

func skipDigits(b []byte, from int) int {
	at := from
	for uint(at) < uint(len(b)) && b[at]-'0' <= 9 {
		at++
	}
	if at == from {
		return -1
	}
	return at
}
