package promises

import (
	"cmp"
	"errors"
	"fmt"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// declaredDocuments has the JSON that klogfs encodes from structs. Many of their fields appear only on a cluster or after
// a failure, so they are taken from the struct tags. A struct is found by some of its JSON fields, and so it may be
// moved and renamed. The first of these fields must not be promoted from another package.
var declaredDocuments = map[string]struct {
	fields string
	isList bool
}{
	"status.json":                   {fields: "pid logDirs onCorrupt"},
	"activity.json":                 {fields: "elapsedNanoseconds kind"},
	"topics/<topic>/status.json":    {fields: "configError topicId"},
	"topics/<topic>/ends.json":      {fields: "truncations topicId", isList: true},
	"<partition>/status.json":       {fields: "exactSizes logEndOffset"},
	"<partition>/newest.json":       {fields: "valueBytes offset", isList: true},
	"<partition>/schema/<id>":       {fields: "schemaType schema error"},
	"groups/<group>/status.json":    {fields: "members partitions state group"},
	"mirror: status.json":           {fields: "caughtUp partitions"},
	"mirror: cluster.json":          {fields: "outdated acls"},
	"mirror: mirror.json":           {fields: "groupsTopicId lastMissed"},
	"serve: status.json":            {fields: "securityProtocol leaderless"},
	"klogfs check --json":           {fields: "problem damage"},
	"klogfs groups describe --json": {fields: "currentOffset consumerId"},
	"klogfs log-dirs --describe":    {fields: "brokers version"},
}

// shape is the JSON that a Go type is encoded as.
type shape struct {
	kind string
	// fields is set for a struct, and element for a slice or a map.
	fields  map[string]*shape
	element *shape
	// optional is set for a field that may be missing.
	optional bool
}

// declaredShapes returns the shapes of declaredDocuments.
func declaredShapes(t *testing.T) map[string]*shape {
	t.Helper()
	var tags []string
	for _, document := range declaredDocuments {
		tags = append(tags, `json:"`+strings.Fields(document.fields)[0])
	}
	structs, shapes := loadPackages(t).structs(t, tags), map[string]*shape{}
	for name, document := range declaredDocuments {
		var found []*types.Struct
		for _, s := range structs {
			fields := jsonFields(s)
			if !slices.ContainsFunc(strings.Fields(document.fields), func(field string) bool { return fields[field].Type == nil }) {
				found = append(found, s)
			}
		}
		if len(found) != 1 {
			t.Fatalf("%s: %d structs have the JSON fields %q, want 1. Programs rely on these fields. If they are still there, choose "+
				"fields in declaredDocuments that only the struct of this document has", name, len(found), document.fields)
		}
		if shapes[name] = shapeOf(t, found[0]); document.isList {
			shapes[name] = &shape{kind: "array", element: shapes[name]}
		}
	}
	return shapes
}

// jsonField is a field of a struct as encoding/json sees it.
type jsonField struct {
	types.Type
	optional, quoted bool
}

func jsonFields(s *types.Struct) map[string]jsonField {
	own, all := map[string]jsonField{}, map[string]jsonField{}
	for i := range s.NumFields() {
		field := s.Field(i)
		tag := strings.Split(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		embedded, isStruct := pointee(field.Type()).Underlying().(*types.Struct)
		switch {
		case tag[0] == "-":
		case field.Embedded() && isStruct && tag[0] == "":
			if embedded == s {
				continue
			}
			for name, promoted := range jsonFields(embedded) {
				promoted.optional = promoted.optional || pointee(field.Type()) != field.Type()
				all[name] = promoted
			}
		case field.Exported():
			options := tag[1:]
			own[cmp.Or(tag[0], field.Name())] = jsonField{
				field.Type(), slices.Contains(options, "omitempty") || slices.Contains(options, "omitzero"), slices.Contains(options, "string"),
			}
		}
	}
	maps.Copy(all, own)
	return all
}

func shapeOf(t *testing.T, typ types.Type) *shape {
	t.Helper()
	typ = pointee(typ)
	if method, _, _ := types.LookupFieldOrMethod(typ, true, nil, "MarshalText"); method != nil {
		return &shape{kind: "string"}
	}
	switch u := typ.Underlying().(type) {
	case *types.Struct:
		s := &shape{kind: "object", fields: map[string]*shape{}}
		for name, field := range jsonFields(u) {
			if s.fields[name] = shapeOf(t, field.Type); field.quoted {
				s.fields[name].kind = "string"
			}
			s.fields[name].optional = field.optional
		}
		return s
	case *types.Map:
		return &shape{kind: "object", element: shapeOf(t, u.Elem())}
	case *types.Slice:
		if types.Identical(u.Elem(), types.Typ[types.Byte]) {
			return &shape{kind: "string"}
		}
		return &shape{kind: "array", element: shapeOf(t, u.Elem())}
	case *types.Basic:
		for info, kind := range map[types.BasicInfo]string{types.IsBoolean: "boolean", types.IsInteger: "integer", types.IsFloat: "number", types.IsString: "string"} {
			if u.Info()&info != 0 {
				return &shape{kind: kind}
			}
		}
	}
	t.Fatalf("the JSON of the type %s is unknown", typ)
	return nil
}

func (s *shape) describe(now facts, at string) {
	now.add("%s: %s", strings.TrimSpace(at), s.kind)
	for name, field := range s.fields {
		field.describe(now, at+"."+name)
		if !field.optional {
			now.add("%s.%s: always present", at, name)
		}
	}
	if s.element != nil {
		s.element.describe(now, at+"[]")
	}
}

// check returns an error unless a decoded value has the shape. Null has every shape.
func (s *shape) check(at string, v any) error {
	if kind := kindOf(v); kind != s.kind && kind != "null" && (kind != "integer" || s.kind != "number") {
		return fmt.Errorf("%s has the type %s, want %s", at, kind, s.kind)
	}
	var errs []error
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			errs = append(errs, s.element.check(at+"[]", element))
		}
	case map[string]any:
		for name, value := range v {
			if field := cmp.Or(s.element, s.fields[name]); field != nil {
				errs = append(errs, field.check(at+"."+name, value))
			} else {
				errs = append(errs, fmt.Errorf("%s.%s is not declared", at, name))
			}
		}
		for name, field := range s.fields {
			if _, ok := v[name]; !ok && !field.optional {
				errs = append(errs, fmt.Errorf("%s.%s is missing", at, name))
			}
		}
	}
	return errors.Join(errs...)
}

// pointee returns what t points to, or t if it is no pointer.
func pointee(t types.Type) types.Type {
	if pointer, ok := t.Underlying().(*types.Pointer); ok {
		return pointer.Elem()
	}
	return t
}
