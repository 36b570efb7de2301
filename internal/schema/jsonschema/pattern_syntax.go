package jsonschema

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"klogfs/internal/base/lazy"
)

// An engine is a library that matches patterns.
type engine int

const (
	linear       engine = iota // package regexp
	backtracking               // package regexp2, with the rules of ECMA-262
)

// A translation is a pattern in the syntax of an engine.
type translation struct {
	text                            string
	hasBackReference, hasPOSIXClass bool
}

// A translator writes a pattern so that an engine gives it the meaning that it has in ECMA-262 with the flag u, as JSON
// Schema demands. That flag also forbids what most authors write and other validators take, such as \- and a single {.
// These become literals.
type translator struct {
	translation
	engine engine
	rest   string
	out    strings.Builder
	// dotAll says for the pattern, and for each open group, whether it has the flag s.
	dotAll []bool
}

func translate(source string, e engine) translation {
	t := translator{engine: e, rest: source, dotAll: []bool{false}}
	for t.rest != "" {
		t.term()
	}
	t.text = t.out.String()
	return t.translation
}

var (
	repeat     = lazy.Regexp(`^\{0*(\d+)(?:(,)(?:0*(\d+))?)?\}`)
	flags      = lazy.Regexp(`^\(\?([a-zA-Z]*)(?:-([a-zA-Z]*))?([:)])`)
	posixClass = lazy.Regexp(`^\[:\^?[a-z]+:\]`)
)

// term translates the next part outside of a class.
func (t *translator) term() {
	switch t.rest[0] {
	case '\\':
		t.escape(false)
	case '[':
		t.class()
	case '(':
		t.openGroup()
	case ')':
		t.dotAll = t.dotAll[:max(len(t.dotAll)-1, 1)]
		t.copy(1)
	case '.':
		if t.dotAll[len(t.dotAll)-1] {
			t.replace(1, t.classOf("", everything))
		} else {
			t.replace(1, t.classOf("^", lineEnds))
		}
	case '{', '}', ']':
		if m := repeat().FindStringSubmatch(t.rest); m != nil {
			t.replace(len(m[0]), "{"+m[1]+m[2]+m[3]+"}") // Go takes {01} for text
		} else {
			t.literal()
		}
	default:
		t.copy(1)
	}
}

// openGroup translates the start of a group, or flags for the rest of the current one.
func (t *translator) openGroup() {
	dotAll := t.dotAll[len(t.dotAll)-1]
	m := flags().FindStringSubmatch(t.rest)
	if m == nil {
		t.dotAll = append(t.dotAll, dotAll)
		t.copy(1)
		return
	}
	if m[3] == ")" {
		t.dotAll = t.dotAll[:len(t.dotAll)-1]
	}
	dotAll = (dotAll || strings.Contains(m[1], "s")) && !strings.Contains(m[2], "s")
	t.dotAll = append(t.dotAll, dotAll)
	t.copy(len(m[0]))
}

// class translates a class. Unlike in other dialects, ] ends it even as its first character.
func (t *translator) class() {
	switch {
	case strings.HasPrefix(t.rest, "[]"):
		t.replace(len("[]"), t.classOf("^", everything))
		return
	case strings.HasPrefix(t.rest, "[^]"):
		t.replace(len("[^]"), t.classOf("", everything))
		return
	case strings.HasPrefix(t.rest, "[^"):
		t.copy(len("[^"))
	default:
		t.copy(len("["))
	}
	for t.rest != "" && t.rest[0] != ']' {
		t.classRange()
	}
	t.copy(min(len(t.rest), len("]")))
}

// classRange translates a member of a class, or a range. Beside a set such as \w, a hyphen stands for itself.
func (t *translator) classRange() {
	fromSet := beginsWithSet(t.rest)
	t.classMember()
	to, isRange := strings.CutPrefix(t.rest, "-")
	if !isRange || to == "" || to[0] == ']' {
		return
	}
	if fromSet || beginsWithSet(to) {
		t.literal()
	} else {
		t.copy(len("-"))
	}
	t.classMember()
}

func beginsWithSet(s string) bool {
	return len(s) > 1 && s[0] == '\\' && strings.Contains("dDsSwWpP", s[1:2]) || posixClass().MatchString(s)
}

func (t *translator) classMember() {
	switch name := posixClass().FindString(t.rest); {
	case name != "":
		t.hasPOSIXClass = true
		t.copy(len(name))
	case t.rest[0] == '\\':
		t.escape(true)
	default:
		t.literal()
	}
}

// copy takes some bytes as they are.
func (t *translator) copy(size int) { t.replace(size, t.rest[:size]) }

func (t *translator) replace(size int, text string) {
	t.out.WriteString(text)
	t.rest = t.rest[size:]
}

// literal takes the next character for itself.
func (t *translator) literal() {
	r, size := utf8.DecodeRuneInString(t.rest)
	t.replace(size, t.char(r))
}

// char returns the escape for a character.
func (t *translator) char(r rune) string {
	if t.engine == linear {
		return fmt.Sprintf(`\x{%x}`, r)
	}
	return fmt.Sprintf(`\u{%x}`, r)
}
