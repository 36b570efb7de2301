// Package objects is the interface between a backup and the service that stores it.
package objects

import (
	"context"
	"errors"
	"iter"
	"time"
)

// Store has the objects below a prefix of a bucket. Keys are relative to that prefix. A Store is safe for concurrent use.
// Each request has a time limit, and is repeated for a while if that may help.
type Store interface {
	// Name returns s3://BUCKET/PREFIX, or the path of a copy.
	Name() string
	// Create stores a new object. It returns ErrExists if the key has one, which may be from an attempt whose answer
	// was lost. If the bucket locks objects, the new one is locked until a time, unless that is zero.
	Create(ctx context.Context, key string, content []byte, lockUntil time.Time) error
	// Read returns n bytes from a position on, or fewer if the object ends before. With Whole, it returns the object.
	// An empty version means the current one.
	Read(ctx context.Context, key, version string, position, n int64) ([]byte, error)
	// List returns the current objects whose keys begin with a prefix, sorted by key. It asks for page of them at a time.
	List(ctx context.Context, prefix string, page int) iter.Seq2[Info, error]
	// Versions is like List, but also returns the objects that were overwritten or deleted, each key's oldest version
	// first. In a bucket without versions, it returns the current objects.
	Versions(ctx context.Context, prefix string) iter.Seq2[Info, error]
	// KeyAfter returns the first key with a prefix that sorts after a text, or "".
	KeyAfter(ctx context.Context, prefix, after string) (string, error)
	// Delete deletes objects. Missing ones are no error. A bucket with versions only hides them.
	Delete(ctx context.Context, keys []string) error
	// Locks reports whether the bucket has Object Lock.
	Locks(ctx context.Context) (bool, error)
	// Lock extends the lock of a version. It does nothing if the lock ends later.
	Lock(ctx context.Context, key, version string, until time.Time) error
	// Now returns the time by the service's clock, as far as its answers have told it.
	Now() time.Time
}

// Whole is the length for reading a whole object.
const Whole = -1

// Info describes an object.
type Info struct {
	Key  string
	Size int64
	// Stored is when the service received the object, by its own clock.
	Stored time.Time
	// Version is set only by Versions. Hidden is set if the version isn't the current object.
	Version string
	Hidden  bool
	// InParts is set by Versions for a multipart upload. Stored is then when that began, which can be long before its end.
	InParts bool
	// Archived is set for the storage classes GLACIER and DEEP_ARCHIVE, even while the object is thawed.
	Archived bool
}

// Errors of requests.
var (
	// ErrNotFound is returned when a key has no object.
	ErrNotFound = errors.New("no such object")
	// ErrExists is returned when Create finds an object.
	ErrExists = errors.New("the object exists")
	// ErrDenied is returned when the credentials don't allow a request.
	ErrDenied = errors.New("permission denied")
	// ErrArchived is returned when an object must be thawed before it can be read. That is no damage.
	ErrArchived = errors.New("the object is archived")
	// ErrUnavailable is returned when the service doesn't answer or is overloaded, so that a later request may succeed.
	ErrUnavailable = errors.New("the bucket is unavailable")
)
