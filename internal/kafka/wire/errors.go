package wire

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"syscall"
)

var (
	// ErrNotSent is returned, together with the cause, if no byte of a request was sent.
	ErrNotSent = errors.New("the request was not sent")
	// ErrClosed is returned after Pool.Close.
	ErrClosed = errors.New("the client is closed")
	// ErrUnsupported is returned for a request of which the broker has no fitting version.
	ErrUnsupported = errors.New("the cluster doesn't support this")
	// ErrTooManyLogins is returned if a broker has refused logins for a long time, because it gets too many.
	ErrTooManyLogins = errors.New(`it refuses logins with "Too many connects": its clients together open too many connections a second`)

	// errClosedIdle is the error of a connection that the peer has closed since its last answer.
	errClosedIdle = fmt.Errorf("the idle connection was closed: %w", syscall.EPIPE)
	errRetired    = errors.New("the connection is no longer needed")
)

// NotSent returns an error that has the text of its cause, and is ErrNotSent.
func NotSent(cause error) error { return notSent{cause} }

type notSent struct{ error }

// Unwrap returns the errors that this one is.
func (e notSent) Unwrap() []error { return []error{e.error, ErrNotSent} }

// A Rejection is returned if a broker has refused the credentials.
type Rejection struct{ Reason string }

// Error implements error.
func (r *Rejection) Error() string { return "the login was rejected: " + r.Reason }

// IsHangUp reports whether the peer has closed the connection. Which error that causes depends on timing.
func IsHangUp(err error) bool {
	hangUps := []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE}
	return slices.ContainsFunc(hangUps, func(hangUp error) bool { return errors.Is(err, hangUp) })
}
