package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	library "github.com/santhosh-tekuri/jsonschema/v6"

	"klogfs/internal/schema"
	"klogfs/internal/schema/value"
)

// Checking a value may take leastSteps subschemas, and stepsPerByte more for each byte, up to mostSteps. The library tries all
// alternatives, so a recursive schema can take exponential time and memory.
const leastSteps, stepsPerByte, mostSteps = 1 << 17, 4, 1 << 21

var errTooManySteps = errors.New("it can't be checked: the schema has too many alternatives for it")

// gaveUp is the value of a panic that ends a check at a limit.
type gaveUp struct{ error }

// A validator is a compiled schema that counts its steps, and the time of its patterns.
type validator struct {
	root      *library.Schema
	stepsLeft int
	patterns  patternClock
}

func newValidator(s *schema.Schema) (_ *validator, err error) {
	defer recoverTo(&err)
	v := new(validator)
	c := library.NewCompiler()
	c.DefaultDraft(library.Draft7)
	c.UseLoader(loader{s})
	c.UseRegexpEngine(v.patterns.compile)
	c.AssertVocabs()
	c.RegisterVocabulary(&library.Vocabulary{URL: base + "steps", Compile: func(*library.CompilerContext, map[string]any) (library.SchemaExt, error) { return v, nil }})
	if v.root, err = c.Compile(base); err != nil {
		return nil, errors.New(oneLine(err.Error()))
	}
	return v, nil
}

// Validate implements library.SchemaExt, and is called for each subschema. Only a panic can end the library's search.
func (v *validator) Validate(*library.ValidatorContext, any) {
	if v.stepsLeft--; v.stepsLeft < 0 {
		panic(gaveUp{errTooManySteps})
	}
}

func (v *validator) validate(whole *value.Value) (err error) {
	defer recoverTo(&err)
	converted, err := convert(whole)
	if err != nil {
		return err
	}
	v.stepsLeft = min(leastSteps+stepsPerByte*len(whole.Raw), mostSteps)
	v.patterns.start(len(whole.Raw))
	err = v.root.Validate(converted)
	if invalid, ok := errors.AsType[*library.ValidationError](err); ok {
		return explain(invalid, whole)
	}
	return err
}

// convert returns a value as the library takes it.
func convert(v *value.Value) (_ any, err error) {
	switch v.Kind {
	case value.Bool:
		return v.Bool()
	case value.String:
		return string(v.Text), nil
	case value.Number:
		if len(v.Text) > 20 || bytes.ContainsAny(v.Text, "eE") { // the library would compute all digits of 1e999999999
			_, _, err = v.Decimal()
		}
		return json.Number(v.Text), err
	case value.Array:
		elements := make([]any, len(v.Children))
		for i := range v.Children {
			if elements[i], err = convert(&v.Children[i]); err != nil {
				return nil, value.InElement(i, err)
			}
		}
		return elements, nil
	case value.Object:
		members := make(map[string]any, len(v.Children))
		for i := range v.Children {
			name := string(v.Children[i].Name)
			if members[name], err = convert(&v.Children[i]); err != nil {
				return nil, value.InMember(name, err)
			}
		}
		return members, nil
	default:
		return nil, nil
	}
}

// recoverTo turns a panic into an error, so that a schema can't end the process.
func recoverTo(err *error) {
	switch r := recover().(type) {
	case nil:
	case gaveUp:
		*err = r.error
	default:
		*err = fmt.Errorf("the library for JSON Schema has failed: %s", oneLine(fmt.Sprint(r)))
	}
}
