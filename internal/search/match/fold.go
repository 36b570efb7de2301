package match

import (
	"math/bits"
	"sync"
	"unicode"
	"unicode/utf8"
)

// fold returns the smallest rune that equals r if the case is ignored. No other case of r has fewer bytes.
func fold(r rune) rune {
	if r < tableRunes {
		return foldTable()[r]
	}
	return smallestCase(r)
}

var foldTable = sync.OnceValue(func() *[tableRunes]rune {
	table := new([tableRunes]rune)
	for r := range table {
		table[r] = smallestCase(rune(r))
	}
	return table
})

func smallestCase(r rune) rune {
	smallest := r
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		smallest = min(smallest, other)
	}
	return smallest
}

// beginnings returns a few literals of the same length. Each occurrence of one of the sorted, folded words begins with one.
func beginnings(words []string, ignoreCase bool) literals {
	width := 16
	for _, word := range words {
		width = min(width, len(word))
	}
	ls := make(literals, min(len(words), bucketCount))
	for i := range ls {
		ls[i] = make(literal, width)
	}
	for i, word := range words {
		ls[i*len(ls)/len(words)].allow(word, ignoreCase)
	}
	return ls
}

// allow adds the first bytes of a word to l. The cases of a rune can differ in length, so it can have several positions.
func (l literal) allow(word string, ignoreCase bool) {
	var buf [utf8.UTFMax]byte
	positions := uint32(1) // a bit for each
	for _, r := range word {
		var after uint32
		for other := r; ; {
			encoded := utf8.AppendRune(buf[:0], other)
			for rest := positions; rest != 0; rest &= rest - 1 {
				for i, at := 0, bits.TrailingZeros32(rest); i < len(encoded) && at+i < len(l); i++ {
					l[at+i].add(encoded[i])
				}
			}
			if after |= positions << len(encoded); ignoreCase {
				other = unicode.SimpleFold(other)
			}
			if other == r {
				break
			}
		}
		if positions = after & (1<<len(l) - 1); positions == 0 {
			return
		}
	}
}
