package registry

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/internal/schema/compat"
)

// A candidate is a valid schema that a client has sent. Its ID, its GUID and the number of its version are 0 unless they were given.
type candidate struct {
	catalog.Registration
	resolved *schema.Schema
}

// parseFields returns the fields of the body that aren't empty. It refuses those that aren't known, instead of dropping them.
func (r *request) parseFields(code int, known ...string) (fields, error) {
	var all fields
	if !utf8.Valid(r.body) || json.Unmarshal(r.body, &all) != nil {
		return nil, refuse(code, "the request is not a JSON object in UTF-8")
	}
	maps.DeleteFunc(all, func(_ string, value json.RawMessage) bool { return string(value) == "null" })
	if name, ok := all.firstBeside(known); ok {
		return nil, refuse(codeNotPermitted, "klogfs's registry has no %.100q: leave that field out", name)
	}
	return all, nil
}

// firstBeside returns the first field that isn't among some, and that asks for something.
func (f fields) firstBeside(known []string) (name string, ok bool) {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if !slices.Contains(known, name) && !slices.Contains([]string{"false", "[]", "{}", `""`}, string(f[name])) {
			return name, true
		}
	}
	return "", false
}

// parseCandidate returns the schema in the body, for the subject of the path. It isn't resolved yet.
func (r *request) parseCandidate() (c candidate, _ error) {
	s, err := r.parseBody()
	if err != nil {
		return c, err
	}
	// A client may send a version as it has got it, with its subject and its time.
	all, err := r.parseFields(codeInvalidSchema, "schema", "schemaType", "references", "metadata", "ruleSet", "id", "version", "guid", "subject", "ts")
	if err != nil {
		return c, err
	}
	var given struct{ ID, Version int32 }
	if json.Unmarshal(r.body, &given) != nil {
		return c, refuse(codeInvalidSchema, `"id" and "version" must be whole numbers of 32 bits`)
	}
	c.Registration = catalog.Registration{Version: r.subject(), ID: max(given.ID, 0), Type: s.Type, Text: s.Text, References: s.References}
	c.Version.Number = int(max(given.Version, 0))
	c.Contract = catalog.Contract{Metadata: all["metadata"], RuleSet: all["ruleSet"]}
	if !c.Includes(c.Contract) {
		return c, refuse(codeInvalidSchema, `"metadata" or "ruleSet" is malformed or too large`)
	}
	if guid := all.text("guid"); guid != "" && guid != c.DerivedGUID().String() {
		return c, refuse(codeNotPermitted, `klogfs derives the GUID from the schema, and gets another one: leave "guid" out`)
	}
	var compact bytes.Buffer
	if c.Type != schema.Protobuf && json.Compact(&compact, []byte(c.Text)) == nil { // resolve reports an error with its position
		c.Text = compact.String()
	}
	return c, nil
}

// resolve finds the references of a candidate, and checks that it parses with them.
func (r *request) resolve(c *candidate) (err error) {
	err = r.pinReferences(c)
	if err == nil {
		c.resolved, err = r.linksOf(c.Registration).Resolve(r.follow)
	}
	if err == nil {
		err = compat.Validate(c.resolved)
	}
	if err != nil {
		return refuse(codeInvalidSchema, "Invalid schema: %.2000v", err)
	}
	return nil
}

// pinReferences replaces "latest" by a number, so that the schema keeps its meaning.
func (r *request) pinReferences(c *candidate) error {
	names := map[string]bool{}
	for i, ref := range c.References {
		if ref.Name == "" || names[ref.Name] {
			return fmt.Errorf("each reference needs a name of its own, and %.100q is none", ref.Name)
		}
		names[ref.Name] = true
		c.References[i].Version = int32(r.targetOf(ref, c.Version.Context).Number)
	}
	return nil
}

func (r *request) linksOf(v catalog.Registration) schema.Registered[schema.Version] {
	linked := schema.Registered[schema.Version]{Type: v.Type, Text: v.Text}
	for _, ref := range v.References {
		linked.Links = append(linked.Links, schema.Link[schema.Version]{Name: ref.Name, To: r.targetOf(ref, v.Version.Context)})
	}
	return linked
}

// follow returns the version that a reference names.
func (r *request) follow(target schema.Version) (none schema.Registered[schema.Version], _ error) {
	for _, v := range r.liveVersions(target) {
		if v.Version == target {
			return r.linksOf(v), nil
		}
	}
	return none, target.NotFound()
}

// lookUpValid is like lookUp, but tells an invalid schema from one that the subject lacks.
func (r *request) lookUpValid() (any, error) {
	result, err := r.lookUp()
	if err == nil || asRefusal(err).Code != codeNoSchema {
		return result, err
	}
	c, invalid := r.parseCandidate()
	if invalid == nil {
		invalid = r.resolve(&c)
	}
	return nil, cmp.Or(invalid, err)
}
