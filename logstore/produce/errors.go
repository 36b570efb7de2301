package produce

import "errors"

var (
	// ErrTooLarge is returned if a record batch is over max.message.bytes or segment.bytes.
	ErrTooLarge = errors.New("record batch is too large")
	// ErrUnconfirmed is returned, together with the cause, if a cluster may have stored some of the records.
	ErrUnconfirmed = errors.New("the records may have been stored")
)
