package usertext

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Escape returns a name or a message as one line that can't control a terminal: the bytes of control characters and of
// invalid UTF-8 become \xHH.
func Escape(s string) string { return string(appendEscaped(nil, []byte(s), "")) }

// appendEscaped appends a text like Escape, but keeps some control characters.
func appendEscaped(dst, text []byte, keep string) []byte {
	for len(text) > 0 {
		c, n := utf8.DecodeRune(text)
		if unicode.IsControl(c) && !strings.ContainsRune(keep, c) || c == utf8.RuneError && n == 1 {
			for _, b := range text[:n] {
				dst = AppendHex(dst, b)
			}
		} else {
			dst = append(dst, text[:n]...)
		}
		text = text[n:]
	}
	return dst
}

// AppendHex appends the escape for a byte.
func AppendHex(dst []byte, b byte) []byte {
	const digits = "0123456789ABCDEF"
	return append(dst, '\\', 'x', digits[b>>4], digits[b&15])
}

// EscapeJSON returns the same JSON without the control characters that package json leaves in strings.
func EscapeJSON(text []byte) []byte {
	var escaped []byte
	for {
		at := bytes.IndexFunc(text, func(c rune) bool { return c > '~' && unicode.IsControl(c) })
		if at < 0 {
			return append(escaped, text...)
		}
		c, n := utf8.DecodeRune(text[at:])
		escaped, text = fmt.Appendf(append(escaped, text[:at]...), `\u%04x`, c), text[at+n:]
	}
}

// Clip returns a text of about limit bytes at most. It removes the middle, because a message ends with its remedy.
func Clip(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	head, tail := limit/2, len(s)-limit/2
	for i := 1; i < utf8.UTFMax && head > 0 && !utf8.RuneStart(s[head]); i++ {
		head--
	}
	for i := 1; i < utf8.UTFMax && tail < len(s) && !utf8.RuneStart(s[tail]); i++ {
		tail++
	}
	return fmt.Sprintf("%s[%d more bytes]%s", s[:head], tail-head, s[tail:])
}

var plainWord = regexp.MustCompile(`^[\w.,=:/-]+$`)

// ShellWord returns s as one word of a shell's command, in quotes if it needs them.
func ShellWord(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// ShellPath is like ShellWord, for a path. The command doesn't take it for a flag.
func ShellPath(path string) string {
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	return ShellWord(path)
}

// A Terminal escapes what is written to it like Escape, except for newlines and tabs. It is safe for concurrent use.
type Terminal struct {
	// Raw is the terminal itself, for the sequences that klogfs sends on purpose.
	Raw io.Writer

	mu sync.Mutex
	// begun has the first bytes of a character whose others come with the next write.
	begun []byte
}

// Write writes the escaped text.
func (t *Terminal) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	text := append(t.begun, b...)
	end := len(text)
	for at := max(end-utf8.UTFMax+1, 0); at < end; at++ {
		if !utf8.FullRune(text[at:]) {
			end = at
		}
	}
	t.begun = append([]byte(nil), text[end:]...)
	if _, err := t.Raw.Write(appendEscaped(nil, text[:end], "\n\t")); err != nil {
		return 0, err
	}
	return len(b), nil
}
