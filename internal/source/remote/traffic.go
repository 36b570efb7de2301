package remote

import (
	"math"
	"sync/atomic"
)

// trafficBytes is about how many of the last bytes count for a reader's share of the traffic.
const trafficBytes = 32 << 20

// A trafficShare tells how much of all recent reads were those of one reader. It is not safe for concurrent use.
type trafficShare struct {
	// own and all are bytes, of which older ones count less. seen is the total at the last read.
	own, all float64
	seen     int64
}

// add counts a read, also in the total of all readers.
func (t *trafficShare) add(total *atomic.Int64, bytes int64) {
	now := total.Add(bytes)
	passed := float64(now - t.seen)
	kept := math.Exp(-passed / trafficBytes)
	t.own = t.own*kept + float64(bytes)
	t.all = t.all*kept + min(passed, trafficBytes)
	t.seen = now
}

// isSmall reports whether the others read so much more that they keep the network busy.
func (t *trafficShare) isSmall() bool {
	const manyReaders = 12
	return t.own*manyReaders < t.all
}
