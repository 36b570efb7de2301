// Package resend lets a partition tell a writer that there is no use in sending its unconfirmed batches again.
package resend

import "errors"

// ErrImpossible is returned for unconfirmed batches that the leader would take for new ones.
var ErrImpossible = errors.New("the write can't be repeated without the risk of duplicates: " +
	"look at the last records, and write only the missing lines")
