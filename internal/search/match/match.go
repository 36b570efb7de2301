// Package match searches bytes for grep's patterns.
//
// Package regexp is slow, so a Pattern first looks for literals that every match must contain. It runs a regular
// expression only on text that has one of them, and not at all if the expression is nothing but literals.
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
	expressions []*expression
	finder      *finder // finds the literals of all expressions; nil if an expression has no literal
	exact       bool    // all expressions are exact
}

// Compile returns a pattern that matches where any of the expressions does. They have the syntax of package regexp,
// and ^ and $ also match at line breaks. The empty expression matches everything.
//
// An expression with invalid UTF-8, or with an escape from \x80 to \xFF, is binary: each byte is a character, and only
// ASCII letters have a case.
func Compile(expressions []string, opts Options) (*Pattern, error) {
	p := &Pattern{exact: true}
	var all literals
	for _, source := range expressions {
		e, required, err := compileExpression(source, opts)
		if err != nil {
			return nil, err
		}
		p.expressions = append(p.expressions, e)
		p.exact = p.exact && e.exact
		all = append(all, required...)
	}
	p.finder = newFinder(all)
	return p, nil
}

// Match reports whether text has a match. It allocates only for binary expressions.
func (p *Pattern) Match(text []byte) bool {
	// One pass over the text rules out all expressions.
	if p.finder != nil && len(p.expressions) > 1 {
		if found := p.finder.index(text) >= 0; !found || p.exact {
			return found
		}
	}
	for _, e := range p.expressions {
		if e.match(text) {
			return true
		}
	}
	return false
}

// HasLiteral reports whether Index can skip anything.
func (p *Pattern) HasLiteral() bool { return p.finder != nil }

// Index returns the start of the first occurrence in b of one of the literals that a match must contain, or -1. Of
// two occurrences that overlap, it may return either. If the pattern has no literal, Index returns 0.
//
// Index ignores anchors, so b may hold many texts with other bytes between them: if Match(b[i:j]) is true, the result
// is in [0, j). The cost is proportional to the distance to the result.
func (p *Pattern) Index(b []byte) int {
	if p.finder == nil {
		return 0
	}
	return p.finder.index(b)
}

// Spans returns the start and end of the non-empty, leftmost-longest matches in text, in order. Overlapping matches of
// different expressions become one span.
func (p *Pattern) Spans(text []byte) [][2]int {
	var all, merged [][2]int
	for _, e := range p.expressions {
		all = e.appendSpans(all, text)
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
