package registry

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
)

// A version is first deleted softly, which keeps its schema for its ID. Only then can it be deleted permanently.

func (r *request) deleteVersion() (any, error) {
	permanent := r.flag("permanent")
	r.query.Set("deleted", "true")
	v, err := r.byVersion()
	subject := r.subject()
	switch {
	case err != nil:
		return nil, err
	case v.Version.Context != subject.Context: // only a reader is sent on to another context
		return nil, errNoSubject(subject)
	case permanent && !v.Deleted:
		return nil, refuse(codeVersionLive, "version %d must first be deleted without permanent=true", v.Version.Number)
	case !permanent && v.Deleted:
		return nil, refuse(codeVersionDeleted, "version %d is deleted already: permanent=true removes it", v.Version.Number)
	}
	if err := r.checkDeletable(v); err != nil {
		return nil, err
	}
	if permanent {
		return v.Version.Number, r.store(subject, r.removal(v)...)
	}
	v.Deleted = true
	changes := []catalog.Change{catalog.Put(v)}
	if len(r.liveVersions(subject)) == 1 {
		changes = append(changes, r.withoutSettings(subject)...)
	}
	return v.Version.Number, r.store(subject, changes...)
}

func (r *request) deleteSubject() (any, error) {
	permanent := r.flag("permanent")
	subject := r.subject()
	versions := r.Versions(subject)
	live := r.liveVersions(subject)
	switch {
	case len(versions) == 0:
		return nil, errNoSubject(subject)
	case permanent && len(live) > 0:
		return nil, refuse(codeSubjectLive, "the subject %.200q must first be deleted without permanent=true", subject.Subject)
	case !permanent && len(live) == 0:
		return nil, refuse(codeSubjectDeleted, "the subject %.200q is deleted already: permanent=true removes it", subject.Subject)
	}
	if err := r.checkDeletable(versions...); err != nil {
		return nil, err
	}
	if !permanent {
		// This record replaces that of an earlier deletion, so it must cover the versions that are deleted already.
		deletion := catalog.DeleteUpTo(versions[len(versions)-1].Version)
		return numbersOf(live), r.store(subject, append([]catalog.Change{deletion}, r.withoutSettings(subject)...)...)
	}
	var changes []catalog.Change
	for _, v := range versions {
		changes = append(changes, r.removal(v)...)
	}
	return numbersOf(versions), r.store(subject, changes...)
}

// removal returns the records that delete a version permanently. Only the same schema can later be imported with its ID.
func (r *request) removal(v catalog.Registration) []catalog.Change {
	resolved, err := r.Resolve(v)
	if err != nil { // it has lost its meaning
		return catalog.Remove(v, "")
	}
	return catalog.Remove(v, sumOf(v, resolved))
}

// sumOf covers the type and the texts of the references, which the GUID doesn't.
func sumOf(v catalog.Registration, s *schema.Schema) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%s %q %q", v.DerivedGUID(), s.Type, s.References)))
}

// checkDeletable returns an error if the mode forbids deleting some versions of a subject, or if a schema refers to one.
// A softly deleted schema is still used for old records, so its references can't be deleted permanently.
func (r *request) checkDeletable(versions ...catalog.Registration) error {
	if err := r.checkChangeable(versions[0].Version); err != nil {
		return err
	}
	for _, subject := range r.Subjects(true) {
		for _, user := range r.Versions(subject) {
			if len(user.References) == 0 || user.Deleted && !r.flag("permanent") {
				continue
			}
			if i := slices.IndexFunc(versions, func(v catalog.Registration) bool { return refersTo(user, v.Version) }); i >= 0 {
				const text = "version %d is a reference of version %d of %.200q: delete that first, in the same way"
				return refuse(codeReferenced, text, versions[i].Version.Number, user.Version.Number, subject.QualifiedSubject())
			}
		}
	}
	return nil
}

// withoutSettings returns the records that delete the configuration and the mode of a subject, which end with its last version.
func (r *request) withoutSettings(subject schema.Version) (changes []catalog.Change) {
	for _, kind := range []catalog.Kind{catalog.Config, catalog.Mode} {
		if r.Setting(kind, subject) != nil {
			changes = append(changes, catalog.Set(kind, subject, nil))
		}
	}
	return changes
}
