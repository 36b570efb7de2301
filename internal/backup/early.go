package backup

import (
	"math"
	"time"

	"klogfs/logstore/layout"
)

// A cluster doesn't say why a log start offset has risen. A deletion is early if one of the topic's recent retentions would still
// keep a deleted record. A mirror sets such records aside, and a later round of a restore lists them.

// Special results of KeptSince.
const (
	// AllKept means that a retention keeps all records.
	AllKept = -1
	// NoneKept means that it may delete all.
	NoneKept = math.MaxInt64
)

// KeptSince returns the timestamp from which on a retention keeps the records that are followed by some bytes.
func KeptSince(r layout.Retention, bytes int64, now time.Time) int64 {
	// A leader deletes a segment only if retention.bytes are left, but it also counts the records above the high watermark.
	const share = 0.95
	if r.Bytes >= 0 && float64(bytes) >= share*float64(r.Bytes) {
		return NoneKept
	}
	if r.Ms < 0 || r.Ms >= now.UnixMilli() {
		return AllKept
	}
	clockSkew := min(time.Minute.Milliseconds(), r.Ms/10)
	return now.UnixMilli() - r.Ms + clockSkew
}
