package registry

import (
	"fmt"
	"math"
	"slices"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
)

// register adds a version to a subject, unless the subject has the schema.
func (r *request) register() (any, error) {
	c, err := r.parseCandidate()
	if err != nil {
		return nil, err
	}
	if v, ok := r.registered(c); ok {
		return r.describe(v)
	}
	if err := r.admit(&c); err != nil {
		return nil, err
	}
	if err := r.store(c.Version, catalog.Put(c.Registration)); err != nil {
		return nil, err
	}
	r.contents = r.writer.topic.current(r.Context())
	for _, v := range r.Versions(c.Version) {
		if v.Version == c.Version && v.ID == c.ID {
			return r.describe(v)
		}
	}
	return nil, fmt.Errorf("another program has replaced the new version in the topic %s: try again", r.writer.topic.name)
}

// registered returns the latest version of the candidate's subject that has its schema, and its ID and number if it has these.
func (r *request) registered(c candidate) (_ catalog.Registration, ok bool) {
	versions := slices.DeleteFunc(r.liveVersions(c.Version), func(v catalog.Registration) bool {
		return c.ID != 0 && c.ID != v.ID || c.Version.Number != 0 && c.Version != v.Version || !v.Includes(c.Contract)
	})
	if v, ok := r.lastWithSchema(versions, c); ok {
		return v, true
	}
	return r.lastWrittenOut(versions, c.Registration)
}

// admit checks that a subject may get a new version, and completes the candidate.
func (r *request) admit(c *candidate) error {
	if c.Version.Subject == "" {
		return refuse(codeInvalidSubject, "the subject has no name")
	}
	if err := r.checkChangeable(c.Version); err != nil {
		return err
	}
	if err := r.resolve(c); err != nil {
		return err
	}
	mode, err := r.modeFor(c.Version)
	switch {
	case err != nil:
		return err
	case mode == modeImport && c.ID == 0:
		return refuse(codeNotPermitted, `the subject %.200q is in the mode IMPORT: give an "id", or set the mode READWRITE`, c.Version.Subject)
	case mode == modeImport:
		return r.admitImport(c)
	case c.ID != 0:
		return refuse(codeNotPermitted, `the subject %.200q is not in the mode IMPORT: set that mode, or leave "id" out`, c.Version.Subject)
	}
	return r.admitNew(c)
}

func (r *request) admitNew(c *candidate) error {
	next, err := r.nextVersion(c.Version)
	if err != nil {
		return err
	}
	if c.Version.Number != 0 && c.Version.Number != next {
		return refuse(codeInvalidSchema, `the next version is %d, not %d: leave "version" out, or set the mode IMPORT`, next, c.Version.Number)
	}
	c.Version.Number = next
	earlier := r.liveVersions(c.Version)
	if err := r.checkCompatible(*c, earlier); err != nil {
		return err
	}
	if len(earlier) > 0 {
		c.inherit(earlier[len(earlier)-1].Contract)
	}
	return r.chooseID(c)
}

// inherit takes the metadata and the rules that the request leaves out from the previous version, as Confluent's registry does.
func (c *candidate) inherit(previous catalog.Contract) {
	if c.Metadata == nil {
		c.Metadata = previous.Metadata
	}
	if c.RuleSet == nil {
		c.RuleSet = previous.RuleSet
	}
}

func (r *request) nextVersion(subject schema.Version) (int, error) {
	versions := r.Versions(subject)
	if len(versions) == 0 {
		return 1, nil
	}
	last := versions[len(versions)-1].Version.Number
	if last == math.MaxInt32 {
		return 0, refuse(codeNotPermitted, "the subject has the highest possible version, %d: use another subject", last)
	}
	return last + 1, nil
}

// chooseID gives a candidate the ID that its schema has under any subject, or else a new one.
func (r *request) chooseID(c *candidate) error {
	var all []catalog.Registration
	for _, subject := range r.Subjects(true) {
		if subject.Context == "" {
			all = append(all, r.Versions(subject)...)
		}
	}
	all = slices.DeleteFunc(all, func(v catalog.Registration) bool { return !hasSameContract(v, *c) })
	if v, ok := r.lastWithSchema(all, *c); ok && !slices.ContainsFunc(r.holdersOf(v.ID), differsFrom(v)) {
		c.adopt(v)
		return nil
	}
	if r.HighestID() == math.MaxInt32 {
		return refuse(codeNotPermitted, "a schema has the highest possible ID, %d: import new ones with IDs of your choice", math.MaxInt32)
	}
	c.ID = r.HighestID() + 1
	return nil
}

// adopt makes the candidate a copy of a version with the same schema. An ID has only one spelling.
func (c *candidate) adopt(v catalog.Registration) {
	v.Version = c.Version
	v.Deleted = false
	c.Registration = v
}

// holdersOf returns the versions of the default context that have had an ID, also those that were deleted permanently.
func (r *request) holdersOf(id int32) []catalog.Registration {
	return slices.DeleteFunc(r.Catalog.WithID(schema.ID{Number: id}), func(v catalog.Registration) bool { return v.Version.Context != "" })
}

func differsFrom(v catalog.Registration) func(catalog.Registration) bool {
	return func(other catalog.Registration) bool { return !v.HasSameSchema(other) }
}

func hasSameContract(v catalog.Registration, c candidate) bool {
	return v.Includes(c.Contract) && c.Includes(v.Contract)
}

// admitImport checks that neither the candidate's ID nor its version has another schema.
func (r *request) admitImport(c *candidate) (err error) {
	if c.Version.Number == 0 {
		if c.Version.Number, err = r.nextVersion(c.Version); err != nil {
			return err
		}
	}
	for _, v := range r.Versions(c.Version) {
		if v.Version == c.Version && v.ID != c.ID {
			return refuse(codeNotPermitted, "version %d has the ID %d: delete it permanently first", v.Version.Number, v.ID)
		}
	}
	taken := refuse(codeNotPermitted, "the ID %d belongs to another schema, or did so: give another ID", c.ID)
	holders := r.holdersOf(c.ID)
	if len(holders) == 0 {
		if sum, isRetired := r.Retired(c.ID); isRetired && sum != sumOf(c.Registration, c.resolved) {
			return taken
		}
		return nil
	}
	v, ok := r.lastWithSchema(holders, *c)
	if !ok || !hasSameContract(v, *c) || slices.ContainsFunc(holders, differsFrom(v)) {
		return taken
	}
	c.adopt(v)
	return nil
}
