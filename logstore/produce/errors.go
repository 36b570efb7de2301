package produce

import (
	"errors"
	"fmt"
)

var (
	// ErrTooLarge is returned if a record batch is over max.message.bytes or segment.bytes.
	ErrTooLarge = errors.New("record batch is too large")
	// ErrUnconfirmed is returned, together with the cause, if a cluster may have stored some of the records.
	ErrUnconfirmed = errors.New("the records may have been stored")
)

// RecordErrors is returned for a batch with records that the topic refuses. It lists the first 1,000 of them.
type RecordErrors []RecordError

const mostRecordErrors = 1000

// A RecordError says why a record is refused. Index counts from 0 in its batch.
type RecordError struct {
	Index int32
	Err   error
}

// Error describes the first record.
func (e RecordErrors) Error() string {
	return fmt.Sprintf("record %d of the batch: %v", e[0].Index, e[0].Err)
}

// Unwrap returns the error of the first record.
func (e RecordErrors) Unwrap() error { return e[0].Err }
