package schema

import "errors"

// ErrUnavailable matches an error that doesn't tell whether a schema exists, because its source has failed or refused to answer.
var ErrUnavailable = errors.New("the source of schemas is unavailable")

// Unavailable returns an error with the same text that also matches ErrUnavailable.
func Unavailable(err error) error { return unavailable{err} }

type unavailable struct{ error }

func (e unavailable) Unwrap() []error { return []error{e.error, ErrUnavailable} }

// A LookupError says why the schema for an ID is missing.
type LookupError struct {
	ID    ID
	Cause error
}

func (e LookupError) Error() string { return "schema " + e.ID.String() + ": " + e.Cause.Error() }
func (e LookupError) Unwrap() error { return e.Cause }
