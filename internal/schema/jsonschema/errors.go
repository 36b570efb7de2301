package jsonschema

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	library "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"klogfs/internal/base/usertext"
	"klogfs/internal/schema/value"
)

// explain returns the likeliest cause of an error, with its path in a value.
func explain(invalid *library.ValidationError, v *value.Value) error {
	cause := likeliest(invalid)
	var steps []byte
	for _, name := range cause.InstanceLocation {
		if i, err := strconv.Atoi(name); err == nil && v.Kind == value.Array {
			steps, v = value.AppendElement(steps, i), &v.Children[i]
		} else {
			steps, v = value.AppendMember(steps, name), v.Member(name)
		}
	}
	alone := library.ValidationError{ErrorKind: cause.ErrorKind}
	return &value.PathError{Path: string(steps), Err: errors.New(oneLine(strings.TrimPrefix(alone.Error(), "at '': ")))}
}

// likeliest returns the deepest cause. Of the alternatives of a schema, it prefers one that has the right type.
func likeliest(e *library.ValidationError) *library.ValidationError {
	if _, isName := e.ErrorKind.(*kind.PropertyNames); isName || len(e.Causes) == 0 {
		return e
	}
	causes := make([]*library.ValidationError, len(e.Causes))
	for i, cause := range e.Causes {
		causes[i] = likeliest(cause)
	}
	rank := func(e *library.ValidationError) int {
		t, isType := e.ErrorKind.(*kind.Type)
		switch {
		case !isType:
			return 2
		case slices.Equal(t.Want, []string{"null"}):
			return 0
		}
		return 1
	}
	return slices.MinFunc(causes, func(a, b *library.ValidationError) int { // the library's order varies
		return cmp.Or(len(b.InstanceLocation)-len(a.InstanceLocation), rank(b)-rank(a), slices.Compare(a.InstanceLocation, b.InstanceLocation))
	})
}

// oneLine shortens the text of the library's error, which may list many causes and quote long values.
func oneLine(text string) string {
	const most = 300
	return usertext.Clip(strings.ReplaceAll(strings.Join(strings.Fields(text), " "), base, ""), most)
}
