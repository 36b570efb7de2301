package catalog

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/schema"
)

// Snapshot is a catalog as it was at one time. Its answers never change. Two snapshots of a catalog are equal if no
// record between them has added a schema or a version of a subject. The zero value has no schemas.
type Snapshot struct {
	catalog *Catalog
	length  int // of catalog.entries
	sum     uint64
}

// Snapshot returns the current state. It takes constant time.
func (c *Catalog) Snapshot() Snapshot {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return Snapshot{c, len(c.entries), c.sum}
}

// Sum returns a checksum of all that Find can return. It depends only on the records, and is 0 without schemas.
func (s Snapshot) Sum() uint64 { return s.sum }

// addTo returns the checksum of the entries up to e, given that of the entries before it.
func (e entry) addTo(sum uint64) uint64 {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 256), sum)
	b = appendStrings(b, e.version.Context, e.version.Subject, string(e.guid.GUID[:]), string(e.digest[:]))
	b = binary.AppendVarint(binary.AppendVarint(b, int64(e.version.Number)), int64(e.id))
	for _, link := range e.Links {
		b = binary.AppendVarint(b, int64(link.To.version.Number)) // the digest doesn't say which one was the latest
	}
	next := sha256.Sum256(b)
	return binary.BigEndian.Uint64(next[:])
}

// Find returns a schema with its references. If the ID has several meanings, it takes that of the topic's own subject,
// and fails without one. It returns schema.ErrNotFound for an unknown ID, and wraps that error for a missing reference.
func (s Snapshot) Find(id schema.ID, topic string) (*schema.Schema, error) {
	if s.length == 0 {
		return nil, schema.ErrNotFound
	}
	c := s.catalog
	c.mu.RLock()
	defer c.mu.RUnlock()
	id.Global = false // a topic has only one kind of numbers
	positions := s.visible(c.byID[id])
	if len(positions) == 0 {
		return nil, schema.ErrNotFound
	}
	forValues, _, err := c.choose(id, positions, topic, false)
	if err != nil {
		return nil, err
	}
	found, err := forValues.Resolve(s.follow)
	if err != nil {
		return nil, err
	}
	forKeys, foreign, _ := c.choose(id, positions, topic, true) // the same subjects are the topic's own
	if forKeys.digest != forValues.digest {
		if found.Key, err = forKeys.Resolve(s.follow); err != nil {
			return nil, err
		}
	}
	found.ForKeys().Foreign = foreign
	return found, nil
}

// choose returns what an ID means for the keys or values of a topic. positions are those of the ID's entries. foreign is
// set if all subjects were made for other data. The caller must hold mu.
//
// Each context assigns its own numbers, and an import or a fault of a registry can give one to two schemas. Then only a
// subject of the topic tells which is meant. A GUID is derived from the schema, so it has one meaning.
func (c *Catalog) choose(id schema.ID, positions []int, topic string, keys bool) (_ *definition, foreign bool, _ error) {
	ownership := func(e entry) schema.Ownership { return schema.OwnershipOf(e.version.Subject, topic, keys) }
	// The default context has the empty name, so it comes first.
	closer := func(a, b entry) int {
		return cmp.Or(schema.CompareSubjects(a.version.Subject, b.version.Subject, topic, keys), strings.Compare(a.version.Context, b.version.Context))
	}
	best, foreign := c.entries[positions[0]], true
	for _, position := range positions {
		e := c.entries[position]
		if closer(e, best) <= 0 { // the last record counts
			best = e
		}
		foreign = foreign && ownership(e).IsForeign()
	}
	if ownership(best) < schema.Shared || id.Number == 0 {
		return best.definition, foreign, nil
	}
	seen := map[schema.Version]bool{}
	for _, position := range slices.Backward(positions) {
		e := c.entries[position]
		rival := !seen[latestOf(e.version)] && (best.version.Context != "" || e.version.Context == "")
		if seen[latestOf(e.version)] = true; rival && e.digest != best.digest {
			return nil, false, fmt.Errorf("the subjects %.100q and %.100q have different schemas with this ID, and none belongs to the topic: "+
				"register the right one as %s-value, or use --schema-registry", e.version.QualifiedSubject(), best.version.QualifiedSubject(), topic)
		}
	}
	return best.definition, foreign, nil
}

// follow returns the schema that a reference means: the last one of that version before the reference. Compaction can
// leave only a later copy of the record, so the next choice is the first one after it. The caller must hold mu.
func (s Snapshot) follow(t target) (schema.Registered[target], error) {
	positions := s.visible(s.catalog.byVersion[t.version])
	if len(positions) == 0 {
		return schema.Registered[target]{}, t.version.NotFound()
	}
	before, _ := slices.BinarySearch(positions, t.position)
	return s.catalog.entries[positions[max(before-1, 0)]].Registered, nil
}

// visible returns the positions that the snapshot includes.
func (s Snapshot) visible(positions []int) []int {
	n, _ := slices.BinarySearch(positions, s.length)
	return positions[:n]
}
