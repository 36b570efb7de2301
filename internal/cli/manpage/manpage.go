// Package manpage writes man pages in the format of man(7).
//
// It takes text as help texts have it: empty lines separate paragraphs, and indented lines are
// examples. Flags, `quoted` text and the names of other pages become bold, and placeholders italic.
package manpage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"klogfs/internal/base/lazy"
)

// plain turns off hyphenation, which would split flags and paths, and justification, which leaves wide
// gaps around them. The macros that end a synopsis or an example turn them on again.
const plain = ".nh\n.ad l"

// Page is a man page that is being written.
type Page struct {
	// Placeholders are the words in capitals that stand for a value, such as FILE.
	Placeholders []string

	roff strings.Builder
	// first is set until a section has its first paragraph.
	first bool
}

// New begins a page. source is the name and the version of the program.
func New(name string, section int, source string, date time.Time) *Page {
	p := &Page{}
	p.line(`.TH "%s" %d "%s" "%s"`, escape(strings.ToUpper(name)), section, date.UTC().Format(time.DateOnly), escape(source))
	p.line(plain)
	return p
}

// String returns the source of the page.
func (p *Page) String() string { return p.roff.String() }

func (p *Page) line(format string, a ...any) { fmt.Fprintf(&p.roff, format+"\n", a...) }

// text writes a line that roff must not take for a request.
func (p *Page) text(roff string) {
	if strings.HasPrefix(roff, ".") {
		roff = `\&` + roff
	}
	p.line("%s", roff)
}

// Name writes the section NAME, from which whatis and apropos take their text.
func (p *Page) Name(summary string, names ...string) {
	p.Section("NAME")
	p.text(escape(strings.Join(names, ", ") + " - " + summary))
}

// Section begins a section.
func (p *Page) Section(title string) { p.heading(".SH", title) }

// Subsection begins a part of a section.
func (p *Page) Subsection(title string) { p.heading(".SS", title) }

func (p *Page) heading(macro, title string) {
	p.line(`%s "%s"`, macro, escape(title))
	p.first = true
}

func (p *Page) paragraph() {
	if !p.first {
		p.line(".PP")
	}
	p.first = false
}

// Synopsis writes one way to call a command.
func (p *Page) Synopsis(command, arguments string) {
	p.line(`.SY "%s"`, escape(command))
	if arguments != "" {
		p.text(`\fR` + term(arguments, `\fR`))
	}
	p.line(".YS\n" + plain)
	p.first = false
}

// Item writes an entry of a list, such as a flag and what it does. It can have several names, one per line.
func (p *Page) Item(names, text string) {
	macro := ".TP"
	for name := range strings.SplitSeq(names, "\n") {
		p.line("%s", macro)
		p.text(`\fB` + term(name, `\fB`) + `\fR`)
		macro = ".TQ"
	}
	p.text(p.inline(text))
	p.first = false
}

// Text writes paragraphs and examples.
func (p *Page) Text(text string) {
	for block := range strings.SplitSeq(text, "\n\n") {
		for lines := strings.FieldsFunc(block, func(r rune) bool { return r == '\n' }); len(lines) > 0; {
			example := IsExample(lines[0])
			n := slices.IndexFunc(lines, func(line string) bool { return IsExample(line) != example })
			if n < 0 {
				n = len(lines)
			}
			if p.paragraph(); example {
				p.example(lines[:n])
			} else {
				p.text(p.inline(strings.Join(lines[:n], " ")))
			}
			lines = lines[n:]
		}
	}
}

// IsExample reports whether a text begins with an example.
func IsExample(text string) bool { return strings.HasPrefix(text, "  ") }

func (p *Page) example(lines []string) {
	p.line(".RS 2\n.EX")
	for _, line := range lines {
		for _, part := range fold(strings.TrimPrefix(line, "  ")) {
			p.text(escape(part))
		}
	}
	p.line(".EE\n.RE\n" + plain)
}

// exampleWidth is what a terminal of 80 columns has left for an example.
const exampleWidth = 69

// commandLine matches an example that a shell runs. Others, such as lines of files, can't be continued.
var commandLine = lazy.Regexp(`^[a-z]+ `)

// fold breaks a long command into lines that a shell joins again. It keeps a flag together with its value.
func fold(line string) (lines []string) {
	for isCommand := commandLine().MatchString(line); isCommand && len(line) > exampleWidth; {
		const indent = "    "
		cut := 0
		for i := len(indent) + 1; i <= exampleWidth-len(` \`); i++ {
			before := line[:i]
			lastWord := before[strings.LastIndexByte(before, ' ')+1:]
			quoted := strings.Count(before, "'")%2 == 1 || strings.Count(before, `"`)%2 == 1
			if line[i] == ' ' && !quoted && (line[i+1] == '-' || strings.IndexAny(lastWord, "-|>") != 0) {
				cut = i
			}
		}
		if cut == 0 {
			break
		}
		lines, line = append(lines, line[:cut]+` \`), indent+line[cut+1:]
	}
	return append(lines, line)
}
