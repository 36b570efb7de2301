package avro

import (
	"errors"
	"strconv"
	"strings"
)

// The most bytes of a name and of a path in the text of an error.
const maxName, maxPath = 30, 70

// quote returns a name for the text of an error.
func quote(name string) string {
	quoted := strconv.Quote(name)
	if len(quoted) > maxName+2 {
		return strings.ToValidUTF8(quoted[:maxName], "") + `…"`
	}
	return quoted
}

// fieldError is an error in a field. It keeps only the end of a long path.
type fieldError struct {
	path string
	cut  bool
	err  error
}

// inField adds the name of a field to the start of the path of err.
func inField(name string, err error) error {
	name = quote(name)
	name = name[1 : len(name)-1]
	e, ok := errors.AsType[*fieldError](err)
	switch {
	case !ok:
		return &fieldError{path: name, err: err}
	case e.cut:
	case len(name)+len(e.path) >= maxPath:
		e.path, e.cut = "…"+e.path, true
	default:
		e.path = name + "." + e.path
	}
	return e
}

func (e *fieldError) Error() string { return "field " + e.path + ": " + e.err.Error() }

func (e *fieldError) Unwrap() error { return e.err }
