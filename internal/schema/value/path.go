package value

import (
	"encoding/json/jsontext"
	"errors"
	"strconv"
	"strings"
)

// A PathError says where a value doesn't fit.
type PathError struct {
	// Path is as in jq, such as .items[2].price. It is empty for the whole value.
	Path string
	Err  error
}

func (e *PathError) Error() string {
	const most = 200
	path := Whole(e.Path)
	if e.Path == "" {
		return e.Err.Error()
	} else if len(path) > most {
		path = "…" + strings.ToValidUTF8(path[len(path)-most:], "")
	}
	return "field " + path + ": " + e.Err.Error()
}

func (e *PathError) Unwrap() error { return e.Err }

// InMember adds the name of a member to the start of the path of an error.
func InMember(name string, err error) error { return in(AppendMember(nil, name), err) }

// InElement adds the index of an element to the start of the path of an error.
func InElement(i int, err error) error { return in(AppendElement(nil, i), err) }

// InPart adds the path of a part of a value to an error.
func InPart(whole, part *Value, err error) error {
	path, _ := appendPath(nil, whole, part)
	return in(path, err)
}

func appendPath(path []byte, v, part *Value) (_ []byte, found bool) {
	start := len(path)
	found = v == part
	for i := 0; i < len(v.Children) && !found; i++ {
		if v.Kind == Object {
			path = AppendMember(path[:start], string(v.Children[i].Name))
		} else {
			path = AppendElement(path[:start], i)
		}
		path, found = appendPath(path, &v.Children[i], part)
	}
	return path, found
}

func in(step []byte, err error) error {
	if e, ok := errors.AsType[*PathError](err); ok {
		return &PathError{string(step) + e.Path, e.Err}
	}
	return &PathError{string(step), err}
}

// AppendMember appends the step to a member of an object to a path: .name, or ["any name"].
func AppendMember(path []byte, name string) []byte {
	if isIdentifier(name) {
		return append(append(path, '.'), name...)
	}
	path, _ = jsontext.AppendQuote(append(path, '['), name) // it replaces invalid UTF-8, as the decoders do in names
	return append(path, ']')
}

// AppendElement appends the step to an element of an array to a path.
func AppendElement(path []byte, i int) []byte {
	return append(strconv.AppendInt(append(path, '['), int64(i), 10), ']')
}

// Whole returns the path that jq has for some steps. It begins with a dot.
func Whole(steps string) string { return "." + strings.TrimPrefix(steps, ".") }

func isIdentifier(name string) bool {
	for i, c := range []byte(name) {
		if letter := c|0x20 >= 'a' && c|0x20 <= 'z' || c == '_'; !letter && (i == 0 || c < '0' || c > '9') {
			return false
		}
	}
	return name != ""
}
