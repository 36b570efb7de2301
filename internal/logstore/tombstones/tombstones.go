// Package tombstones remembers that the log of an archive may lack tombstones or transaction markers, because the cluster removed
// records before they were copied. The note is a file of the partition, so it is in each copy, and earlier releases keep it.
package tombstones

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// File has the offset below which records may lack their tombstones or markers.
const File = "tombstones-in-doubt"

// Warning is the format of a message about some partitions.
const Warning = "the archive fell behind, and may have missed tombstones or transaction markers of %s: " +
	"deleted keys may still have values, and transactions may stay open or end wrongly; only a new mirror is sure to agree with the cluster"

// DoubtedBelow returns the offset in the File of a log, or 0 without one. If that can't be read, all offsets are in doubt.
func DoubtedBelow(log *partition.Log) int64 {
	file, err := layout.ReadFile(log.Env.Disk, log.Path(File))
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
func InDoubt(log *partition.Log) bool { return DoubtedBelow(log) > log.LogStartOffset() }

// DoubtBelow durably sets what DoubtedBelow returns.
func DoubtBelow(log *partition.Log, offset int64) error {
	return layout.ReplaceFile(log.Env.Disk, log.Path(File), fmt.Appendln(nil, offset))
}
