package jsonschema

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"klogfs/internal/base/lazy"
)

// A charSet has the first and the last character of each range, in ascending order.
type charSet [][2]rune

var (
	everything = charSet{{0, unicode.MaxRune}}
	lineEnds   = charSet{{'\n', '\n'}, {'\r', '\r'}, {0x2028, 0x2029}}
	// spaces is \s, which has only ASCII in Go.
	spaces = charSet{
		{'\t', '\r'},
		{' ', ' '},
		{0xa0, 0xa0},
		{0x1680, 0x1680},
		{0x2000, 0x200a},
		{0x2028, 0x2029},
		{0x202f, 0x202f},
		{0x205f, 0x205f},
		{0x3000, 0x3000},
		{0xfeff, 0xfeff},
	}
)

func (s charSet) inverse() (others charSet) {
	var next rune
	for _, r := range s {
		others = append(others, [2]rune{next, r[0] - 1})
		next = r[1] + 1
	}
	return append(others, [2]rune{next, unicode.MaxRune})
}

// ranges returns a set as members of a class.
func (t *translator) ranges(s charSet) (text string) {
	for _, r := range s {
		text += t.char(r[0]) + "-" + t.char(r[1])
	}
	return text
}

// classOf returns a set as a class. sign is "^" or "".
func (t *translator) classOf(sign string, s charSet) string { return "[" + sign + t.ranges(s) + "]" }

var (
	surrogatePair = lazy.Regexp(`^\\u([dD][89abAB][[:xdigit:]]{2})\\u([dD][c-fC-F][[:xdigit:]]{2})`)
	hexEscape     = lazy.Regexp(`^\\(?:u([[:xdigit:]]{4})|x([[:xdigit:]]{2})|[ux]\{0*([[:xdigit:]]{1,6})\})`)
	controlEscape = lazy.Regexp(`^\\c[a-zA-Z]`)
	// otherEscape is one that the engines know, or refuse.
	otherEscape = lazy.Regexp(`^\\(?:[pP]\{[^}]*\}|[pP][A-Z]|\d{1,3}|[a-zA-Z]|$)`)
)

// escape translates what begins with a backslash.
func (t *translator) escape(inClass bool) {
	if r, size := escapedChar(t.rest); size > 0 {
		t.replace(size, t.char(r))
		return
	}
	switch text := otherEscape().FindString(t.rest); {
	case text == `\s`:
		t.set(spaces, inClass)
	case text == `\S`:
		t.set(spaces.inverse(), inClass)
	case text == `\b` && inClass:
		t.replace(len(text), t.char('\b'))
	case text == `\Q` && !inClass:
		t.quotation()
	default:
		t.hasBackReference = t.hasBackReference || !inClass && text >= `\1` && text < `\:`
		t.copy(len(text))
	}
}

// escapedChar returns the character that an escape stands for, and the size of the escape. That is 0 for other escapes.
func escapedChar(s string) (r rune, size int) {
	if m := surrogatePair().FindStringSubmatch(s); m != nil {
		return utf16.DecodeRune(parseHex(m[1]), parseHex(m[2])), len(m[0])
	}
	if m := hexEscape().FindStringSubmatch(s); m != nil {
		return parseHex(m[1] + m[2] + m[3]), len(m[0])
	}
	if controlEscape().MatchString(s) {
		return rune(s[2] % 32), len(`\cA`)
	}
	if otherEscape().MatchString(s) {
		return 0, 0
	}
	r, size = utf8.DecodeRuneInString(s[1:])
	return r, 1 + size
}

func parseHex(digits string) rune {
	n, _ := strconv.ParseInt(digits, 16, 32) // a pattern has checked them
	return rune(n)
}

// set replaces an escape of one letter with a set.
func (t *translator) set(s charSet, inClass bool) {
	if inClass {
		t.replace(len(`\s`), t.ranges(s))
	} else {
		t.replace(len(`\s`), t.classOf("", s))
	}
}

// quotation translates \Q…\E, which Java's Pattern.quote writes.
func (t *translator) quotation() {
	quoted, rest, _ := strings.Cut(t.rest[len(`\Q`):], `\E`)
	for _, r := range quoted {
		t.out.WriteString(t.char(r))
	}
	t.rest = rest
}
