package format

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"unicode/utf8"

	"klogfs/internal/base/usertext"
)

// escapedBOM replaces a byte order mark at the start of a line, where a parser would ignore it.
const escapedBOM = `\xEF\xBB\xBF`

func hasBOM(key []byte) bool {
	return len(key) >= len(usertext.BOM) && string(key[:len(usertext.BOM)]) == usertext.BOM
}

// tsvKey is like tsvField, for the first field of a line.
func (w *textWriter) tsvKey(key []byte) {
	if hasBOM(key) {
		w.b, key = append(w.b, escapedBOM...), key[len(usertext.BOM):]
	}
	w.tsvField(key)
}

// tsvField writes a key or value in the text format of PostgreSQL's COPY.
func (w *textWriter) tsvField(b []byte) {
	if b == nil {
		w.b = append(w.b, `\N`...)
		return
	}
	for len(b) > pieceSize && !w.stopped {
		n := cutBetweenRunes(b)
		w.escapeTSV(b[:n])
		b = b[n:]
		w.flushPiece()
	}
	w.escapeTSV(b[:w.unlessStopped(len(b))])
}

// tsvChar is a byte as it is written in TSV.
type tsvChar struct {
	text uint32 // the first character is in the lowest byte
	size uint32
}

const maxTSVChar = len(`\xHH`)

// inCharacter is added to a byte of a valid character that has several, to find it in tsvChars.
const inCharacter = 256

var tsvChars = func() (chars [2 * inCharacter]tsvChar) {
	short := map[int]string{'\\': `\\`, '\n': `\n`, '\r': `\r`, '\t': `\t`}
	for c := range chars {
		text := short[c]
		switch {
		case text != "":
		case c >= utf8.RuneSelf && c < inCharacter:
			text = fmt.Sprintf(`\x%02X`, c)
		default:
			text = string([]byte{byte(c)})
		}
		var b [maxTSVChar]byte
		size := copy(b[:], text)
		chars[c] = tsvChar{binary.LittleEndian.Uint32(b[:]), uint32(size)}
	}
	return chars
}()

// escapeTSV writes a part of a key or value.
func (w *textWriter) escapeTSV(b []byte) {
	if !utf8.Valid(b) {
		w.b = appendBinaryTSV(w.b, b)
		return
	}
	for {
		plain := indexSpecialTSV(b)
		w.b = append(w.b, b[:plain]...)
		if plain == len(b) {
			return
		}
		c := tsvChars[b[plain]]
		w.b = binary.LittleEndian.AppendUint32(w.b, c.text)[:len(w.b)+int(c.size)]
		b = b[plain+1:]
	}
}

// indexSpecialTSV returns the position of the first backslash or control character, or len(b).
func indexSpecialTSV(b []byte) int {
	at := 0
	for ; at+8 <= len(b); at += 8 {
		w := word(b[at:])
		backslash := w ^ '\\'*ones
		if found := ((backslash-ones)&^backslash | controls(w)) & highs; found != 0 {
			return at + bits.TrailingZeros64(found)/8
		}
	}
	for at < len(b) && b[at] >= ' ' && b[at] != '\\' {
		at++
	}
	return at
}

// appendBinaryTSV is for bytes that aren't UTF-8. No branch depends on them, because the processor can't predict such data.
func appendBinaryTSV(dst, b []byte) []byte {
	end := len(dst)
	dst = slices.Grow(dst, maxTSVChar*len(b)+tsvRoom)
	dst = dst[:cap(dst)]
	padding := -len(b) & 7
	var carried uint64 // has the bits of the next bytes that end a character
	for ; len(b) > 0; b = b[min(8, len(b)):] {
		var next *[11]byte
		if len(b) >= len(next) {
			next = (*[11]byte)(b)
		} else {
			next = new([11]byte)
			copy(next[:], b)
		}
		two, three, four := validStarts(next)
		three |= four
		two |= three
		inside := carried | two | two<<8 | three<<16 | four<<24
		carried = two>>56 | three>>48 | four>>40
		end += putTSVWord((*[tsvRoom]byte)(dst[end:]), word(next[:]), inside)
	}
	return dst[:end-padding] // each zero after the end has become one byte
}

// tsvRoom is enough for the text of a word, and lets an index be masked in place of a check.
const tsvRoom = 32 + maxTSVChar

// putTSVWord writes the bytes of a word, and returns the length of their text. inside has the bits of those in longer characters.
func putTSVWord(dst *[tsvRoom]byte, w, inside uint64) int {
	var at uint32
	for range 8 {
		c := &tsvChars[w&0xff|inside<<1&inCharacter]
		binary.LittleEndian.PutUint32(dst[at&31:], c.text)
		at += c.size
		w >>= 8
		inside >>= 8
	}
	return int(at)
}
