package search

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// placeholders has the letters that may follow a percent sign. They are those of kcat.
const placeholders = "sSRkKhtpoT"

const placeholderAdvice = "use %s (value), %k (key), %S, %K or %R (lengths), %h (headers), " +
	"%t (topic), %p (partition), %o (offset), %T (timestamp) or %%"

// ParseTemplate parses a format of kcat's -f. It refuses the escapes that kcat and printf(1) read differently.
func ParseTemplate(text string) (*Template, error) {
	t := &Template{}
	var literal []byte
	for text != "" {
		switch {
		case strings.HasPrefix(text, "%%"):
			literal = append(literal, '%')
			text = text[2:]
		case text[0] == '%':
			err := checkPlaceholder(text[1:])
			if err != nil {
				return nil, err
			}
			t.fields = append(t.fields, field{before: literal, letter: text[1]})
			literal = nil
			text = text[2:]
		default:
			b, n, err := parseByte(text)
			if err != nil {
				return nil, err
			}
			literal = append(literal, b)
			text = text[n:]
		}
	}
	t.end = literal
	return t, nil
}

// checkPlaceholder checks the text after a percent sign.
func checkPlaceholder(text string) error {
	letter, _ := utf8.DecodeRuneInString(text)
	switch {
	case text == "":
		return errors.New("the format ends with %: write %% for a percent sign")
	case !strings.ContainsRune(placeholders, letter):
		return fmt.Errorf("%q is not a placeholder: %s", "%"+string(letter), placeholderAdvice)
	}
	return nil
}

// parseByte returns the byte that the first n bytes of a text stand for.
func parseByte(text string) (b byte, n int, err error) {
	if text[0] != '\\' || len(text) == 1 || text[1] == '%' {
		return text[0], 1, nil
	}
	c := text[1]
	digitFollows := len(text) > 2 && unicode.IsDigit(rune(text[2]))
	switch {
	case c == 'n':
		return '\n', 2, nil
	case c == 'r':
		return '\r', 2, nil
	case c == 't':
		return '\t', 2, nil
	case c == 'x':
		return parseHex(text)
	case c == '0' && !digitFollows:
		return 0, 2, nil
	case c < utf8.RuneSelf && (unicode.IsLetter(rune(c)) || unicode.IsDigit(rune(c))):
		return 0, 0, fmt.Errorf(`%s is not an escape: use \n, \r, \t, \xNN, or \\ for a backslash`, text[:2])
	}
	return c, 2, nil
}

// parseHex is parseByte for a text that begins with \x.
func parseHex(text string) (b byte, n int, err error) {
	rest := strings.TrimLeft(text[2:], "0123456789abcdefABCDEF")
	digits := text[2 : len(text)-len(rest)]
	switch {
	case digits == "":
		return 0, 0, errors.New(`\x needs two hexadecimal digits, as in \x1f`)
	case len(digits) > 2 && digits[0] == '0':
		return 0, 0, fmt.Errorf(`%s is ambiguous: write \x%s for one byte, as kcat reads it, or %s\x%02x for two`,
			text[:5], digits[1:3], text[:4], digits[2])
	}
	digits = digits[:min(len(digits), 2)]
	value, err := strconv.ParseUint(digits, 16, 8)
	return byte(value), 2 + len(digits), err
}
