package registry

import (
	"net/url"
	"slices"
	"strconv"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
)

// shows reports whether the query includes a version: deleted ones only on request.
func (r *request) shows(v catalog.Registration) bool {
	if r.flag("deletedOnly") {
		return v.Deleted
	}
	return !v.Deleted || r.flag("deleted")
}

func isLive(v catalog.Registration) bool { return !v.Deleted }

// liveVersions returns the versions of a subject that aren't deleted, in ascending order.
func (r *request) liveVersions(subject schema.Version) []catalog.Registration {
	return slices.DeleteFunc(r.Versions(subject), func(v catalog.Registration) bool { return v.Deleted })
}

// versionsOf returns the versions of a subject that the query includes, in ascending order.
func (r *request) versionsOf(subject schema.Version) []catalog.Registration {
	return slices.DeleteFunc(r.Versions(subject), func(v catalog.Registration) bool { return !r.shows(v) })
}

// versions returns those of the path's subject. If the default context lacks it, a registry looks in the others.
func (r *request) versions() ([]catalog.Registration, error) {
	subject := r.subject()
	found := r.versionsOf(subject)
	if len(found) > 0 {
		return found, nil
	}
	for _, other := range r.Subjects(true) {
		if subject.Context != "" || other.Subject != subject.Subject {
			continue
		}
		versions := r.versionsOf(other)
		if len(found) > 0 && len(versions) > 0 {
			return nil, refuse(codeInvalidSchema, "several contexts have the subject: name one, such as %.200q", other.QualifiedSubject())
		}
		found = append(found, versions...)
	}
	if len(found) == 0 {
		return nil, errNoSubject(subject)
	}
	return found, nil
}

func (r *request) subjects() (any, error) {
	var names []string
	for _, subject := range r.Subjects(true) {
		versions := r.Versions(subject)
		if len(versions) > 0 && r.hasPrefix(subject) && r.shows(catalog.Registration{Deleted: !slices.ContainsFunc(versions, isLive)}) {
			names = append(names, subject.QualifiedSubject())
		}
	}
	return page(r, names), nil
}

func (r *request) versionNumbers() (any, error) {
	versions, err := r.versions()
	return page(r, numbersOf(versions)), err
}

func numbersOf(versions []catalog.Registration) (numbers []int) {
	for _, v := range versions {
		numbers = append(numbers, v.Version.Number)
	}
	return numbers
}

// byVersion returns the version that the path names.
func (r *request) byVersion() (v catalog.Registration, _ error) {
	name := r.PathValue("version")
	number, err := strconv.Atoi(name)
	isLatest := name == "latest" || number == schema.Latest
	if !isLatest && (err != nil || number < 1) {
		return v, refuse(codeInvalidVersion, "The specified version '%.40s' is not a valid version id: give a number above 0, or latest", name)
	}
	if isLatest { // a deleted version never is
		r.query.Del("deleted")
	}
	versions, err := r.versions()
	if err != nil {
		return v, err
	}
	for _, v := range slices.Backward(versions) {
		if isLatest || v.Version.Number == number {
			r.isFinal = !isLatest && r.flag("deleted") // as clients ask for a reference
			return v, nil
		}
	}
	return v, refuse(codeNoVersion, "Version %d not found.", number)
}

func (r *request) schemaByVersion() (any, error) {
	v, err := r.byVersion()
	if err != nil {
		return nil, err
	}
	return r.describe(v)
}

func (r *request) textByVersion() (any, error) {
	v, err := r.byVersion()
	if err != nil {
		return nil, err
	}
	d, err := r.describe(v)
	return verbatim(d.Text), err
}

func (r *request) referencedBy() (any, error) {
	r.query.Set("deleted", "true")
	target, err := r.byVersion()
	if err != nil {
		return nil, err
	}
	r.isFinal = false
	var ids []int32
	for _, subject := range r.Subjects(false) {
		for _, v := range r.Versions(subject) {
			if !v.Deleted && refersTo(v, target.Version) {
				ids = append(ids, v.ID)
			}
		}
	}
	slices.Sort(ids)
	return page(r, slices.Compact(ids)), nil
}

func refersTo(v catalog.Registration, target schema.Version) bool {
	return slices.ContainsFunc(v.References, func(ref catalog.Reference) bool {
		return schema.NewVersion(v.Version.Context, ref.Subject, int(ref.Version)) == target
	})
}

// latestWithMetadata returns the latest version whose metadata has all properties of the query.
func (r *request) latestWithMetadata() (any, error) {
	versions, err := r.versions()
	if err != nil {
		return nil, err
	}
	for _, v := range slices.Backward(versions) {
		if hasProperties(v, r.query) {
			return r.describe(v)
		}
	}
	return nil, refuse(codeNoSchema, "Schema not found")
}

func hasProperties(v catalog.Registration, query url.Values) bool {
	values := query["value"]
	for i, key := range query["key"] {
		value, ok := v.Property(key)
		if !ok || i >= len(values) || value != values[i] {
			return false
		}
	}
	return true
}
