// Package envfile finds the lines that systemd would drop from an EnvironmentFile. Any part of such a file may be a secret,
// so no error quotes it.
package envfile

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"
)

const (
	bom    = "\ufeff"
	spaces = " \t\r\n"
)

func pattern(text string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?s)^` + text) })
}

// Each pattern matches at the start of a text. For systemd, CR ends a line as LF does.
var (
	assignment = pattern(`[ \t]*(export[ \t]+)?([A-Za-z_]\w*)[ \t]*=`)
	capitalKey = pattern(`[ \t]*([A-Z_]+)[ \t]*=`)
	// Quotes count only before the unquoted part of a value.
	quoted   = pattern(`(?:[ \t]|'[^']*'|"(?:[^"\\]|\\.)*")*`)
	unquoted = pattern(`(?:[^\\\r\n]|\\.?)*`)
	// With a byte order mark, a comment is a line without =, and is dropped without harm.
	markedComment = pattern(bom + `[ \t]*(?:[#;][^=\r\n]*)?(?:[\r\n]|$)`)
)

// Check returns an error for the first line that systemd would drop, or whose key checkKey refuses.
func Check(text string, checkKey func(string) error) error {
	if at := strings.IndexByte(text, 0); at >= 0 {
		return atLine(text[:at], errors.New("systemd can't read a file with a zero byte: save it as UTF-8, not UTF-16"))
	}
	for rest := strings.TrimLeft(text, spaces); rest != ""; {
		length, err := checkEntry(rest, checkKey)
		if err != nil {
			return atLine(text[:len(text)-len(rest)+length], err)
		}
		rest = strings.TrimLeft(rest[length:], spaces)
	}
	return nil
}

// atLine adds the number of the line that follows a text.
func atLine(before string, err error) error {
	return fmt.Errorf("line %d: %w", 1+strings.Count(before, "\n"), err)
}

// checkEntry returns the length of the comment or assignment at the start of a text. With an error, it returns its position.
func checkEntry(text string, checkKey func(string) error) (int, error) {
	if comment := markedComment().FindString(text); comment != "" {
		return len(comment), nil
	}
	switch match := assignment().FindStringSubmatch(text); {
	case text[0] == '#' || text[0] == ';':
		return checkComment(text)
	case strings.HasPrefix(text, bom):
		return 0, errors.New("systemd ignores a line with a byte order mark: save the file as UTF-8 without BOM")
	case match == nil:
		return 0, errors.New("systemd ignores this line: write NAME=value, or # before a comment; a line that ends with \\ goes on only after LF, not CRLF")
	case match[1] != "":
		return 0, errors.New("systemd ignores a line that begins with export: remove that word")
	default:
		if err := checkKey(match[2]); err != nil {
			return 0, err
		}
		end, err := checkValue(text, len(match[0]))
		if err != nil {
			return end, err
		}
		return checkContinuation(text[:end], checkKey)
	}
}

// checkContinuation is like checkEntry, for a whole assignment. Its value may have swallowed the next one.
func checkContinuation(text string, checkKey func(string) error) (int, error) {
	at := 0
	for line := range strings.Lines(text) {
		match := capitalKey().FindStringSubmatch(line)
		if at > 0 && match != nil && checkKey(match[1]) == nil {
			return at, errors.New("systemd takes this line for a part of the value above it: close its quote, or remove the \\ at its end")
		}
		at += len(line)
	}
	return at, nil
}

// checkComment is like checkEntry. Before version 254 of systemd, a backslash continues a comment.
func checkComment(text string) (int, error) {
	comment := unquoted().FindString(text)
	at := 0
	for line := range strings.Lines(comment) {
		if assignment().MatchString(line) {
			return at, errors.New("systemd may ignore this line: remove the \\ at the end of the comment above it")
		}
		at += len(line)
	}
	return at, nil
}

// checkValue is like checkEntry, for an assignment whose value begins at start.
func checkValue(text string, start int) (int, error) {
	end := start + len(quoted().FindString(text[start:]))
	if strings.IndexAny(text[end:], `'"`) == 0 {
		return end, errors.New("systemd would take the rest of the file for this value: close its quote")
	}
	end += len(unquoted().FindString(text[end:]))
	if !utf8.ValidString(text[:end]) || strings.ContainsFunc(text[:end], isNoncharacter) {
		return 0, errors.New("systemd can't read a value that is not UTF-8: save the file as UTF-8")
	}
	return end, nil
}

func isNoncharacter(r rune) bool { return r >= 0xfdd0 && r <= 0xfdef || r&0xfffe == 0xfffe }
