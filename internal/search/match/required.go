package match

import (
	"cmp"
	"regexp/syntax"
	"slices"
)

// required returns sets of literals, the rarest first. Each match of a simplified expression contains a literal of each
// set. exact is true if there is one set, and the expression matches exactly its literals.
//
// Which literal is rare depends on the data, so a search uses several: each one skips the text in which it is missing.
func (class analyzer) required(re *syntax.Regexp) (sets []literals, exact bool) {
	const mostSets, rare = 3, 0.01
	f := exactly(empty)
	for _, part := range appendSequence(nil, re) {
		next := class.analyze(part)
		if f = concat(f, next); !next.exact { // no literal reaches across this part
			sets, f = append(sets, f.inner), facts{empty, next.suffix, empty, false}
		}
	}
	sets = slices.DeleteFunc(append(sets, f.inner), literals.occurEverywhere)
	slices.SortStableFunc(sets, func(a, b literals) int { return cmp.Compare(a.chance(), b.chance()) })
	sets = slices.CompactFunc(sets, func(a, b literals) bool { return slices.EqualFunc(a, b, slices.Equal) })
	n := min(len(sets), mostSets)
	for n > 1 && sets[n-1].chance() > rare {
		n--
	}
	return sets[:n], f.exact && n == 1
}

// appendSequence appends the parts that re matches one after the other.
func appendSequence(parts []*syntax.Regexp, re *syntax.Regexp) []*syntax.Regexp {
	if re.Op != syntax.OpConcat && re.Op != syntax.OpCapture {
		return append(parts, re)
	}
	for _, sub := range re.Sub {
		parts = appendSequence(parts, sub)
	}
	return parts
}

func (ls literals) occurEverywhere() bool {
	return len(ls) == 0 || slices.ContainsFunc(ls, func(l literal) bool { return len(l) == 0 })
}
