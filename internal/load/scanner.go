package load

import "fmt"

// space is the white space of JSON.
const space = " \t\r\n"

func isSpace(c byte) bool { return c == ' ' || c == '\n' || c == '\t' || c == '\r' }

// scanner finds the end of a JSON document. It checks only enough to notice soon that a document won't end. The parser
// checks the rest. The zero value is at the start of a document.
//
// A jsontext.Decoder would begin again after each read of a long document, and would take 2026-01-01 for several numbers.
type scanner struct {
	// pos is the start of the next token.
	pos int
	// open has the brackets that aren't closed yet.
	open []byte
	// last is the last comma, colon or opening bracket, or afterValue.
	last byte
}

const afterValue = 'v'

// A fault is a reason why a text is no JSON.
type fault struct {
	at     int
	reason string
}

func (s *scanner) reset() { s.pos, s.open, s.last = 0, s.open[:0], 0 }

// scan returns the size of the document that text begins with. If it returns 0 and no fault, call it again when the text
// has grown. final is set if it won't.
func (s *scanner) scan(text []byte, final bool) (int, *fault) {
	for len(s.open) > 0 || s.last != afterValue {
		for s.pos < len(text) && isSpace(text[s.pos]) {
			s.pos++
		}
		end, bad := s.token(text, final)
		switch {
		case bad != nil:
			return 0, bad
		case end > 0:
			s.pos = end
		case final:
			return 0, &fault{len(text), "the input ends within the JSON document that begins here"}
		default:
			return 0, nil
		}
	}
	return s.pos, nil
}

// token takes the next token, and returns the position after it, or 0 if the text ends before it does.
func (s *scanner) token(text []byte, final bool) (end int, bad *fault) {
	if s.pos == len(text) {
		return 0, nil
	}
	c, within := text[s.pos], byte(0)
	if len(s.open) > 0 {
		within = s.open[len(s.open)-1]
	}
	switch {
	case c == '}' && within == '{', c == ']' && within == '[':
		s.open, s.last = s.open[:len(s.open)-1], afterValue
	case c == ',' && within == 0:
		return 0, &fault{s.pos, "unexpected comma; write none between records, or put them all into an array"}
	case c == '}', c == ']', c == ':' && within != '{':
		return 0, &fault{s.pos, fmt.Sprintf("unexpected %q", c)}
	case c == ',', c == ':':
		s.last = c
	case s.last == afterValue:
		return 0, &fault{s.pos, "expected a comma, a colon or a closing bracket"}
	case (c == '{' || c == '[') && within == '{' && s.last != ':':
		return 0, &fault{s.pos, "expected the name of a field"}
	case c == '{', c == '[':
		s.open, s.last = append(s.open, c), c
	default:
		if end, bad = endOfScalar(text, s.pos, final); end > 0 {
			s.last = afterValue
		}
		return end, bad
	}
	return s.pos + 1, nil
}

// endOfScalar returns the position after a string, a number or a word, or 0 if the text ends first.
func endOfScalar(text []byte, start int, final bool) (int, *fault) {
	if text[start] == '"' {
		return endOfString(text, start)
	}
	for i := start; i < len(text); i++ {
		switch text[i] {
		case ' ', '\t', '\r', '\n', ',', ':', '"', '{', '}', '[', ']':
			return i, nil
		}
	}
	if final {
		return len(text), nil
	}
	return 0, nil
}

func endOfString(text []byte, start int) (int, *fault) {
	for i := start + 1; i < len(text); i++ {
		switch text[i] {
		case '"':
			return i + 1, nil
		case '\n':
			return 0, &fault{start, "the string that begins here has no end in its line"}
		case '\\':
			if i+1 < len(text) && text[i+1] != '\n' {
				i++
			}
		}
	}
	return 0, nil
}

// appendCompact appends JSON, or its beginning, without the white space between tokens.
func appendCompact(dst, text []byte) []byte {
	for i := 0; i < len(text); i++ {
		if c := text[i]; c == '"' {
			end, _ := endOfString(text, i) // the scanner has found no fault
			if end == 0 {
				end = len(text)
			}
			dst, i = append(dst, text[i:end]...), end-1
		} else if !isSpace(c) {
			dst = append(dst, c)
		}
	}
	return dst
}
