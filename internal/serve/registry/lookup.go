package registry

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/internal/schema/protobuf"
	meaning "klogfs/internal/schema/registry"
)

// sent is a schema as a client sends it.
type sent struct {
	Type       schema.Type    `json:"schemaType"`
	Text       string         `json:"schema"`
	References sentReferences `json:"references"`
	catalog.Contract
}

// sentReferences has a limit, because a reference can take much more memory than its JSON.
type sentReferences []catalog.Reference

// UnmarshalJSON implements json.Unmarshaler.
func (s *sentReferences) UnmarshalJSON(text []byte) error {
	const most = 256 << 10
	if len(text) > most {
		return errTooManyReferences
	}
	return json.Unmarshal(text, (*[]catalog.Reference)(s))
}

var errTooManyReferences = refuse(codeInvalidSchema, "the schema has too many references")

func (r *request) lookUp() (any, error) {
	v, err := r.find()
	if err != nil {
		return nil, err
	}
	return r.describe(v)
}

// registerKnown answers only for a schema that the subject has. Serializers register theirs at each start.
func (r *request) registerKnown() (any, error) {
	r.query.Del("deleted")
	v, err := r.find()
	if err != nil && asRefusal(err).status() == http.StatusNotFound {
		return nil, refuse(codeNotPermitted, "the subject %.200q doesn't have this schema, and %s", r.subject().QualifiedSubject(), readOnly)
	}
	if err != nil {
		return nil, err
	}
	return r.describe(v)
}

// find returns the latest version of the path's subject that has the schema in the body.
func (r *request) find() (none catalog.Registration, _ error) {
	wanted, err := r.parseBody()
	if err != nil {
		return none, err
	}
	versions, err := r.versions()
	if err != nil {
		return none, err
	}
	all := slices.DeleteFunc(versions, func(v catalog.Registration) bool { return v.Type != wanted.Type || !v.Includes(wanted.Contract) })
	versions = slices.DeleteFunc(slices.Clone(all), func(v catalog.Registration) bool { return !r.hasReferences(v, wanted.References) })
	for _, v := range slices.Backward(versions) {
		if v.Text == wanted.Text {
			return v, nil
		}
	}
	for _, v := range slices.Backward(versions) {
		if err := r.Context().Err(); err != nil {
			return none, err
		}
		if r.isWrittenAs(v, wanted.Text) {
			return v, nil
		}
	}
	if v, ok := r.lastWrittenOut(all, catalog.Registration{Type: wanted.Type, Text: wanted.Text, References: wanted.References}); ok {
		return v, nil
	}
	return none, refuse(codeNoSchema, "Schema not found")
}

func (r *request) parseBody() (s sent, _ error) {
	err := json.Unmarshal(r.body, &s)
	if errors.Is(err, errTooManyReferences) {
		return s, errTooManyReferences
	}
	if err != nil || s.Text == "" {
		return s, refuse(codeInvalidSchema, `the request is not JSON with a "schema"`)
	}
	s.Type = cmp.Or(s.Type, schema.Avro)
	return s, nil
}

// hasReferences reports whether a version has just these references, in any order.
func (r *request) hasReferences(v catalog.Registration, references []catalog.Reference) bool {
	if len(references) != len(v.References) {
		return false
	}
	own := map[string]schema.Version{}
	for _, ref := range v.References {
		own[ref.Name] = r.targetOf(ref, v.Version.Context)
	}
	for _, ref := range references {
		if own[ref.Name] != r.targetOf(ref, v.Version.Context) {
			return false
		}
	}
	return true
}

// targetOf returns the version that a reference names.
func (r *request) targetOf(ref catalog.Reference, context string) schema.Version {
	target := schema.NewVersion(context, ref.Subject, int(ref.Version))
	if target.Number != schema.Latest {
		return target
	}
	for _, v := range r.Versions(target) {
		if !v.Deleted {
			target = v.Version
		}
	}
	return target
}

// isWrittenAs reports whether a text is another way to write the schema of a version. A registry stores its own form of a
// schema, and some clients send Protobuf as a descriptor.
func (r *request) isWrittenAs(v catalog.Registration, text string) bool {
	registered, err := r.Resolve(v)
	if err != nil {
		return false
	}
	other := &schema.Schema{Type: v.Type, Text: text, References: registered.References}
	if v.Type == schema.Protobuf {
		return protobuf.SameDeclarations(r.Context(), registered, other)
	}
	if countValues(text) > 8*countValues(v.Text) { // no spelling has that many, and each takes memory
		return false
	}
	a, isJSON := parseJSON(v.Text)
	b, otherIsJSON := parseJSON(text)
	if !isJSON || !otherIsJSON {
		return false
	}
	if v.Type == schema.Avro { // Same compares the full names, but neither defaults nor documentation
		return reflect.DeepEqual(plainAvro(a, ""), plainAvro(b, "")) && meaning.Same(registered, other)
	}
	return reflect.DeepEqual(a, b)
}

// countValues returns an upper bound of the number of values in some JSON.
func countValues(text string) int {
	return 1 + strings.Count(text, ",") + strings.Count(text, "[") + strings.Count(text, "{")
}
