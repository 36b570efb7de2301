package catalog

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"klogfs/internal/schema"
)

// Find returns a schema with its references. If the ID has several meanings, it takes that of the topic's own subject,
// and fails without one. It returns schema.ErrNotFound for an unknown ID, and wraps that error for a missing reference.
func (s Snapshot) Find(id schema.ID, topic string) (*schema.Schema, error) {
	if s.length == 0 {
		return nil, schema.ErrNotFound
	}
	s.catalog.mu.RLock()
	defer s.catalog.mu.RUnlock()
	id.Global = false // a topic has only one kind of numbers
	positions := s.visible(s.catalog.byID[id])
	if len(positions) == 0 {
		return nil, schema.ErrNotFound
	}
	find := func(o schema.Owner) schema.Meaning { return s.meaning(id, positions, o) }
	values := schema.Owner{Topic: topic}
	keys := schema.Owner{Topic: topic, Keys: true}
	forKeys := keys.Associated(s.associations(keys), find)
	found, err := schema.OwnedPair(values.Associated(s.associations(values), find), forKeys)
	if err == nil && forKeys.Err == nil {
		found.ForKeys().Foreign = forKeys.Ownership.IsForeign()
	}
	return found, err
}

// meaning returns what an ID means for the keys or values of a topic. positions are those of the ID's entries. The caller
// must hold mu.
//
// Each context assigns its own numbers, and an import or a fault of a registry can give one to two schemas. Then only a
// subject of the topic tells which is meant. A GUID is derived from the schema, so it has one meaning.
func (s Snapshot) meaning(id schema.ID, positions []int, o schema.Owner) schema.Meaning {
	if subject, ok := s.alias(schema.NewVersion("", o.Subject(), schema.Latest)); ok {
		o.Named = subject
	}
	c := s.catalog
	best := c.closest(positions, o)
	if id.Number != 0 && !o.Of(best.version).IsOwn() {
		if o.Named.Context != "" { // the number of another context is no substitute
			return schema.Meaning{Err: schema.ErrNotFound}
		}
		positions = c.preferDefaultContext(positions)
		best = c.closest(positions, o)
		if err := c.checkRivals(best, positions, o); err != nil {
			return schema.Meaning{Err: err, Ownership: o.Of(best.version)}
		}
	}
	found, err := best.Resolve(s.follow)
	m := schema.Meaning{Schema: found, Err: err, Ownership: o.Of(best.version)}
	isShared := func(position int) bool { return o.Of(c.entries[position].version) == schema.Shared }
	if m.Ownership.IsForeign() && slices.ContainsFunc(positions, isShared) {
		m.Ownership = schema.Shared
	}
	return m
}

// closest returns the entry whose subject is closest to an owner. Among equals, the default context comes first, which has
// the empty name, and then the last record.
func (c *Catalog) closest(positions []int, o schema.Owner) entry {
	best := c.entries[positions[0]]
	for _, position := range positions {
		e := c.entries[position]
		if cmp.Or(o.Compare(e.version, best.version), strings.Compare(e.version.Context, best.version.Context)) <= 0 {
			best = e
		}
	}
	return best
}

// preferDefaultContext returns the positions in the default context, or all if it has none. A registry looks there if the
// subject that it gets doesn't have the ID.
func (c *Catalog) preferDefaultContext(positions []int) []int {
	inDefault := slices.DeleteFunc(slices.Clone(positions), func(position int) bool { return c.entries[position].version.Context != "" })
	if len(inDefault) == 0 {
		return positions
	}
	return inDefault
}

// checkRivals returns an error if the best entry doesn't belong to the topic, and another subject has another schema.
func (c *Catalog) checkRivals(best entry, positions []int, o schema.Owner) error {
	if o.Of(best.version) < schema.Shared {
		return nil
	}
	seen := map[schema.Version]bool{}
	for _, position := range slices.Backward(positions) {
		e := c.entries[position]
		if !seen[latestOf(e.version)] && e.digest != best.digest {
			return fmt.Errorf("the subjects %.100q and %.100q have different schemas with this ID, and none belongs to the topic: "+
				"register the right one as %s, or use --schema-registry", e.version.QualifiedSubject(), best.version.QualifiedSubject(), o.Subject())
		}
		seen[latestOf(e.version)] = true
	}
	return nil
}
