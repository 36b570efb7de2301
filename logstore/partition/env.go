package partition

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/segment"
	"klogfs/logstore/txn"
)

// Env has what the logs of one store share.
type Env struct {
	Segments *segment.Shared
	Log      *slog.Logger
	// Isolation determines which records of transactions can be read.
	Isolation txn.Isolation
	// StopsAtOpen makes all readers stop at an open transaction, as stable readers do.
	StopsAtOpen bool
	// HasWriter reports whether another process writes to a log directory, so that its open transactions may still end.
	HasWriter func(*logdir.Dir) bool
	// Expiration is producer.id.expiration.ms.
	Expiration int64
	// Topic returns the metadata of a topic, and false if there is none.
	Topic func(name string) (layout.Topic, bool)
	// FlushLater syncs a log in the background.
	FlushLater func(*Log)
	// WriteCheckpoints writes the checkpoint files of a log directory.
	WriteCheckpoints func(*logdir.Dir) error
	// AllowGaps records that offsets can be missing between the segments of logs, each from an offset on.
	AllowGaps func(from map[*Log]int64) error
	// BeforeAppend, if not nil, is called before each append to a log, until it has succeeded for that log. No lock of
	// the log is held. Its error is that of the append.
	BeforeAppend func(*Log) error
	// AfterFirstRecord, if not nil, is called when a log has got its first record since it was opened. The markers of
	// transactions don't count. No lock of the log is held.
	AfterFirstRecord func(*Log)
	// WentOffline, if not nil, is called when one of our own logs goes offline.
	WentOffline func()

	Appended AppendCounters
	Removed  *RemovalCounters
	ids      atomic.Uint32
	// delayed has the logs with files that wait for file.delete.delay.ms, as keys.
	delayed sync.Map
	// readingTimestamps is set while a log is read for Status.
	readingTimestamps atomic.Bool
	// When the store closes, Closed is set and then Done is closed.
	Closed atomic.Bool
	Done   chan struct{}
}

// Now returns the time in milliseconds since 1970.
func (e *Env) Now() int64 { return e.Segments.Now() }

// Observer is called when the segments of a log change.
type Observer interface {
	// Appended is called with batches that were appended to a segment at a position.
	Appended(s *segment.Segment, pos int64, batches []segment.Batch)
	// Sealed is called with a segment that no longer grows.
	Sealed(s *segment.Segment)
	// Retired is called with a segment that was deleted or replaced.
	Retired(s *segment.Segment)
}
