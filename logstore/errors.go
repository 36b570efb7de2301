package logstore

import "errors"

// Errors of Open, besides disk.ErrLocked and logdir.ErrNotLogDir.
var (
	// ErrMissingDir is returned if a store is opened without one of its log directories.
	ErrMissingDir = errors.New("log directory is missing")
	// ErrNotMirror is returned by OpenMirror for a log directory that contains anything else.
	ErrNotMirror = errors.New("not a mirror of this cluster")
	// ErrCacheDir is returned if Options.CacheDir can't be created or written.
	ErrCacheDir = errors.New("cache directory can't be written")
)

// Errors of the methods that change topics.
var (
	// ErrTopicExists is returned if a topic or partition already exists.
	ErrTopicExists = errors.New("topic exists")
	// ErrUnknownTopic is returned if a topic or partition doesn't exist.
	ErrUnknownTopic = errors.New("unknown topic or partition")
	// ErrPartitionOrder is returned by AddPartition if the partition isn't the next one of its topic,
	// and by DeletePartition if it isn't the last one.
	ErrPartitionOrder = errors.New("partitions can only be added and deleted at the end of their topic")
)
