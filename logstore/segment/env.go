package segment

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/lru"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/files"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
)

// Limits limits the open files and the memory of a store. Zero means the default.
type Limits struct {
	// Files is the maximum number of open files.
	Files int
	// Indexes and Decoded limit the memory for cached indexes and decompressed batches, in bytes.
	// Budget limits the memory for batches that are being decompressed.
	Indexes, Decoded, Budget int64
}

// Shared holds what the segments of all logs of a store share.
type Shared struct {
	Disk disk.FS
	// clock returns the time that decides when segments are rolled.
	clock   func() time.Time
	Budget  *batch.Budget
	Handles *files.Cache

	indexes lru.Cache[*Segment, *indexes]
	decoded lru.Cache[batchPlace, batch.Records]
	windows lru.Cache[windowPlace, *timeWindow]
	costly  lru.Cache[batchPlace, decodedSize]
	// hasCostly is set once costly has an entry. Its lock would slow down the reading of tiny batches.
	hasCostly atomic.Bool
	// ids is the id of the newest segment.
	ids atomic.Uint64
}

const (
	// costlyMemory limits the memory for decodedSize values, in bytes.
	costlyMemory = 1 << 20
	// windowMemory limits the memory for cached parts of time indexes, in bytes.
	windowMemory = 4 << 20
)

// NewShared returns the Shared of a new store.
func NewShared(d disk.FS, clock func() time.Time, l Limits) *Shared {
	l = l.withDefaults()
	return &Shared{
		Disk: d, clock: clock,
		Budget:  batch.NewBudget(l.Budget),
		Handles: files.NewCache(d, l.Files),
		indexes: lru.NewShared[*Segment, *indexes](l.Indexes),
		decoded: lru.NewShared[batchPlace, batch.Records](l.Decoded),
		windows: lru.NewShared[windowPlace, *timeWindow](windowMemory),
		costly:  lru.NewShared[batchPlace, decodedSize](costlyMemory),
	}
}

// Now returns the time in milliseconds since 1970.
func (s *Shared) Now() int64 { return s.clock().UnixMilli() }

// Env holds what the segments of one log share.
type Env struct {
	Shared         *Shared
	Disk           disk.FS
	Log            *slog.Logger
	TopicPartition naming.TopicPartition
	// Dir is the partition's directory.
	Dir string
	// Bucket is nil unless the log is in a bucket.
	Bucket *inbucket.Log
	// Own is true if we may write to the log. Otherwise, it belongs to a broker.
	Own bool
	// Mirror is true if the log is a copy of a partition of a cluster.
	Mirror bool
	Config atomic.Pointer[config.Topic]
	// Renumbered reports whether the file system changes inode numbers.
	Renumbered func() bool
	// HasGaps, if not nil, reports whether offsets are likely to be missing between batches, as in a compacted log.
	HasGaps func() bool
	// Rebuilt is called after the indexes of a sealed segment were rebuilt from its log.
	Rebuilt func(s *Segment, offsets, times []byte)
	// Retired is called after a segment was deleted or replaced.
	Retired func(*Segment)
}

// Path returns the path of a file in the partition's directory.
func (e *Env) Path(name string) string { return filepath.Join(e.Dir, name) }

// IndexInterval returns the topic's index.interval.bytes.
func (e *Env) IndexInterval() int { return int(e.Config.Load().IndexIntervalBytes) }

// NoRecord returns an error that wraps layout.ErrNoRecord and names the offset.
func (e *Env) NoRecord(offset int64) error {
	return fmt.Errorf("offset %d of %s: %w", offset, e.TopicPartition, layout.ErrNoRecord)
}
