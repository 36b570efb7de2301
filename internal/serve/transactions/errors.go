package transactions

import (
	"errors"
	"fmt"
)

// Errors of a producer's requests. After any other error, it may try again.
var (
	// ErrInvalidID is returned for a transactional ID that can't be stored.
	ErrInvalidID = errors.New("a transactional ID must have 1 to 32,767 bytes of UTF-8")
	// ErrInvalidTimeout is returned for a timeout that isn't between 1 and transaction.max.timeout.ms.
	ErrInvalidTimeout = errors.New("invalid transaction.timeout.ms")
	// ErrTooMany is returned for a new transactional ID or partition if the others take all memory.
	ErrTooMany = errors.New("too many transactional IDs, or partitions in their transactions")
	// ErrUnknownProducer is returned if the transactional ID has expired, or has another producer ID.
	ErrUnknownProducer = errors.New("the transactional ID doesn't have this producer ID")
	// ErrFenced is returned for an old epoch.
	ErrFenced = errors.New("a newer producer has this transactional ID, or the transaction was aborted after a timeout, a restart of the machine or an error of the disk")
	// ErrInvalidState is returned for a step that the transaction can't take now.
	ErrInvalidState = errors.New("invalid transaction state")
	// ErrNotAdded is returned for a write outside of the transaction. It is also an ErrInvalidState.
	ErrNotAdded = fmt.Errorf("%w: the partition is not in an open transaction of this producer", ErrInvalidState)
)
