package usertext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// ParseJSON is like json.Unmarshal, but its errors say in which line the text is wrong, and what belongs there. The errors of
// json/v2 name Go's types, so they would need the same translation.
func ParseJSON(text []byte, v any) error {
	if len(bytes.TrimSpace(text)) == 0 {
		return errors.New("the file is empty")
	}
	err := json.Unmarshal(text, v)
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		return fmt.Errorf("line %d: not JSON: %w", lineAt(text, max(int(e.Offset)-1, 0)), e)
	}
	e, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	what := "the file"
	if e.Field != "" {
		what = fmt.Sprintf("the field %q", e.Field)
	}
	kind, number, _ := strings.Cut(e.Value, " ")
	found := map[string]string{"string": "a string", "number": "a number", "bool": "true or false", "array": "an array", "object": "an object"}[kind]
	if number != "" {
		found = Clip(number, 40)
	}
	return fmt.Errorf("line %d: %s is %s; write %s", lineAt(text, int(e.Offset)), what, found, describe(e.Type))
}

// describe returns what JSON has for a type.
func describe(t reflect.Type) string {
	switch t.Kind() {
	case reflect.String:
		return "a string in quotes"
	case reflect.Slice:
		return "an array in [ ]"
	case reflect.Struct, reflect.Map:
		return "an object in { }"
	case reflect.Bool:
		return "true or false without quotes"
	default:
		return fmt.Sprintf("a whole number of up to %d bits, without quotes", t.Bits())
	}
}
