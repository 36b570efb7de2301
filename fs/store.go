package fs

import "klogfs/internal/source"

// What a mount needs from the store behind it. Methods that may wait for a cluster take a context.
// go doc klogfs/internal/source shows them.
type (
	// Store holds topic-partitions and consumer groups.
	Store = source.Store
	// TopicStore lists, creates and deletes topics.
	TopicStore = source.TopicStore
	// ConfigStore holds the configuration of topics.
	ConfigStore = source.ConfigStore
	// GroupStore holds the committed offsets of consumer groups.
	GroupStore = source.GroupStore
	// Target is a partition or topic that records can be produced to.
	Target = source.Target
	// TopicLog is a topic that records can be produced to.
	TopicLog = source.TopicLog
	// Partition is the log of a topic-partition.
	Partition = source.Partition
	// RecordFinder finds the records of a partition.
	RecordFinder = source.RecordFinder
	// Offsets iterates over the offsets that have a record.
	Offsets = source.Offsets
	// Record is a record that was found.
	Record = source.Record
	// Text is records as text.
	Text = source.Text
	// TextReader reads a Text.
	TextReader = source.TextReader
	// Buffer is memory that can be used again after its release.
	Buffer = source.Buffer
	// Follower waits for new records, and returns them as text.
	Follower = source.Follower
	// Writer produces records from what is written to it.
	Writer = source.Writer
	// ValueWriter produces a single record.
	ValueWriter = source.ValueWriter
)
