package registry

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/internal/schema/protobuf"
)

// described is a version of a subject in an answer.
type described struct {
	Subject    string              `json:"subject"`
	Version    int                 `json:"version"`
	ID         int32               `json:"id"`
	GUID       string              `json:"guid,omitempty"`
	Type       schema.Type         `json:"schemaType,omitempty"`
	References []catalog.Reference `json:"references,omitempty"`
	catalog.Contract
	Text    string `json:"schema"`
	Deleted bool   `json:"deleted,omitempty"`
}

// describe returns a version with its schema in the format that the query asks for.
func (r *request) describe(v catalog.Registration) (described, error) {
	d := described{
		Subject: v.Version.QualifiedSubject(), Version: v.Version.Number, ID: v.ID,
		References: v.References, Contract: v.Contract, Text: v.Text, Deleted: v.Deleted,
	}
	if v.GUID != (schema.ID{}) {
		d.GUID = v.GUID.String()
	}
	if v.Type != schema.Avro { // old clients don't know the field
		d.Type = v.Type
	}
	var err error
	if d.Text, err = r.textOf(v); err != nil {
		return d, fmt.Errorf("schema %d: %w", v.ID, err)
	}
	return d, nil
}

// textOf returns a schema in the format that the query asks for. As in a registry, a format of another type has no effect.
func (r *request) textOf(v catalog.Registration) (string, error) {
	resolved, err := r.Resolve(v)
	switch format := strings.ToLower(r.query.Get("format")); {
	case errors.Is(err, catalog.ErrReplacedReference):
		return "", err
	case v.Type == schema.Protobuf && format == "serialized":
		if err != nil {
			return "", err
		}
		return protobuf.Serialized(r.Context(), resolved)
	case v.Type == schema.Avro && format == "resolved" && len(v.References) > 0:
		return "", refuse(codeNotPermitted, "klogfs has no format=resolved: ask for each reference")
	}
	return v.Text, nil // a client finds out itself that a reference is missing
}

func (r *request) root() (any, error) { return struct{}{}, nil }

func (r *request) types() (any, error) {
	return []schema.Type{schema.JSON, schema.Protobuf, schema.Avro}, nil
}

func (r *request) allSchemas() (any, error) {
	var selected []catalog.Registration
	for _, subject := range r.Subjects(r.flag("deleted")) {
		if !r.hasPrefix(subject) {
			continue
		}
		versions := r.versionsOf(subject)
		if r.flag("latestOnly") {
			versions = versions[max(len(versions)-1, 0):]
		}
		selected = append(selected, versions...)
	}
	all := []described{}
	for _, v := range page(r, selected) {
		d, err := r.describe(v)
		if err != nil {
			return nil, err
		}
		all = append(all, d)
	}
	return all, nil
}

// byID returns the version that the ID of the path means. Each context has its own IDs, so the query's subject decides.
func (r *request) byID() (catalog.Registration, error) {
	number, _ := strconv.ParseInt(r.PathValue("id"), 10, 32) // no schema has the result of an error
	subject := r.Alias(r.qualify(r.query.Get("subject")))
	all := r.WithID(schema.ID{Number: int32(number)})
	for _, matches := range []func(schema.Version) bool{
		func(v schema.Version) bool { return v.Context == subject.Context && v.Subject == subject.Subject },
		func(v schema.Version) bool { return subject.Context == "" && v.Subject == subject.Subject },
		func(v schema.Version) bool { return v.Context == subject.Context },
	} {
		found := slices.DeleteFunc(slices.Clone(all), func(v catalog.Registration) bool { return !matches(v.Version) })
		if len(found) > 0 {
			return agreed(found)
		}
	}
	return catalog.Registration{}, refuse(codeNoSchema, "Schema %.20s not found", r.PathValue("id"))
}

// agreed returns the last of some versions with one ID, unless an import has given their subjects different schemas for it.
func agreed(versions []catalog.Registration) (catalog.Registration, error) {
	last := versions[len(versions)-1]
	seen := map[string]bool{}
	for _, v := range slices.Backward(versions) {
		subject := v.Version.QualifiedSubject()
		if !seen[subject] && !v.HasSameSchema(last) {
			const text = "the subjects %.100q and %.100q have different schemas with the ID %d: ask with one of them as subject"
			return last, refuse(codeInvalidSchema, text, subject, last.Version.QualifiedSubject(), v.ID)
		}
		seen[subject] = true
	}
	return last, nil
}

func (r *request) schemaByID() (any, error) {
	v, err := r.byID()
	if err != nil {
		return nil, err
	}
	// Otherwise a record that wasn't read may give the subject this ID in another context.
	r.isFinal = v.Version.Subject == r.Alias(r.qualify(r.query.Get("subject"))).Subject || !r.query.Has("subject")
	return r.describe(v)
}

func (r *request) textByID() (any, error) {
	v, err := r.byID()
	if err != nil {
		return nil, err
	}
	d, err := r.describe(v)
	return verbatim(d.Text), err
}

// subjectVersion names a version in an answer.
type subjectVersion struct {
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// usersOfID returns the versions that have the schema with the ID of the path.
func (r *request) usersOfID() (users []subjectVersion, _ error) {
	meant, err := r.byID()
	if err != nil {
		return nil, err
	}
	for _, v := range r.WithID(schema.ID{Number: meant.ID}) {
		user := subjectVersion{v.Version.QualifiedSubject(), v.Version.Number}
		if v.Version.Context == meant.Version.Context && v.HasSameSchema(meant) && r.shows(v) {
			users = append(users, user)
		}
	}
	return distinct(users), nil
}

func (r *request) versionsByID() (any, error) {
	users, err := r.usersOfID()
	return page(r, users), err
}

func (r *request) subjectsByID() (any, error) {
	users, err := r.usersOfID()
	var subjects []string
	for _, user := range users {
		subjects = append(subjects, user.Subject)
	}
	return page(r, distinct(subjects)), err
}

// withGUID returns the versions that have the GUID of the path. It is derived from the schema, so all have the same one.
func (r *request) withGUID() ([]catalog.Registration, error) {
	guid, ok := schema.ParseID(strings.ToLower(r.PathValue("guid")))
	if all := r.WithID(guid); ok && guid.Number == 0 && len(all) > 0 {
		return all, nil
	}
	return nil, refuse(codeNoSchema, "Schema %.40s not found", r.PathValue("guid"))
}

func (r *request) schemaByGUID() (any, error) {
	all, err := r.withGUID()
	if err != nil {
		return nil, err
	}
	r.isFinal = true
	return r.describe(all[len(all)-1])
}

func (r *request) idsByGUID() (any, error) {
	type contextID struct {
		Context string `json:"context"`
		ID      int32  `json:"id"`
	}
	all, err := r.withGUID()
	var ids []contextID
	for _, v := range all {
		ids = append(ids, contextID{"." + v.Version.Context, v.ID})
	}
	return distinct(ids), err
}

// distinct removes repetitions, and keeps the order.
func distinct[E comparable](all []E) []E {
	seen := map[E]bool{}
	return slices.DeleteFunc(all, func(e E) bool {
		repeated := seen[e]
		seen[e] = true
		return repeated
	})
}
