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
	// ErrUnrepeatable is returned for unconfirmed batches that the leader would take for new ones.
	ErrUnrepeatable = errors.New("the write can't be repeated without the risk of duplicates: " +
		"look at the last records, and write only the missing lines")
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

// LostLines is the error of a LineWriter. Lines count from 1, since the writer was created.
type LostLines struct {
	// Err is the cause. If writes fail one after the other, and not for bad lines of their own, From stays, and To grows.
	Err error
	// Line is the line that is invalid, or that the topic refuses. It is 0 if the cause is another one.
	Line int64
	// From and To are the first and the last line that were not stored.
	From, To int64
	// InDoubt is set if some of these lines may be stored: a cluster hasn't confirmed them, or they belong to several partitions.
	InDoubt bool

	// target is the name of the partition or topic. It is set if Line is.
	target string
}

// Error returns the cause and the lines.
func (e *LostLines) Error() string {
	cause := e.Err.Error()
	if e.Line > 0 {
		cause = fmt.Sprintf("append to %s: line %d: %s", e.target, e.Line, cause)
	}
	switch {
	case e.InDoubt && e.From == e.To:
		return fmt.Sprintf("%s; line %d is in doubt", cause, e.From)
	case e.InDoubt:
		return fmt.Sprintf("%s; lines %d to %d are in doubt", cause, e.From, e.To)
	case e.From != e.To:
		return fmt.Sprintf("%s; lines %d to %d were not stored", cause, e.From, e.To)
	case e.Line > 0:
		return cause + "; it was not stored"
	}
	return fmt.Sprintf("%s; line %d was not stored", cause, e.From)
}

// Unwrap returns Err.
func (e *LostLines) Unwrap() error { return e.Err }
