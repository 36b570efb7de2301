package format

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
)

// jsonChar is a byte as it is written in a JSON string.
type jsonChar struct {
	text uint64 // the characters, the first one in the lowest byte
	size int
}

const maxJSONChar = len(`\u00HH`)

var jsonChars = func() (chars [256]jsonChar) {
	short := map[byte]string{'"': `\"`, '\\': `\\`, '\n': `\n`, '\r': `\r`, '\t': `\t`}
	for c := range chars {
		text := short[byte(c)]
		switch {
		case text != "":
		case c < ' ':
			text = fmt.Sprintf(`\u%04x`, c)
		default:
			text = string([]byte{byte(c)})
		}
		var b [8]byte
		chars[c] = jsonChar{size: copy(b[:], text), text: word(b[:])}
	}
	return chars
}()

// appendEscaped appends a part of a JSON string. It copies eight bytes at a time.
func appendEscaped(dst, s []byte) []byte {
	n := len(dst)
	dst = slices.Grow(dst, maxJSONChar*len(s)+8) // each write has eight bytes, even if fewer are needed
	dst = dst[:cap(dst)]
	for len(s) > 0 {
		written, read := escapeWords(dst[n:], s)
		next := min(read+8, len(s)) // after a word with a control character, or the last bytes
		n = putEscaped(dst, n+written, s[read:next])
		s = s[next:]
	}
	return dst[:n]
}

// escapeWordsGeneric escapes the complete words of s, up to the first one with a control character. It returns how
// many bytes it has written and read. dst must have room for twice as many bytes as s has, and eight more.
func escapeWordsGeneric(dst, s []byte) (written, read int) {
	for ; read+8 <= len(s); read, written = read+8, written+8 {
		w := word(s[read:])
		if controls(w)&highs != 0 {
			break
		}
		binary.LittleEndian.PutUint64(dst[written:], w)
		for found := quotes(w); found != 0; found &= found - 1 {
			// Insert a backslash, and write the bytes after it again.
			before := bits.TrailingZeros64(found) &^ 7
			at := written + before/8
			dst[at] = '\\'
			binary.LittleEndian.PutUint64(dst[at+1:], w>>before)
			written++
		}
	}
	return written, read
}

// putEscaped writes a part of a JSON string to dst[n:], and returns the position after it.
func putEscaped(dst []byte, n int, s []byte) int {
	for _, b := range s {
		c := &jsonChars[b]
		binary.LittleEndian.PutUint64(dst[n:], c.text)
		n += c.size
	}
	return n
}

// quotes returns a word with a bit for each quotation mark and each backslash in w.
func quotes(w uint64) uint64 {
	low := w &^ highs
	other := (low ^ '"'*ones) + 0x7f*ones
	other &= (low ^ '\\'*ones) + 0x7f*ones
	return ^(other | w) & highs
}
