package match

import (
	"math/bits"
	"strings"
)

// A byteSet has a bit for each value of a byte.
type byteSet [4]uint64

func setOf(c byte) (s byteSet) {
	s.add(c)
	return s
}

func (s *byteSet) add(c byte) { s[c/64] |= 1 << (c % 64) }

func (s *byteSet) has(c byte) bool { return s[c/64]>>(c%64)&1 != 0 }

// all yields the bytes in the set.
func (s *byteSet) all(yield func(byte) bool) {
	for i, word := range s {
		for ; word != 0; word &= word - 1 {
			if !yield(byte(64*i + bits.TrailingZeros64(word))) {
				return
			}
		}
	}
}

// A literal is a string with a choice of bytes at each position, such as [Ii][Dd]-[0-9].
type literal []byteSet

// literalOf returns the literal for the bytes of s.
func literalOf(s string) literal {
	l := make(literal, len(s))
	for i, c := range []byte(s) {
		l[i].add(c)
	}
	return l
}

func (l literal) isPrefixOf(b []byte) bool {
	if len(b) < len(l) {
		return false
	}
	for i := range l {
		if !l[i].has(b[i]) {
			return false
		}
	}
	return true
}

// chances estimates, for each position of l, how likely it is to match. The estimates only affect speed.
func (l literal) chances() []float64 {
	chances := make([]float64, len(l))
	for i := range l {
		for c := range l[i].all {
			chances[i] += frequency(c)
		}
		chances[i] = min(chances[i], 0.9)
	}
	// The name of a JSON field, as in "name":, is probably in every record.
	quote, colon := setOf('"'), setOf(':')
	for i, start := 1, 0; i < len(l); i++ {
		if l[i-1] != quote {
			continue
		}
		for j := start; j <= i && l[i] == colon; j++ {
			chances[j] = 0.9
		}
		start = i - 1
	}
	return chances
}

// frequency estimates how often c matches by accident. Digits count as rare because they differ between records,
// while words repeat.
func frequency(c byte) float64 {
	switch {
	case c < ' ' || strings.IndexByte(` ",-./:=_{}`, c) >= 0:
		return 0.15
	case strings.IndexByte("0aeinorst", c) >= 0:
		return 0.06
	case '1' <= c && c <= '9':
		return 0.02
	default:
		return 0.03
	}
}

func product(factors []float64) float64 {
	p := 1.0
	for _, f := range factors {
		p *= f
	}
	return p
}

// literals is a set of alternatives. If it includes the empty literal, it occurs in every text.
type literals []literal

// chance estimates how likely one of the literals is to occur at a given position.
func (ls literals) chance() (sum float64) {
	for _, l := range ls {
		sum += product(l.chances())
	}
	return sum
}
