package partition

import "errors"

// Errors of reading and writing a log.
var (
	// ErrReadOnly is returned for writes to a read-only store.
	ErrReadOnly = errors.New("store is read-only")
	// ErrOffline is returned if a partition refuses writes because an error has left its log in an
	// unknown state.
	ErrOffline = errors.New("partition is offline")
	// ErrRecovering is returned while the log is being opened.
	ErrRecovering = errors.New("partition is being recovered")
	// ErrLost is returned for offsets that were durable but are now missing at the end of the log.
	ErrLost = errors.New("records were lost at the end of the log")
	// ErrEndMoved is returned if records must begin at an offset at which the log doesn't end.
	ErrEndMoved = errors.New("the log has another end offset")
	// ErrEndFell is returned after the last batch if a reader has met an open transaction below its end. See ReadableEnd.
	ErrEndFell = errors.New("the other records wait for an open transaction")
)

// Errors of deleting records.
var (
	// ErrOffsetOutOfRange is returned for an offset below 0 or beyond the end of the log, when it
	// is committed, or records below it are deleted.
	ErrOffsetOutOfRange = errors.New("offset is out of range")
	// ErrNotDeletable is returned if the cleanup.policy of a topic is only compact.
	ErrNotDeletable = errors.New("records can't be deleted by the topic's cleanup.policy")
)
