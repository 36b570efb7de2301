package match

import (
	"bytes"
	"slices"
)

// A group matches several expressions in one pass. Either all of them are binary, or none.
type group struct {
	expressions []*expression
	// required has sets of literals. A match contains a literal of each set. There is a finder for each set.
	required []literals
	finders  []*finder
	exact    bool // each occurrence of a literal is a match
	oneLine  bool // each line can be matched separately
	dfa      *dfa // nil if the literals are enough
}

func newGroup(expressions []*expression) (_ *group, err error) {
	g := &group{expressions: expressions, exact: true, oneLine: true}
	var required [][]literals
	for _, e := range expressions {
		sets, exact := e.required()
		required = append(required, sets)
		g.exact, g.oneLine = g.exact && exact, g.oneLine && !crossesLines(e.tree)
	}
	g.required = unite(required)
	g.finders = newFinders(g.required)
	if g.exact = g.exact && len(g.finders) > 0 && len(g.required[0]) <= maxLiterals; !g.exact {
		g.dfa, err = newDFA(expressions)
	}
	return g, err
}

// unite returns the sets of literals that a match of any alternative requires, given those of each one.
func unite(alternatives [][]literals) (united []literals) {
	most := 0
	for _, sets := range alternatives {
		if len(sets) == 0 {
			return nil
		}
		most = max(most, len(sets))
	}
	united = make([]literals, most)
	for _, sets := range alternatives {
		for i := range united {
			united[i] = append(united[i], sets[i%len(sets)]...)
		}
	}
	return united
}

func newFinders(sets []literals) (finders []*finder) {
	for _, ls := range sets {
		finders = append(finders, newFinder(ls))
	}
	return finders
}

func (g *group) match(text []byte) bool {
	if len(g.finders) == 0 {
		return g.run(text)
	}
	for {
		i := g.finders[0].Index(text)
		if i < 0 || g.exact {
			return i >= 0
		}
		if !g.oneLine {
			return g.run(text)
		}
		// Run the expressions only on the line that has the literal.
		start := 0
		if bytes.IndexByte(text[:i], '\n') >= 0 { // rare, and much faster than the search backward
			start = bytes.LastIndexByte(text[:i], '\n') + 1
		}
		length := bytes.IndexByte(text[i:], '\n')
		if length < 0 {
			return g.run(text[start:])
		}
		if g.run(text[start : i+length]) {
			return true
		}
		text = text[i+length+1:]
	}
}

// run matches a text in which the first finder, if any, has found a literal.
func (g *group) run(text []byte) bool {
	for i := 1; i < len(g.finders); i++ {
		if g.finders[i].Index(text) < 0 {
			return false
		}
	}
	if found, ok := g.dfa.match(text); ok {
		return found
	}
	return slices.ContainsFunc(g.expressions, func(e *expression) bool { return e.match(text) })
}
