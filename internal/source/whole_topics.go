package source

import (
	"context"

	"klogfs/logstore/format"
	"klogfs/logstore/partition"
	"klogfs/logstore/view"
)

// WholeTopics is what a mount needs to show all partitions of a topic as one text. Its functions are safe for concurrent use.
type WholeTopics struct {
	// Bounds returns the logs that a topic has now, sorted by number, or an error if one of them can't be read. Unless isOpening is
	// set, it may show a new partition or log start offset a little later, and may leave out Bytes. stable is as for
	// partition.Log.EndFor.
	Bounds func(ctx context.Context, topic string, stable, isOpening bool) ([]Bounds, error)
	// NewReader returns a reader that has fetched nothing yet. It asks no cluster.
	NewReader func(p Partition, caching Caching) Reader
	// Offsets returns a range of offsets with all records that the partition's own text has for a selection of times.
	Offsets func(ctx context.Context, log Bounds, f format.Format, only view.Selection) (from, to int64, err error)
	// Size returns the length of that text up to log.End, or partition.ErrEndFell.
	Size func(ctx context.Context, log Bounds, f format.Format, only view.Selection) (int64, error)
	// TextPerByte returns the likely length of the text for a byte of the log, or 0 if only a download would tell.
	TextPerByte func(p Partition, f format.Format) float64
	// Unmeasured returns about how many bytes Size would read of some logs. A result over most is a rough one.
	Unmeasured func(ctx context.Context, logs []Bounds, f format.Format, only view.Selection, most int64) (int64, error)
}

// Caching says how a reader uses the cache of a cluster's batches.
type Caching int8

// The ways to use the cache.
const (
	FillsCache Caching = iota
	// SkipsCache adds nothing to it.
	SkipsCache
	// TakesOldCache also takes batches from which the cleaner may have removed records since.
	TakesOldCache
)

// Bounds describes a log at one moment.
type Bounds struct {
	Partition
	// Records can be read from Start up to End.
	Start, End int64
	// Bytes is about the size of the log, or 0 if that is unknown.
	Bytes int64
	// Truncation is the last one of the log.
	Truncation *partition.Truncation
}
