package match

import (
	"encoding/binary"
	"regexp/syntax"
	"slices"
	"unicode/utf8"
)

// These symbols stand for no rune. Those of runes come after them.
const (
	endOfText   = iota
	multibyte   // the byte isn't ASCII, so the symbol depends on the bytes after it
	firstSymbol // the first one that stands for runes
)

// tableRunes is how many runes are looked up in a table and not by a search. These are all runes of one or two bytes.
const tableRunes = 0x800

// An alphabet gives one symbol to all runes that a program doesn't tell apart. That keeps the table of a DFA narrow.
type alphabet struct {
	ofByte [256]uint32
	ofRune [tableRunes]uint32
	// starts has the first rune of each range, in order, and ofRange the symbol of the range.
	starts  []rune
	ofRange []uint32
	// examples has a rune for each symbol.
	examples []rune
}

func newAlphabet(prog *syntax.Prog, isBinary bool) *alphabet {
	a := &alphabet{starts: []rune{0}, examples: []rune{endOfText: -1, multibyte: -1}}
	classes := classesOf(prog)
	for _, class := range classes {
		for bounds := range slices.Chunk(class, 2) {
			a.starts = append(a.starts, bounds[0], bounds[1]+1)
		}
	}
	slices.Sort(a.starts)
	a.starts = slices.Compact(a.starts)
	symbols := map[int]uint32{}
	for i, kind := range a.kinds(classes) {
		if symbols[kind] == 0 {
			symbols[kind] = uint32(len(a.examples))
			a.examples = append(a.examples, a.starts[i])
		}
		a.ofRange = append(a.ofRange, symbols[kind])
	}
	for r := range a.ofRune {
		a.ofRune[r] = a.search(rune(r))
	}
	for c := range a.ofByte {
		switch {
		case c < utf8.RuneSelf:
			a.ofByte[c] = a.ofRune[c]
		case isBinary:
			a.ofByte[c] = a.search(firstByteRune + rune(c))
		default:
			a.ofByte[c] = multibyte
		}
	}
	return a
}

// classesOf returns the different character classes that a program tests, as pairs of first and last rune.
func classesOf(prog *syntax.Prog) [][]rune {
	classes := [][]rune{{'\n', '\n'}, {'0', '9', 'A', 'Z', '_', '_', 'a', 'z'}} // for ^, $ and \b
	seen := map[string]bool{}
	var key []byte
	for _, inst := range prog.Inst {
		class := inst.Rune
		if len(class) == 1 {
			class = runeRanges(class[0], syntax.Flags(inst.Arg)&syntax.FoldCase != 0)
		}
		key = key[:0]
		for _, r := range class {
			key = binary.LittleEndian.AppendUint32(key, uint32(r))
		}
		if !seen[string(key)] {
			seen[string(key)], classes = true, append(classes, class)
		}
	}
	return classes
}

// kinds returns a number for each range. Two ranges have the same one if they are in the same classes.
func (a *alphabet) kinds(classes [][]rune) []int {
	kinds, last := make([]int, len(a.starts)), 0
	for _, class := range classes {
		inside := map[int]int{} // the new kind for the part of each kind that is in the class
		for bounds := range slices.Chunk(class, 2) {
			for i, _ := slices.BinarySearch(a.starts, bounds[0]); i < len(kinds) && a.starts[i] <= bounds[1]; i++ {
				if inside[kinds[i]] == 0 {
					last++
					inside[kinds[i]] = last
				}
				kinds[i] = inside[kinds[i]]
			}
		}
	}
	return kinds
}

func (a *alphabet) search(r rune) uint32 {
	i, found := slices.BinarySearch(a.starts, r)
	if !found {
		i--
	}
	return a.ofRange[i]
}

// first returns the symbol and the size of the first character of text. As in package regexp, an invalid byte is U+FFFD.
func (a *alphabet) first(text []byte) (symbol uint32, size int) {
	if len(text) == 0 {
		return endOfText, 0
	}
	if symbol = a.ofByte[text[0]]; symbol != multibyte {
		return symbol, 1
	}
	r, size := utf8.DecodeRune(text)
	if r < tableRunes {
		return a.ofRune[r], size
	}
	return a.search(r), size
}
