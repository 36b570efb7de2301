package schemas

import (
	"maps"
	"slices"

	"klogfs/internal/schema"
)

// The indexes of the two sides of a record.
const values, keys = 0, 1

var headers = [2]string{values: schema.ValueHeader, keys: schema.KeyHeader}

// tally describes some records. Its arrays have an element for each side.
type tally struct {
	records int64
	// known has the IDs that a schema confirms, and doubtful those that may also be the start of a number.
	known, doubtful map[Use]bool
	// hasNumbers is set if no schema explains some data with the size of a number.
	hasNumbers [2]bool
	// unknown is about other IDs in Confluent's format, and apicurio about Apicurio's own.
	unknown, apicurio [2]guess
}

func newTally() *tally { return &tally{known: map[Use]bool{}, doubtful: map[Use]bool{}} }

func (t *tally) merge(other *tally) {
	t.records += other.records
	maps.Copy(t.known, other.known)
	maps.Copy(t.doubtful, other.doubtful)
	for side := range t.unknown {
		t.hasNumbers[side] = t.hasNumbers[side] || other.hasNumbers[side]
		t.unknown[side].merge(&other.unknown[side])
		t.apicurio[side].merge(&other.apicurio[side])
	}
}

// found returns the IDs that aren't doubtful, whether or not the backup has their schemas.
func (t *tally) found() []Use {
	all := slices.Collect(maps.Keys(t.known))
	for side := range t.unknown {
		all = append(all, t.unknown[side].credible(side, t.records)...)
	}
	return all
}
