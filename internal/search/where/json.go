package where

import (
	"encoding/json"
	"encoding/json/jsontext"
	"math/big"
	"slices"
	"strconv"

	"klogfs/internal/schema"
)

// A parser turns JSON into gojq's values. It checks nothing: the text must be valid, and must not end with a literal.
type parser struct {
	text []byte
	at   int
	// marks has the positions of the made texts that are still ahead, and made gets those that are read.
	marks schema.Marks
	made  *madeTexts
	// packed is the position of the last google.protobuf.Any whose content an expression needs but can't see, plus 1.
	packed int
}

// next moves to the next token that isn't a separator, and returns its first byte.
func (p *parser) next() byte {
	for ; ; p.at++ {
		if c := p.text[p.at]; c > ' ' && c != ',' && c != ':' {
			return c
		}
	}
}

// value returns the next value. If it is an object, it has only the fields of a shape, which may be nil.
func (p *parser) value(s *shape) any {
	switch p.next() {
	case '{':
		if p.isAtMark() && s.seesMoreThan("@type") {
			p.packed = p.at + 1
		}
		if s != nil && !s.isWhole {
			return p.someFields(s)
		}
		object := map[string]any{}
		for p.at++; p.next() != '}'; {
			name := p.ownString()
			object[name] = p.value(nil)
		}
		p.at++
		return object
	case '[':
		array := []any{}
		for p.at++; p.next() != ']'; {
			array = append(array, p.value(nil))
		}
		p.at++
		return array
	case '"':
		return p.ownString()
	}
	return literalValue(p.literal())
}

// ownString returns a copy of the content of a string, and notes if it is a made text.
func (p *parser) ownString() string {
	if p.isAtMark() {
		return p.made.add(p.string())
	}
	return string(p.string())
}

func (p *parser) isAtMark() bool {
	for len(p.marks) > 0 && p.marks[0] < p.at {
		p.marks = p.marks[1:]
	}
	return len(p.marks) > 0 && p.marks[0] == p.at
}

func (p *parser) someFields(s *shape) any {
	clear(s.object)
fields:
	for p.at++; p.next() != '}'; {
		name := p.string()
		for _, f := range s.fields {
			if f.name == string(name) {
				s.object[f.name] = p.value(f)
				continue fields
			}
		}
		p.skip()
	}
	p.at++
	return s.object
}

// skip moves past the next value.
func (p *parser) skip() {
	for depth := 0; ; {
		switch p.next() {
		case '{', '[':
			depth, p.at = depth+1, p.at+1
		case '}', ']':
			depth, p.at = depth-1, p.at+1
		case '"':
			p.skipString()
		default:
			p.literal()
		}
		if depth == 0 {
			return
		}
	}
}

// skipString moves past a string, and reports whether it has escapes.
func (p *parser) skipString() (escaped bool) {
	text, at := p.text, p.at+1
	for ; text[at] != '"'; at++ {
		if text[at] == '\\' {
			escaped, at = true, at+1
		}
	}
	p.at = at + 1
	return escaped
}

// string returns the content of a string. It may be a part of the text.
func (p *parser) string() []byte {
	start := p.at
	if !p.skipString() {
		return p.text[start+1 : p.at-1]
	}
	content, _ := jsontext.AppendUnquote(nil, p.text[start:p.at]) // half a surrogate pair becomes U+FFFD, as in jq
	return content
}

// literal returns the text of a number, true, false or null.
func (p *parser) literal() []byte {
	text, start, at := p.text, p.at, p.at
	for c := text[at]; c > ' ' && c != ',' && c != ']' && c != '}'; c = text[at] {
		at++
	}
	p.at = at
	return text[start:at]
}

func literalValue(text []byte) any {
	switch {
	case text[0] == 'n':
		return nil
	case text[0] == 't' || text[0] == 'f':
		return text[0] == 't'
	case slices.ContainsFunc(text, func(c byte) bool { return c == '.' || c > '9' }):
		if f, err := strconv.ParseFloat(string(text), 64); err == nil {
			return f
		}
	default:
		if n, err := strconv.Atoi(string(text)); err == nil {
			return n
		}
	}
	return json.Number(text) // gojq keeps all digits of a long integer
}

// integer returns a number as gojq needs it, also where an int has 32 bits.
func integer(n int64) any {
	if int64(int(n)) == n {
		return int(n)
	}
	return big.NewInt(n)
}
