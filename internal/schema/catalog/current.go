package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"klogfs/internal/schema"
)

// This file shows a catalog as a registry's API does: as it is now, and by subject instead of by topic.

// A Registration is a version of a subject, with its schema.
type Registration struct {
	Version schema.Version
	ID      int32
	// GUID is zero if it is unknown.
	GUID       schema.ID
	Type       schema.Type
	Text       string
	References []Reference
	Contract
	// Deleted is set for a version that was deleted, softly or permanently. Removed is set only for the latter.
	Deleted, Removed bool

	definition *definition
}

// A Contract has the metadata and the rules of a version, as its record has them. Each can be nil.
type Contract struct {
	Metadata json.RawMessage `json:"metadata,omitempty"`
	RuleSet  json.RawMessage `json:"ruleSet,omitempty"`
}

// Includes reports whether each part that another contract has is the same in this one.
func (c Contract) Includes(other Contract) bool {
	own, ownOK := c.parse()
	wanted, wantedOK := other.parse()
	sameMetadata := wanted.metadata == nil || bytes.Equal(own.metadata.appendTo(nil), wanted.metadata.appendTo(nil))
	sameRules := wanted.rules == nil || bytes.Equal(own.rules.appendTo(nil), wanted.rules.appendTo(nil))
	hasNone := wanted.metadata == nil && wanted.rules == nil
	return wantedOK && (hasNone || ownOK && sameMetadata && sameRules)
}

// Property returns a property of the metadata.
func (c Contract) Property(key string) (value string, ok bool) {
	parsed, _ := c.parse() // malformed metadata has none
	if parsed.metadata != nil {
		value, ok = parsed.metadata.Properties[key]
	}
	return value, ok
}

// HasSameSchema reports whether two registrations have the same type, text and references.
func (r Registration) HasSameSchema(other Registration) bool {
	return r.definition.digest == other.definition.digest
}

// registration describes the entry at a position. The caller must hold mu.
func (c *Catalog) registration(position int) Registration {
	e := c.entries[position]
	r := Registration{Version: e.version, ID: e.id, GUID: e.guid, Type: e.Type, Text: e.Text, Contract: e.contract, definition: e.definition}
	for _, link := range e.Links {
		to := link.To.version
		subject := to.Subject
		if to.Context != "" || e.version.Context != "" { // Python's client asks for the subject as it is written here
			subject = ":." + to.Context + ":" + to.Subject
		}
		r.References = append(r.References, Reference{Name: link.Name, Subject: subject, Version: int32(to.Number)})
	}
	_, isLive := slices.BinarySearch(c.live[latestOf(e.version)], e.version.Number)
	r.Removed = c.removed[e.version] || position != c.lastOf(e.version)
	r.Deleted = !isLive || r.Removed
	return r
}

// lastOf returns the position of the last entry of a version that has one. The caller must hold mu.
func (c *Catalog) lastOf(v schema.Version) int {
	positions := c.byVersion[v]
	return positions[len(positions)-1]
}

// Subjects returns all subjects, sorted. Those whose versions are all deleted are included on request.
func (c *Catalog) Subjects(withDeleted bool) (subjects []schema.Version) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for v := range maps.Keys(c.byVersion) {
		if v.Number == schema.Latest && (withDeleted || len(c.live[v]) > 0) {
			subjects = append(subjects, v)
		}
	}
	return schema.SortSubjects(subjects)
}

// Versions returns the versions of a subject in ascending order, also the deleted ones.
func (c *Catalog) Versions(subject schema.Version) (versions []Registration) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, position := range c.byVersion[latestOf(subject)] {
		if position == c.lastOf(c.entries[position].version) {
			versions = append(versions, c.registration(position))
		}
	}
	slices.SortFunc(versions, func(a, b Registration) int { return cmp.Compare(a.Version.Number, b.Version.Number) })
	return versions
}

// WithID returns all versions that have had an ID or a GUID, in any context, in the order of their records.
func (c *Catalog) WithID(id schema.ID) (all []Registration) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, position := range c.byID[id] {
		all = append(all, c.registration(position))
	}
	return all
}

// ErrReplacedReference is returned if a version that a schema refers to has got another schema since.
var ErrReplacedReference = errors.New("a version that it refers to was deleted, and then given to another schema")

// Resolve returns a registered schema with the texts of its references. It fails unless a client gets the same by asking
// for the versions that they name.
func (c *Catalog) Resolve(r Registration) (*schema.Schema, error) {
	snapshot := c.Snapshot()
	c.mu.RLock()
	defer c.mu.RUnlock()
	meant, err := r.definition.Resolve(snapshot.follow)
	if err != nil {
		return nil, err
	}
	now, err := r.definition.Resolve(func(t target) (schema.Registered[target], error) {
		return snapshot.follow(target{t.version, snapshot.length})
	})
	if err != nil || !now.Equal(meant) {
		return nil, ErrReplacedReference
	}
	return meant, nil
}

// Alias returns the subject for which another one stands, or else that one itself.
func (c *Catalog) Alias(subject schema.Version) schema.Version {
	snapshot := c.Snapshot()
	c.mu.RLock()
	defer c.mu.RUnlock()
	subject, _ = snapshot.alias(latestOf(subject))
	return subject
}

// Associations returns those of the keys or values of a topic, in all clusters.
func (c *Catalog) Associations(o schema.Owner) (all []schema.Association) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, b := range c.bindings(name{topic: o.Topic, field: o.Field()}, c.namings) {
		all = append(all, schema.Association{Cluster: b.cluster, Subject: b.subject})
	}
	return all
}
