package manpage

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"klogfs/internal/base/lazy"
)

// variable matches what stands for a value in a synopsis or a path: FILE or <topic>.
var variable = lazy.Regexp(`\b[A-Z]+\b|<\w+>`)

// term formats a synopsis or the name of an item. font is the font of all that is not a variable.
func term(text, font string) string {
	if variable().FindString(text) == text { // a name such as README or TZ
		return escape(text)
	}
	return replace(text, variable(), func(name string) string { return `\fI` + escape(name) + font })
}

// marked matches `quoted` text, a flag, the name of a page, or a word in capitals.
var marked = lazy.Regexp("`[^`]+`" + `|\B--?[a-z][a-z-]*|[\w.-]+\(\d\)|\b[A-Z]+\b`)

// inline formats running text.
func (p *Page) inline(text string) string {
	return replace(text, marked(), func(word string) string {
		switch name, section, isPage := strings.Cut(word, "("); {
		case word[0] == '`' || word[0] == '-':
			return `\fB` + escape(strings.Trim(word, "`")) + `\fR`
		case isPage:
			return `\fB` + escape(name) + `\fR(` + section
		case slices.Contains(p.Placeholders, word):
			return `\fI` + word + `\fR`
		}
		return word
	})
}

// replace formats the matches of a pattern, and escapes the text between them.
func replace(text string, pattern *regexp.Regexp, format func(string) string) string {
	var b strings.Builder
	end := 0
	for _, match := range pattern.FindAllStringIndex(text, -1) {
		b.WriteString(escape(text[end:match[0]]) + format(text[match[0]:match[1]]))
		end = match[1]
	}
	return b.String() + escape(text[end:])
}

// escapes has the characters that roff would interpret, or print as typographic ones that a shell doesn't accept.
var escapes = map[rune]string{
	'\\': `\e`, '-': `\-`, '\'': `\(aq`, '"': `\(dq`, '`': `\(ga`, '~': `\(ti`, '^': `\(ha`, '…': `...`, '\n': " ",
}

func escape(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case escapes[r] != "":
			b.WriteString(escapes[r])
		case r > unicode.MaxASCII:
			fmt.Fprintf(&b, `\[u%04X]`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
