package format

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// The functions in this file look at eight bytes at a time, as a word. For each byte, they compute a bit:
// its highest one. A sum must not carry into the next byte.
const (
	ones   = 0x0101010101010101
	highs  = 0x80 * ones
	spaces = ' ' * ones
)

// word returns the first eight bytes of b.
func word(b []byte) uint64 { return binary.LittleEndian.Uint64(b) }

// controls returns a word that has any of the bits if w has control characters. It may have more bits than
// there are control characters, because it subtracts with a borrow.
func controls(w uint64) uint64 { return (w - spaces) &^ w }

// scan reports whether b has control characters, and whether it is ASCII.
func scan(b []byte) (control, ascii bool) {
	last := uint64(spaces)
	if len(b) >= 8 {
		last = word(b[len(b)-8:])
	} else {
		for _, c := range b {
			last = last<<8 | uint64(c)
		}
	}
	all, found := last, controls(last)
	for ; len(b) >= 32; b = b[32:] {
		w0, w1, w2, w3 := word(b), word(b[8:]), word(b[16:]), word(b[24:])
		all |= w0 | w1 | w2 | w3
		found |= controls(w0) | controls(w1) | controls(w2) | controls(w3)
	}
	for ; len(b) >= 8; b = b[8:] {
		w := word(b)
		all |= w
		found |= controls(w)
	}
	return found&highs != 0, all&highs == 0
}

// countSpecialGeneric counts the quotation marks and backslashes in b, and returns the results of scan.
func countSpecialGeneric(b []byte) (quotes, backslashes int, control, ascii bool) {
	control, ascii = scan(b)
	return bytes.Count(b, []byte{'"'}), bytes.Count(b, []byte{'\\'}), control, ascii
}

// countControl returns the number of control characters.
func countControl(b []byte) int {
	n := 0
	for ; len(b) >= 8; b = b[8:] {
		w := word(b)
		other := w&^highs + (0x80-' ')*ones | w
		n += bits.OnesCount64(^other & highs)
	}
	for _, c := range b {
		if c < ' ' {
			n++
		}
	}
	return n
}

// countInvalid returns the number of bytes that don't belong to valid UTF-8. It is much faster than
// utf8.DecodeRune for binary data.
func countInvalid(b []byte) int {
	n, at := 0, 0
	for ; at+11 <= len(b); at += 8 {
		if w := (*[11]byte)(b[at:]); word(w[:])&highs != 0 {
			n += countInvalidAt(w)
		}
	}
	var end [19]byte
	copy(end[:], b[at:])
	return n + countInvalidAt((*[11]byte)(end[:])) + countInvalidAt((*[11]byte)(end[8:]))
}

// countInvalidAt returns how many of the first eight bytes aren't ASCII, minus the lengths of the valid
// characters that start there. A character may end after them, so only the sum for all words is the number
// of invalid bytes.
func countInvalidAt(b *[11]byte) int {
	two, three, four := validStarts(b)
	return bits.OnesCount64(word(b[:])&highs) - 2*bits.OnesCount64(two) - 3*bits.OnesCount64(three) - 4*bits.OnesCount64(four)
}

// validStarts returns words with the bits of the first eight bytes at which a valid character of so many bytes starts.
func validStarts(b *[11]byte) (two, three, four uint64) {
	// For each of the eight bytes, w1 has the next one, w2 the one after that, and so on.
	w0, w1, w2, w3 := word(b[:]), word(b[1:]), word(b[2:]), word(b[3:])
	two = w0 & (w0 << 1) & w1 &^ (w1 << 1) & highs // 11...... 10......
	three = two & (w0 << 2) & w2 &^ (w2 << 1)      // 111..... 10...... 10......
	four = three & (w0 << 3) & w3 &^ (w3 << 1)     // 1111.... 10...... 10...... 10......

	// The first bits of a character must not be 0, because then it has a shorter form. Surrogates and
	// characters after U+10FFFF are invalid, too.
	const nonzero = 0x7f * ones // a sum with it has the highest bit if the byte isn't 0
	top2 := w0 & (0x1e * ones)
	top3 := w0&(0x0f*ones)<<1 | w1>>5&ones
	top4 := w0&(0x07*ones)<<2 | w1>>4&(0x03*ones)
	two &= (top2 + nonzero) &^ (w0 << 2)
	three &= (top3 + nonzero) & (top3 ^ 0xd800>>11*ones + nonzero) &^ (w0 << 3)
	four &= (top4 + nonzero) &^ (top4 + nonzero - 0x10ffff>>16*ones) &^ (w0 << 4)
	return two, three, four
}
