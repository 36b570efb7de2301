package schemas

import (
	"encoding/binary"
	"math"
	"slices"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
)

// addApicurio counts the IDs of Apicurio's serializers, which are in headers, or take eight bytes.
func (t *tally) addApicurio(r *batch.Record) {
	for name := range r.Headers() {
		if serde.HasApicurioID(name, "value") || serde.HasApicurioID(name, "key") {
			t.apicurio[values].add(Use{}, true)
			return
		}
	}
	for side, data := range [2][]byte{values: r.Value, keys: r.Key} {
		if id := longID(data, side); id > 0 && !schema.IsMirrorMakers(r) {
			t.apicurio[side].add(Use{ID: schema.ID{Number: id}}, false)
		}
	}
}

// longID returns the ID of eight bytes after a zero that some data seems to begin with, or 0.
func longID(data []byte, side int) int32 {
	if len(data) <= 1+longSize || data[0] != 0 {
		return 0
	}
	id := binary.BigEndian.Uint64(data[1:])
	isSecondSmall := len(data)%4 == 0 && data[longSize] == 0
	isNumbers := isSecondSmall || hasSizeOfNumbers(data, side == keys)
	beginsWithLength := binary.BigEndian.Uint64(data) == uint64(len(data)-longSize)
	if id >= highestGuess || isNumbers || beginsWithLength {
		return 0
	}
	return int32(id)
}

// HasApicurioIDs reports whether some records seem to have Apicurio's own IDs. Its schemas aren't in a Topic, so a Comparison
// leaves them out.
func (u *Uses) HasApicurioIDs() bool {
	isHigh := func(use Use) bool { return use.ID.Number > math.MaxUint8 } // that is also a small number before any byte
	for side, g := range u.selected.apicurio {
		found := g.credible(side, u.selected.records)
		if found != nil && (g.hasHeader || g.repeats() || !slices.ContainsFunc(found, isHigh)) {
			return true
		}
	}
	return false
}
