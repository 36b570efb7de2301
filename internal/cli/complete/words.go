package complete

import (
	"os"
	"os/user"
	"strings"

	"klogfs/internal/base/lazy"
)

// word is a word of a command line.
type word struct {
	// start is its position in the line, and raw its text there.
	start int
	raw   string
	// literal has no quotes. In value, ~ and variables are also expanded.
	literal, value string
	// plain has the positions in raw of the characters that are not quoted.
	plain []int
	// quote is the quote that is still open at the end, or 0. quoteAt is its position in raw.
	quote   byte
	quoteAt int
	// cutEscape is set if raw ends with a backslash that escapes nothing yet.
	cutEscape bool
	// cutExpansion is set if raw has a $ or ` that begins an incomplete expansion.
	cutExpansion bool
	// redirected is set for the file after < or >.
	redirected bool
}

var (
	// gap matches what separates words. Its group is a redirection.
	gap        = lazy.Regexp(`^(?:\s|\\\n)*([\d&]?[<>]+[&|]?\s*)?`)
	home       = lazy.Regexp(`^~([\w.-]*)(?:/|\s|$)`)
	variable   = lazy.Regexp(`^\$(?:(\w+)|\{(\w+)\})`)
	command    = lazy.Regexp("^(?:\\$?\\([^)]*\\)+|`[^`]*`)")
	assignment = lazy.Regexp(`^\w+=`)
)

// split splits a command into words. If it ends with a space, the last word is empty.
func split(line, shell string) (words []word) {
	for at := 0; ; {
		match := gap().FindStringSubmatch(line[at:])
		at += len(match[0])
		w := scan(line[at:], shell)
		w.start, w.redirected = at, match[1] != ""
		if at += len(w.raw); at == len(line) {
			return append(words, w)
		}
		if len(words) > 0 || !assignment().MatchString(w.raw) {
			words = append(words, w)
		}
	}
}

// values returns the words that the program would get.
func values(words []word) (all []string) {
	for _, w := range words {
		if w.raw != "" && !w.redirected {
			all = append(all, w.value)
		}
	}
	return all
}

// scan returns the first word of text.
func scan(text, shell string) (w word) {
	i := 0
	for i < len(text) && (w.quote != 0 || !strings.Contains(" \t\n\r\f<>", text[i:i+1])) {
		rest := text[i:]
		if literal, value := w.expand(rest, i == 0); literal != "" {
			w.literal, w.value, i = w.literal+literal, w.value+value, i+len(literal)
			continue
		}
		if w.quote != '\'' && (rest[0] == '$' || rest[0] == '`') {
			w.cutExpansion = true
		}
		switch c := rest[0]; {
		case rest == `\`: // the beginning of an escape that all candidates have in common
			w.raw, w.cutEscape = text, true
			return w
		case c == '\\' && w.escapes(rest[1], shell):
			w.add(strings.TrimPrefix(rest[1:2], "\n"))
			i++
		case w.quote != 0 && c == w.quote:
			w.quote = 0
		case w.quote != 0:
			w.add(rest[:1])
		case c == '\'' || c == '"':
			w.quote, w.quoteAt = c, i
		default:
			w.add(rest[:1])
			w.plain = append(w.plain, i)
		}
		i++
	}
	w.raw = text[:i]
	return w
}

func (w *word) add(text string) { w.literal, w.value = w.literal+text, w.value+text }

// escapes reports whether a backslash before c is an escape.
func (w *word) escapes(c byte, shell string) bool {
	switch w.quote {
	case '"':
		return strings.IndexByte("\"\\$`\n", c) >= 0
	case '\'':
		return shell == "fish" && (c == '\'' || c == '\\')
	}
	return true
}

// expand returns the ~, the variable or the command substitution at the start of text, and its value.
// A substitution stays as it is.
func (w *word) expand(text string, first bool) (literal, value string) {
	if w.quote == '\'' {
		return "", ""
	}
	if match := home().FindStringSubmatch(text); match != nil && first {
		if match[1] == "" {
			return "~", os.Getenv("HOME")
		}
		if u, err := user.Lookup(match[1]); err == nil {
			return "~" + match[1], u.HomeDir
		}
	}
	if match := variable().FindStringSubmatch(text); match != nil {
		return match[0], os.Getenv(match[1] + match[2])
	}
	if w.quote == 0 {
		literal = command().FindString(text)
	}
	return literal, literal
}
