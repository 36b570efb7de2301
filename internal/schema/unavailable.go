package schema

import "klogfs/logstore/format"

// Unavailable returns an error with the same text that also matches format.ErrUnavailable.
func Unavailable(err error) error { return unavailable{err} }

type unavailable struct{ error }

func (e unavailable) Unwrap() []error { return []error{e.error, format.ErrUnavailable} }

// A LookupError says why the schema for an ID is missing.
type LookupError struct {
	ID    ID
	Cause error
}

func (e LookupError) Error() string { return "schema " + e.ID.String() + ": " + e.Cause.Error() }
func (e LookupError) Unwrap() error { return e.Cause }
