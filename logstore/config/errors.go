package config

import (
	"errors"
	"fmt"
)

var (
	// ErrInvalidConfig is returned for a configuration key that Kafka doesn't have, or a
	// value that isn't valid for its key.
	ErrInvalidConfig = errors.New("invalid configuration")
	// ErrInvalidRecord is returned for a record that its topic's configuration rejects: a
	// record without a key in a compacted topic, or with a timestamp out of range.
	ErrInvalidRecord = errors.New("invalid record")
	// ErrInvalidTimestamp is the ErrInvalidRecord for a timestamp out of range.
	ErrInvalidTimestamp = fmt.Errorf("%w: its timestamp", ErrInvalidRecord)
)

// Invalidf returns an ErrInvalidConfig whose text is only the formatted message.
func Invalidf(format string, args ...any) error {
	return invalidError{fmt.Errorf(format, args...)}
}

type invalidError struct{ error }

// Is makes errors.Is report ErrInvalidConfig.
func (invalidError) Is(target error) bool { return target == ErrInvalidConfig }
