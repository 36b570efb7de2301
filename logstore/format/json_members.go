package format

import (
	"bytes"
	"encoding/binary"
	"encoding/json/jsontext"
)

const (
	// mostMembers limits the members that a checker notes.
	mostMembers = 256
	// longestLabel is the length up to which a label is compared with that of the last object.
	longestLabel = 32
)

// A member is one of an outermost object. Its label is all between the bracket or comma before it, and its value.
type member struct {
	// words has the label, and masks has the bits of its bytes. No text matches a label that can't be compared.
	words, masks [longestLabel / 8]uint64
	size         int
	// value is the position of the value. The quotation marks of the name are so many bytes before it.
	value, name, nameEnd int
	hasEscapes           bool
}

// note notes the next member, given the positions of its label, of its name's quotation marks, and of its value.
func (c *JSONChecker) note(b []byte, label, name, nameEnd, value int) {
	c.count++
	if c.count > mostMembers {
		return
	}
	if c.count > len(c.members) {
		c.members = append(c.members, member{})
	}
	m := &c.members[c.count-1]
	if m.size == value-label && m.isAt(b, label) {
		m.value = value
		return
	}
	*m = member{size: value - label, value: value, name: value - name, nameEnd: value - nameEnd}
	m.hasEscapes = bytes.IndexByte(b[name:nameEnd], '\\') >= 0
	if m.size > longestLabel || c.hasBreaks {
		m.words[0], m.masks[0] = 1, 0
		return
	}
	var text [longestLabel]byte
	copy(text[:], b[label:value])
	for i := range m.words {
		m.words[i] = word(text[8*i:])
		m.masks[i] = 1<<(8*max(m.size-8*i, 0)) - 1
	}
}

// isAt reports whether the label is at a position. Near the end of b, it may not tell.
func (m *member) isAt(b []byte, at int) bool {
	for i := 0; i < len(m.words) && at <= len(b)-8; i, at = i+1, at+8 {
		if binary.LittleEndian.Uint64(b[at:at+8])&m.masks[i] != m.words[i] {
			return false
		}
		if 8*i+8 >= m.size {
			return true
		}
	}
	return false
}

// skipKnown begins at the bracket or comma before a member. It skips the members that have the same label as in the last object, and a
// simple value. It returns the position of the comma or bracket after them. It is fast because it makes no calls.
func (c *JSONChecker) skipKnown(b []byte, at int) int {
	known := c.members[min(c.count, len(c.members)):]
	for i := range known {
		m := &known[i]
		if label := b[at+1:]; m.size <= 16 && len(label) >= 16 { // isAt, without its loop
			if (word(label[:8])&m.masks[0]^m.words[0])|(word(label[8:16])&m.masks[1]^m.words[1]) != 0 {
				break
			}
		} else if !m.isAt(b, at+1) {
			break
		}
		end := at + 1 + m.size
		m.value = end
		switch first := byteAt(b, end); {
		case first == '"':
			if end = skipPlain(b, end+1); byteAt(b, end) != '"' {
				return at
			}
			end++
		case first-'1' <= 8:
			end = skipDigitWords(b, end)
			if byteAt(b, end) == '.' && byteAt(b, end+1)-'0' <= 9 {
				end++
			}
			for byteAt(b, end)-'0' <= 9 {
				end++
			}
		case first > '9':
			end = skipLiteral(b, end)
		default:
			return at
		}
		next := byteAt(b, end)
		if next != ',' && next != '}' {
			break
		}
		c.count++
		if at = end; next == '}' {
			break
		}
	}
	return at
}

// HasMembers reports whether Find knows all members of the object that was checked last.
func (c *JSONChecker) HasMembers() bool { return c.members != nil && c.count <= mostMembers }

// Find returns the position of a member's value in that object. If several have the name, the last one counts.
func (c *JSONChecker) Find(object []byte, name string) (at int, exists bool) {
	for i := c.count - 1; i >= 0; i-- {
		m := &c.members[i]
		text := object[m.value-m.name+1 : m.value-m.nameEnd]
		if m.hasEscapes {
			text, _ = jsontext.AppendUnquote(nil, object[m.value-m.name:m.value-m.nameEnd+1]) // half a surrogate pair becomes U+FFFD
		}
		if string(text) == name {
			return m.value, true
		}
	}
	return 0, false
}
