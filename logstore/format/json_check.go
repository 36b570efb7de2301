package format

import (
	"math/bits"
	"unicode/utf8"
)

// isJSON reports whether b is one JSON value in UTF-8 that is nested at most MaxDepth levels deep.
func isJSON(b []byte) bool {
	valid, _ := checkJSON(b)
	return valid
}

// checkJSON is like isJSON. It also reports whether there is white space outside of strings.
//
// It is one function with few calls, because most tokens are only a few bytes long.
func checkJSON(b []byte) (valid, spaced bool) {
	var outer [MaxDepth]byte // for each open object or array, what end was before it began
	var end byte             // the bracket that closes the innermost one
	at, depth, isKey := 0, 0, false
	for uint(at) < uint(len(b)) { // a negative position stands for an error
		switch c := b[at]; {
		case c == '"':
			if at = skipPlain(b, at+1); at < len(b) && b[at] == '"' {
				at++
			} else {
				at = skipString(b, at)
			}
		case isSpace(c):
			at, spaced = at+1, true
			continue
		case isKey:
			return false, false
		case c == '{' || c == '[':
			if depth == MaxDepth {
				return false, false
			}
			outer[depth], end, depth = end, c+'}'-'{', depth+1
			for at++; at < len(b) && isSpace(b[at]); at++ {
				spaced = true
			}
			if at == len(b) || b[at] != end {
				isKey = c == '{'
				continue
			}
		case c > '9':
			at = skipLiteral(b, at)
		default:
			at = skipNumber(b, at)
		}
		// A key or a value has ended. Find the start of the next one.
		for ; ; at++ {
			if uint(at) >= uint(len(b)) {
				return at == len(b) && depth == 0, spaced
			}
			if c := b[at]; isKey && c == ':' || !isKey && c == ',' && depth > 0 {
				at, isKey = at+1, !isKey && end == '}'
				break
			} else if c == end && !isKey && depth > 0 {
				depth--
				end = outer[depth]
			} else if spaced = true; !isSpace(c) {
				return false, false
			}
		}
	}
	return false, false
}

func isSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r') }

// The functions below return the position after a token, or -1 if it isn't valid.

// skipPlain skips whole or partial words of ASCII that needs no escapes. It may stop early near the end of b.
func skipPlain(b []byte, at int) int {
	for ; at+8 <= len(b); at += 8 {
		w := word(b[at:])
		// A borrow can only set bits after the first special byte.
		if found := ((w ^ '"'*ones - ones) | (w ^ '\\'*ones - ones) | (w - spaces) | w) & highs; found != 0 {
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
