package avro

import (
	"errors"
	"strconv"
	"strings"
)

// The most bytes that a name, a path and the text of a library's error have in an error.
const maxName, maxPath, maxCause = 30, 60, 120

func shorten(s string, size int) string {
	if len(s) > size {
		return strings.ToValidUTF8(s[:size], "") + "…"
	}
	return s
}

// fromLibrary returns an error with only the innermost cause of err.
func fromLibrary(what string, err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return errors.New(what + ": " + shorten(err.Error(), maxCause))
}

// quote returns a name for the text of an error.
func quote(name string) string {
	quoted := strconv.Quote(shorten(name, maxName))
	return `"` + shorten(quoted[1:len(quoted)-1], maxName) + `"`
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
