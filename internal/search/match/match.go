// Package match searches bytes for grep's patterns.
//
// Package regexp is slow, so a Pattern first looks for literals that every match must contain. It runs the expressions only
// on text that has them, and not at all if they are nothing but literals. It runs them as a DFA, and leaves to package regexp
// the positions of matches and the texts that need too many states. A long list of plain strings has an automaton of its own.
//
//	expression.go  parses one pattern; binary.go lets it match bytes that aren't UTF-8; fold.go ignores the case
//	group.go       matches several expressions in one pass; factor.go joins their equal beginnings
//	required.go    chooses the literals (literal.go) that each match contains, from the facts of analyze.go
//	finder.go      finds these literals, with the vector instructions of scan_*.go
//	dfa.go         the DFA, with its states (table.go) and symbols (alphabet.go)
//	words.go       the automaton for plain strings, which is a trie (trie.go)
package match

import (
	"cmp"
	"slices"
)

// Options say how Compile reads expressions.
type Options struct {
	// IgnoreCase is grep's -i. It uses Unicode's simple case folding.
	IgnoreCase bool
	// Fixed is grep's -F: each expression is a plain string.
	Fixed bool
	// WholeLine is grep's -x: a match must be the whole text, or a whole line of it.
	WholeLine bool
}

// A Pattern is a compiled list of expressions. It is safe for concurrent use.
type Pattern struct {
	words    *wordList // nil if there are few plain strings
	groups   []*group  // the other expressions
	skippers []Skipper
}

// A Skipper finds the places where a pattern may match.
type Skipper interface {
	// Index returns a position in the first occurrence in b of a literal that a match must contain, or -1. Of two
	// occurrences that overlap, it may take either.
	//
	// Index ignores anchors, so b may hold many texts with other bytes between them: if the pattern matches b[i:j], the
	// result is in [0, j). The cost is proportional to the distance to the result.
	Index(b []byte) int
}

// An Error says why an expression is invalid.
type Error struct {
	// Index is the position of the expression in the list.
	Index int
	Err   error
}

// Error returns the message of the cause.
func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Compile returns a pattern that matches where any of the expressions does. They have the syntax of package regexp,
// and ^ and $ also match at line breaks. The empty expression matches everything, and the empty list nothing. For an
// invalid expression, Compile returns an *Error.
//
// An expression with invalid UTF-8, or with an escape from \x80 to \xFF, is binary: each byte is a character, and only
// ASCII letters have a case.
func Compile(expressions []string, opts Options) (*Pattern, error) {
	return compile(expressions, opts, leastWords)
}

func compile(sources []string, opts Options, leastWords int) (*Pattern, error) {
	p := &Pattern{}
	var required [][]literals
	words := slices.DeleteFunc(slices.Clone(sources), func(s string) bool { return !IsPlain(s, opts) })
	if len(words) >= leastWords || slices.ContainsFunc(words, func(s string) bool { return len(s) > longWord }) {
		p.words = newWordList(words, opts)
		required = append(required, []literals{p.words.beginnings})
	}
	byBinary := map[bool][]*expression{}
	for i, source := range sources {
		if p.words != nil && IsPlain(source, opts) {
			continue
		}
		e, err := compileExpression(source, opts)
		if err != nil {
			return nil, &Error{i, err}
		}
		byBinary[e.binary] = append(byBinary[e.binary], e)
	}
	for _, expressions := range [][]*expression{byBinary[false], byBinary[true]} {
		if len(expressions) == 0 {
			continue
		}
		g, err := newGroup(expressions)
		if err != nil {
			return nil, err
		}
		p.groups, required = append(p.groups, g), append(required, g.required)
	}
	if p.words != nil && len(p.groups) == 0 {
		p.skippers = []Skipper{p.words}
		return p, nil
	}
	for _, f := range newFinders(unite(required)) {
		p.skippers = append(p.skippers, f)
	}
	return p, nil
}

// Match reports whether text has a match. It rarely allocates.
func (p *Pattern) Match(text []byte) bool {
	for _, g := range p.groups {
		if g.match(text) {
			return true
		}
	}
	return p.words != nil && p.words.match(text)
}

// Skippers returns a Skipper for each kind of literal that a match must contain. There may be none.
func (p *Pattern) Skippers() []Skipper { return p.skippers }

// Spans returns the start and end of the non-empty, leftmost-longest matches in text, in order. Overlapping matches of
// different expressions become one span.
func (p *Pattern) Spans(text []byte) [][2]int {
	var all, merged [][2]int
	if p.words != nil {
		all = p.words.appendSpans(all, text)
	}
	for _, g := range p.groups {
		if g.match(text) {
			for _, e := range g.expressions {
				all = e.appendSpans(all, text)
			}
		}
	}
	slices.SortFunc(all, func(a, b [2]int) int { return cmp.Compare(a[0], b[0]) })
	for _, span := range all {
		if last := len(merged) - 1; last >= 0 && span[0] < merged[last][1] {
			merged[last][1] = max(merged[last][1], span[1])
		} else {
			merged = append(merged, span)
		}
	}
	return merged
}
