// Package complete connects a program to the completion of bash, zsh and fish.
//
// A shell loads a short script. At each TAB, the script runs
//
//	klogfs __complete -- SHELL BEFORE LINE [COMP_TYPE COMP_WORDBREAKS]
//
// where LINE is the command as it is typed, and BEFORE is its part before the cursor. Parse splits the line
// into words, the program finds candidates for the word at the cursor, and Request.Answer formats them for
// the script. Nothing on the line is ever run.
package complete

import (
	"embed"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

//go:embed klogfs.*
var scripts embed.FS

// Script returns the script for a shell. It returns false for an unknown shell.
func Script(shell string) (string, bool) {
	script, err := scripts.ReadFile("klogfs." + shell)
	return string(script), err == nil
}

// Candidate is a word that can stand at the cursor.
type Candidate struct {
	// Word is the whole word, without quotes. If it ends with one of / = : and comma, it is
	// incomplete, and the shell adds no space.
	Word string
	// About is a description of one line, or "".
	About string
}

// separators end the parts of a word. Shells list only the last part of each candidate.
const separators = "/=:,"

// Request is a command line with a cursor. Its words have no quotes, and ~ and variables are expanded.
type Request struct {
	// Before and After are the words before and after the cursor, without the program's name.
	Before, After []string
	// Word is the word at the cursor, up to the cursor.
	Word string
	// Redirected is set if Word follows < or >.
	Redirected bool

	shell   string
	current word
	// listing is set if bash only lists the candidates. It splits words at the characters in breaks.
	listing bool
	breaks  string
}

// Parse parses the arguments that a script passes.
func Parse(args []string) (*Request, error) {
	if len(args) < 3 || args[0] == "bash" && len(args) < 5 {
		return nil, fmt.Errorf("got %d arguments, want those of a completion script", len(args))
	}
	r := &Request{shell: args[0]}
	if r.shell == "bash" {
		r.listing, r.breaks = args[3] == "63", args[4]
	}
	before, all := split(args[1], r.shell), split(args[2], r.shell)
	n := len(before) - 1
	r.current = before[n]
	r.Word, r.Redirected = r.current.value, r.current.redirected
	if r.Before = values(before[:n]); len(r.Before) > 0 {
		r.Before = r.Before[1:]
	}
	// A word that begins at the cursor counts as one after it.
	r.After = values(slices.DeleteFunc(all, func(w word) bool { return w.start < len(args[1]) }))
	return r, nil
}

// Answer returns the lines for the script. It leaves out candidates that don't begin with r.Word, and
// those with control characters, which could disturb the terminal.
func (r *Request) Answer(candidates []Candidate) string {
	if r.current.cutExpansion {
		return "" // after "$, the rest of a name such as $(reboot) would make a command
	}
	var b strings.Builder
	lastPart := strings.LastIndexAny(r.Word, separators) + 1
	slices.SortStableFunc(candidates, func(a, b Candidate) int { return strings.Compare(a.Word, b.Word) })
	for _, c := range slices.CompactFunc(candidates, func(a, b Candidate) bool { return a.Word == b.Word }) {
		rest, ok := strings.CutPrefix(c.Word, r.Word)
		if !ok || c.Word == "" || !printable(c.Word) {
			continue
		}
		switch {
		case r.shell == "fish":
			b.WriteString(r.current.literal + rest + "\t" + c.About)
		case r.shell == "zsh":
			b.WriteString(forDescribe(c.Word[lastPart:], c.About))
		case r.listing:
			b.WriteString(c.Word[lastPart:])
		default:
			b.WriteString(r.forReadline(rest, strings.LastIndexAny(c.Word, separators) < len(c.Word)-1))
		}
		b.WriteByte('\n')
	}
	return b.String()
}

func printable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsGraphic(r) })
}

// forDescribe returns a candidate as zsh's function _describe takes it, after a character that says
// whether a space follows it.
func forDescribe(name, about string) string {
	kind := " "
	if strings.LastIndexAny(name, separators) == len(name)-1 {
		kind = "+"
	}
	if name = strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(name); about != "" {
		name += ":" + about
	}
	return kind + name
}

// forReadline returns the text by which bash extends the current word with rest. Bash quotes nothing. It replaces
// the part of the word from an open quote on, or else after the last break character.
func (r *Request) forReadline(rest string, final bool) string {
	w := r.current
	if w.cutEscape {
		w.raw = strings.TrimSuffix(w.raw, `\`)
	}
	start := 0
	for _, i := range w.plain {
		if c := w.raw[i]; strings.IndexByte(r.breaks, c) >= 0 {
			if start = i + 1; c == '@' || c == '$' { // bash replaces these two as well
				start = i
			}
		}
	}
	if w.quote == 0 {
		return w.raw[start:] + escape(rest)
	}
	if final {
		return w.raw[w.quoteAt:] + quoters[w.quote].Replace(rest) + string(w.quote)
	}
	return w.raw[w.quoteAt:] + quoters[w.quote].Replace(rest)
}

// quoters escape text inside quotes.
var quoters = map[byte]*strings.Replacer{
	'\'': strings.NewReplacer(`'`, `'\''`),
	'"':  strings.NewReplacer(`"`, `\"`, `\`, `\\`, `$`, `\$`, "`", "\\`", `!`, `"\!"`),
}

// escape escapes text outside quotes.
func escape(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strings.ContainsRune(" !\"#$&'()*;<>?@[\\]^`{|}~", r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
