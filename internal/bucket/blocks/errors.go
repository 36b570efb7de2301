package blocks

import (
	"context"
	"errors"
	"slices"

	"klogfs/internal/bucket/format"
	"klogfs/internal/bucket/objects"
)

// ErrMissing is returned together with format.ErrDamaged when an object is gone. That is no damage if the state that needs
// the object has expired.
var ErrMissing = errors.New("is missing")

// damageError is the error of ReadAt at a damaged piece or table.
type damageError struct {
	error
	bytes int64
}

// DamagedBytes returns how many bytes of the file are lost, from where the read has stopped.
func (e *damageError) DamagedBytes() int64 { return e.bytes }

func (e *damageError) Unwrap() error { return e.error }

// withExtent adds the number of lost bytes to an error, if it is about damage.
func withExtent(err error, bytes int64) error {
	if errors.Is(err, format.ErrDamaged) {
		return &damageError{err, bytes}
	}
	return err
}

// Opaque returns an error with the same text that matches only the errors of buckets. A broken connection or a missing file
// with credentials would look like the end of a file, or like a deleted one.
func Opaque(err error) error { return &opaqueError{err} }

type opaqueError struct{ cause error }

func (e *opaqueError) Error() string { return e.cause.Error() }

// Is matches only the causes that callers may act on.
func (e *opaqueError) Is(target error) bool {
	visible := []error{objects.ErrUnavailable, objects.ErrDenied, format.ErrDamaged, format.ErrWrongKey, ErrMissing, context.Canceled}
	return slices.Contains(visible, target) && errors.Is(e.cause, target)
}
