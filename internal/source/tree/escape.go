package tree

import (
	"fmt"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Escape converts any string to a file name. It percent-encodes bytes that a name can't
// contain, control characters and the percent sign. It returns false if the name is too long.
func Escape(name string) (string, bool) {
	const longest = 255
	var b strings.Builder
	for rest := name; rest != ""; {
		r, n := utf8.DecodeRuneInString(rest)
		if r == utf8.RuneError && n == 1 || unicode.IsControl(r) || r == '/' || r == '%' || name == "." || name == ".." {
			for _, c := range []byte(rest[:n]) {
				fmt.Fprintf(&b, "%%%02X", c)
			}
		} else {
			b.WriteString(rest[:n])
		}
		rest = rest[n:]
	}
	return b.String(), name != "" && b.Len() <= longest
}

// Unescape returns the string for a file name. It returns false for a name that Escape
// never returns.
func Unescape(escaped string) (string, bool) {
	name, err := url.PathUnescape(escaped)
	if err != nil {
		return "", false
	}
	again, ok := Escape(name)
	return name, ok && again == escaped
}
