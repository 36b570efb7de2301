package match

import (
	"unicode/utf8"

	"klogfs/internal/base/lazy"
)

// Package regexp reads text as UTF-8, so it can't tell the bytes above 127 apart if they are invalid. For a binary
// expression, each of these bytes becomes a rune of its own, in the expression and in the text. The runes are for private
// use, so they have no case and are no letters.
const firstByteRune = 0xE000

// escapes finds the quoted texts and the escapes of an expression. Its group has the digits of a byte above 127.
var escapes = lazy.Regexp(`(?s)\\Q.*?(?:\\E|$)|\\x([89a-fA-F][[:xdigit:]])|\\.`)

// widenExpression returns an expression for widened text, if source has invalid UTF-8 or an escape such as \xFF.
// Otherwise it returns source.
func widenExpression(source string) (_ string, binary bool) {
	binary = !utf8.ValidString(source)
	wide := escapes().ReplaceAllStringFunc(string(widen([]byte(source))), func(escape string) string {
		digits := escapes().FindStringSubmatch(escape)[1]
		if digits == "" {
			return escape
		}
		binary = true
		return `\x{E0` + digits + `}`
	})
	if !binary {
		return source, false
	}
	return wide, true
}

// widen replaces each byte above 127 by its rune.
func widen(text []byte) []byte {
	wide := make([]byte, 0, 2*len(text))
	for _, c := range text {
		if c < utf8.RuneSelf {
			wide = append(wide, c)
		} else {
			wide = utf8.AppendRune(wide, firstByteRune+rune(c))
		}
	}
	return wide
}

// byteClass is like runeClass, for a binary expression.
func byteClass(ranges []rune) facts {
	var set byteSet
	for c := range 256 {
		r := rune(c)
		if c >= utf8.RuneSelf {
			r += firstByteRune
		}
		for i := 0; i < len(ranges); i += 2 {
			if ranges[i] <= r && r <= ranges[i+1] {
				set.add(byte(c))
			}
		}
	}
	return exactly(literals{{set}})
}
