package schemas

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"
)

const (
	// mostGuesses is the number of different IDs from which on data is taken for binary. From manyGuesses on, they must repeat.
	manyGuesses, mostGuesses = 32, 256
	// leastRepeats is how often IDs that repeat occur on average.
	leastRepeats = 4
	// highestGuess is above the IDs of registries. Confluent Cloud begins with 100,001.
	highestGuess = 1 << 24
	// leastShare says that one in so many records must have an ID, unless those repeat. Of random data, one in 65,536 has a low one.
	leastShare = 1000
)

// guess collects the IDs in keys or values for which no schema is known. Without one, only their looks tell them from other
// binary data.
type guess struct {
	uses map[Use]bool
	// framed counts the records that seem to have an ID.
	framed int64
	// hasHeader is set if an ID was in a header, which leaves no doubt.
	hasHeader bool
}

func (g *guess) add(use Use, inHeader bool) {
	g.framed++
	g.hasHeader = g.hasHeader || inHeader
	g.remember(use)
}

func (g *guess) remember(use Use) {
	if g.uses == nil {
		g.uses = map[Use]bool{}
	}
	if len(g.uses) < mostGuesses {
		g.uses[use] = true
	}
}

func (g *guess) merge(other *guess) {
	g.framed += other.framed
	g.hasHeader = g.hasHeader || other.hasHeader
	for use := range other.uses {
		g.remember(use)
	}
}

// credible returns the IDs, unless one side of so many records is more likely to have none.
func (g *guess) credible(side int, records int64) []Use {
	isCommon := g.framed*leastShare >= records
	if g.hasHeader || isCommon && len(g.uses) < manyGuesses || g.repeats() && (isCommon || side == values) { // any key repeats
		return slices.Collect(maps.Keys(g.uses))
	}
	return nil
}

func (g *guess) repeats() bool {
	return len(g.uses) < mostGuesses && g.framed >= leastRepeats*int64(len(g.uses))
}

// hasSizeOfNumbers reports whether some data is as large as a number, or as the key of a window for a number.
func hasSizeOfNumbers(data []byte, isKey bool) bool {
	return len(data) == longSize || isKey && (len(data) == 4+longSize || len(data) == 2*longSize)
}

// isOtherData reports whether something else explains the start of some data better than an ID does. timestamp is the record's.
func isOtherData(use Use, data []byte, timestamp int64) bool {
	size := len(data)
	isNumbers := hasSizeOfNumbers(data, use.Keys)
	beginsWithLength := int(binary.BigEndian.Uint32(data)) == size-4 || int(binary.BigEndian.Uint16(data)) == size-2
	return use.ID.Number == 0 || use.ID.Number >= highestGuess || isNumbers || beginsWithLength || beginsWithTime(data, timestamp)
}

// beginsWithTime reports whether some data begins with a time in milliseconds that is close to another. Today's times look like
// IDs above 100,000.
func beginsWithTime(data []byte, timestamp int64) bool {
	if len(data) < longSize || timestamp < 1<<40 {
		return false
	}
	distance := int64(binary.BigEndian.Uint64(data)) - timestamp
	return max(distance, -distance) < (24 * time.Hour).Milliseconds()
}
