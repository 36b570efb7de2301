package partition

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"klogfs/logstore/layout"
)

// The log of an archive may lack tombstones or transaction markers, because the cluster removed records before they were copied.
// The note about that is a file of the partition, so it is in each copy.

// DoubtFile has the offset below which records may lack their tombstones or markers.
const DoubtFile = "tombstones-in-doubt"

// DoubtWarning is the format of a message about some partitions.
const DoubtWarning = "the archive fell behind, and may have missed tombstones or transaction markers of %s: " +
	"deleted keys may still have values, and transactions may stay open or end wrongly; only a new mirror is sure to agree with the cluster"

// DoubtedBelow returns the offset in the DoubtFile of a log, or 0 without one. If that can't be read, all offsets are in doubt.
func DoubtedBelow(log *Log) int64 {
	file, err := layout.ReadFile(log.Env.Disk, log.Path(DoubtFile))
	if layout.IsGone(err) {
		return 0
	}
	offset, invalid := strconv.ParseInt(strings.TrimSpace(string(file)), 10, 64)
	if err != nil || invalid != nil {
		return math.MaxInt64
	}
	return offset
}

// InDoubt reports whether a log still has records that may lack their tombstones or markers.
func InDoubt(log *Log) bool { return DoubtedBelow(log) > log.LogStartOffset() }

// DoubtBelow durably sets what DoubtedBelow returns.
func DoubtBelow(log *Log, offset int64) error {
	return layout.ReplaceFile(log.Env.Disk, log.Path(DoubtFile), fmt.Appendln(nil, offset))
}
