package layout

import (
	"errors"
	"io/fs"
)

// Errors for names of topics.
var (
	// ErrInvalidTopic is returned for a name that Kafka doesn't allow
	// (org.apache.kafka.common.internals.Topic).
	ErrInvalidTopic = errors.New("invalid topic name")
	// ErrNameTooLong is returned for a topic name with more than 249 characters.
	ErrNameTooLong = errors.New("topic name is over 249 characters")
)

// Errors for reading a log.
var (
	// ErrNoRecord is returned if no readable record has the offset, or none has the time or a
	// later one.
	ErrNoRecord = errors.New("no such record")
	// ErrDeleted is returned if the partition was deleted, by the store or by the broker that
	// owns it.
	ErrDeleted = errors.New("partition was deleted")
	// ErrUnavailable is returned if the cluster or bucket that has the log doesn't answer now, but may later.
	ErrUnavailable = errors.New("not available")
	// ErrClosed is returned if the store has been closed.
	ErrClosed = errors.New("store is closed")
)

// IsGone reports whether an error means that a file was deleted, or replaced by a cleaner, while
// it was being read.
func IsGone(err error) bool { return errors.Is(err, ErrDeleted) || errors.Is(err, fs.ErrNotExist) }
