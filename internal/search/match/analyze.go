package match

import (
	"regexp/syntax"
	"slices"
	"unicode"
	"unicode/utf8"
)

// These limits keep the literals few and short. Beyond them, the regular expression checks the rest of a match.
const (
	maxCombinations = 32  // literals that result from multiplying alternatives
	maxLength       = 100 // bytes in a literal
	maxWideRunes    = 8   // runes outside ASCII in a character class
)

// facts describe the matches of a regular expression: each one starts with a literal of prefix, ends with one of
// suffix, and contains one of inner.
type facts struct {
	prefix, suffix, inner literals
	exact                 bool // the three sets are equal, and the expression matches exactly their literals
}

func exactly(ls literals) facts { return facts{ls, ls, ls, true} }

var (
	empty   = literals{nil}
	unknown = facts{empty, empty, empty, false} // true of every expression
)

// An analyzer returns the facts about a character class. It is runeClass or byteClass.
type analyzer func(ranges []rune) facts

// analyze returns the facts about a simplified expression.
func (class analyzer) analyze(re *syntax.Regexp) facts {
	switch re.Op {
	case syntax.OpEmptyMatch:
		return exactly(empty)
	case syntax.OpLiteral:
		f := exactly(empty)
		for _, r := range re.Rune {
			f = concat(f, class(runeRanges(r, re.Flags&syntax.FoldCase != 0)))
		}
		return f
	case syntax.OpCharClass:
		return class(re.Rune)
	case syntax.OpCapture, syntax.OpConcat:
		f := exactly(empty)
		for _, sub := range re.Sub {
			f = concat(f, class.analyze(sub))
		}
		return f
	case syntax.OpAlternate:
		return class.alternate(re.Sub...)
	case syntax.OpQuest:
		return class.alternate(re.Sub[0], &syntax.Regexp{Op: syntax.OpEmptyMatch})
	case syntax.OpPlus:
		f := class.analyze(re.Sub[0])
		f.exact = false
		return f
	default:
		return unknown
	}
}

// runeRanges returns the character class of r, with its other cases if fold is set.
func runeRanges(r rune, fold bool) []rune {
	ranges := []rune{r, r}
	for other := unicode.SimpleFold(r); fold && other != r; other = unicode.SimpleFold(other) {
		ranges = append(ranges, other, other)
	}
	return ranges
}

// runeClass returns the facts about a character class, given as pairs of first and last rune. All ASCII characters share
// one literal, and each other rune gets its own.
func runeClass(ranges []rune) facts {
	var ascii byteSet
	var ls literals
	for bounds := range slices.Chunk(ranges, 2) {
		for r := bounds[0]; r <= bounds[1]; r++ {
			switch {
			case r < utf8.RuneSelf:
				ascii.add(byte(r))
			case r == utf8.RuneError || !utf8.ValidRune(r) || len(ls) == maxWideRunes:
				return unknown // RuneError matches any invalid byte
			default:
				ls = append(ls, literalOf(string(r)))
			}
		}
	}
	if ascii != (byteSet{}) {
		ls = append(ls, literal{ascii})
	}
	if len(ls) == 0 {
		return unknown
	}
	return exactly(ls)
}

func (class analyzer) alternate(subs ...*syntax.Regexp) facts {
	all := facts{exact: true}
	for _, sub := range subs {
		f := class.analyze(sub)
		all.prefix = append(all.prefix, f.prefix...)
		all.suffix = append(all.suffix, f.suffix...)
		all.inner = append(all.inner, f.inner...)
		all.exact = all.exact && f.exact
	}
	return all
}

func concat(a, b facts) facts {
	joined, ok := combine(a.suffix, b.prefix)
	if ok && a.exact && b.exact {
		return exactly(joined)
	}
	f := facts{prefix: a.prefix, suffix: b.suffix, inner: rarer(a.inner, b.inner)}
	if !ok {
		return f
	}
	f.inner = rarer(f.inner, joined)
	if a.exact {
		f.prefix = joined
	}
	if b.exact {
		f.suffix = joined
	}
	return f
}

// combine returns each literal of a followed by each literal of b, or false if they would be too many or too long.
func combine(a, b literals) (joined literals, ok bool) {
	if len(a)*len(b) > max(maxCombinations, len(a), len(b)) {
		return nil, false
	}
	for _, first := range a {
		for _, second := range b {
			if len(first)+len(second) > maxLength {
				return nil, false
			}
			joined = append(joined, slices.Concat(first, second))
		}
	}
	return joined, true
}

func rarer(a, b literals) literals {
	if b.chance() < a.chance() {
		return b
	}
	return a
}
