package schemas

import (
	"encoding/binary"
	"slices"

	"klogfs/internal/schema"
)

const (
	// mostGuesses is the number of different IDs from which on data is taken for binary.
	mostGuesses = 32
	// highestGuess is above the IDs of registries. Confluent Cloud begins with 100,001.
	highestGuess = 1 << 24
	// leastShare says that one in so many records must have an ID. Of random data, one in 65,536 has a low one.
	leastShare = 1000
)

// guess collects the IDs in keys or values for which the backup has no schema. Without one, only their looks tell them from
// other binary data.
type guess struct {
	uses []Use
	// framed counts those of the records that seem to have an ID.
	records, framed int64
	// hasHeader is set if an ID was in a header, which leaves no doubt.
	hasHeader bool
}

func (g *guess) add(use Use, data []byte, p *schema.Payload) {
	if p.Header == nil && isOtherData(use, data) {
		return
	}
	g.framed++
	g.hasHeader = g.hasHeader || p.Header != nil
	g.remember(use)
}

func (g *guess) remember(use Use) {
	if len(g.uses) < mostGuesses && !slices.Contains(g.uses, use) {
		g.uses = append(g.uses, use)
	}
}

func (g *guess) merge(other *guess) {
	g.records += other.records
	g.framed += other.framed
	g.hasHeader = g.hasHeader || other.hasHeader
	for _, use := range other.uses {
		g.remember(use)
	}
}

// credible returns the IDs, unless the data is more likely to have none.
func (g *guess) credible() []Use {
	if g.hasHeader || len(g.uses) < mostGuesses && g.framed*leastShare >= g.records {
		return slices.Clone(g.uses)
	}
	return nil
}

// isOtherData reports whether something else explains the start of some data better than an ID does.
func isOtherData(use Use, data []byte) bool {
	size := len(data)
	isNumbers := size == 8 || use.Keys && (size == 12 || size == 16)
	beginsWithLength := int(binary.BigEndian.Uint32(data)) == size-4 || int(binary.BigEndian.Uint16(data)) == size-2
	return use.ID.Number == 0 || use.ID.Number >= highestGuess || isNumbers || beginsWithLength
}
