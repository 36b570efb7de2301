package match

import (
	"encoding/binary"
	"regexp/syntax"
)

// alternation returns a tree that matches what one of the expressions does. It joins their equal beginnings, so that
// a state of a DFA has few instructions even if there are thousands of them.
func alternation(expressions []*expression) *syntax.Regexp {
	if len(expressions) == 1 {
		return expressions[0].tree
	}
	const depth = 64 // a longer common beginning is rare, and would deepen the recursion
	sequences := make([][]*syntax.Regexp, len(expressions))
	for i, e := range expressions {
		for _, part := range appendSequence(nil, e.tree) {
			if part.Op != syntax.OpLiteral || len(sequences[i]) >= depth {
				sequences[i] = append(sequences[i], part)
				continue
			}
			for at := range part.Rune {
				sequences[i] = append(sequences[i], &syntax.Regexp{Op: syntax.OpLiteral, Flags: part.Flags, Rune: part.Rune[at : at+1]})
			}
		}
	}
	return factor(sequences, depth)
}

// factor returns the alternation of some sequences. It joins up to depth of their parts.
func factor(sequences [][]*syntax.Regexp, depth int) *syntax.Regexp {
	if len(sequences) == 1 {
		return &syntax.Regexp{Op: syntax.OpConcat, Sub: sequences[0]}
	}
	all := &syntax.Regexp{Op: syntax.OpAlternate}
	branches, rests := map[string]*syntax.Regexp{}, map[*syntax.Regexp][][]*syntax.Regexp{}
	for _, sequence := range sequences {
		if len(sequence) == 0 || depth == 0 {
			all.Sub = append(all.Sub, &syntax.Regexp{Op: syntax.OpConcat, Sub: sequence})
			continue
		}
		key := string(appendKey(nil, sequence[0]))
		if branches[key] == nil {
			branches[key] = &syntax.Regexp{Op: syntax.OpConcat, Sub: []*syntax.Regexp{sequence[0]}}
			all.Sub = append(all.Sub, branches[key])
		}
		rests[branches[key]] = append(rests[branches[key]], sequence[1:])
	}
	for branch, rest := range rests {
		branch.Sub = append(branch.Sub, factor(rest, depth-1))
	}
	return all
}

// appendKey appends bytes that are the same only for equal trees. Regexp.String takes milliseconds for a wide class.
func appendKey(key []byte, re *syntax.Regexp) []byte {
	for _, n := range []int{int(re.Op), int(re.Flags), len(re.Rune), len(re.Sub)} { // a simplified tree has no counts
		key = binary.AppendUvarint(key, uint64(n))
	}
	for _, r := range re.Rune {
		key = binary.AppendUvarint(key, uint64(r))
	}
	for _, sub := range re.Sub {
		key = appendKey(key, sub)
	}
	return key
}
