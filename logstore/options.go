package logstore

import (
	"log/slog"
	"time"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/format"
	"klogfs/logstore/partitioner"
	"klogfs/logstore/txn"
)

// Options configure a store. The zero value is right for a program that writes to its own log
// directories.
type Options struct {
	// Disk is the file system. Nil means that of the machine.
	Disk disk.FS
	// Log receives messages for operators. Nil discards them.
	Log *slog.Logger
	// Clock returns the time for the timestamps of records, and for rolling segments, retention and
	// compaction. Nil means time.Now.
	Clock func() time.Time

	// ReadOnly opens log directories without locking or changing them, even those that klogfs has
	// created. The store shows what other processes append to them.
	ReadOnly bool
	// Adopt takes over the log directory of a broker, which must never use it again. The records,
	// offsets and checkpoints stay as they are. Each topic's configuration is saved: that in the metadata log, else
	// the policy and retention in Config, else no retention. Without Adopt, a broker's directory is only read.
	Adopt bool
	// MustExist makes Open return ErrNotLogDir if a directory is missing or empty. Otherwise, Open
	// creates a log directory there.
	MustExist bool
	// MustBeWhole makes Open return ErrMissingDir if the directory of a partition is gone. Otherwise, a writable store
	// creates an empty partition in its place.
	MustBeWhole bool
	// Topics, if not nil, tells which topics a store with ReadOnly shows. It doesn't open the others, which saves
	// time if there are thousands.
	Topics func(name string) bool
	// Background makes Open return before all logs are open. After a crash, it can take a while to
	// recover them. Partition.Ready tells when a partition can be used.
	Background bool
	// ByHand disables the store's periodic tasks, such as retention and compaction. Only calls of
	// ApplyRetentionToTopics and CompactTopics delete records. Set it if a program opens a store briefly.
	ByHand bool

	// Config has settings of Kafka's server.properties. Open returns ErrInvalidConfig if one is invalid.
	// The store remembers those that keep records longer than the defaults do, until they are given again.
	Config config.Server
	// Compression compresses new batches in topics whose compression.type is producer.
	Compression batch.Codec
	// Partitioner chooses the partitions of records that are appended to a topic.
	Partitioner partitioner.Partitioner
	// Isolation tells whether records of open and aborted transactions can be read. By default they can't, and reading ends at
	// an open transaction. But if no process writes to the log directory, that counts as aborted, and reading goes on.
	Isolation txn.Isolation
	// StopsAtOpen ends reading at an open transaction even then. Set it for readers that follow the logs, or commit offsets.
	StopsAtOpen bool
	// HasWriter reports whether another process writes to a log directory. Nil means that its lock decides.
	HasWriter func(dir string) bool
	// MeasureAtOnce is how many bytes of a log Announce of a view measures to return an exact size. If more
	// must be measured, it estimates the length of the text. 0 means 64 MiB, which takes less than 100 ms.
	// If records have schemas, a sixteenth of that is measured.
	MeasureAtOnce int64
	// Schemas, if not nil, decode keys and values with a schema ID for FormatJSONL and FormatDecoded.
	Schemas format.Registry
	// SkipCorrupt makes views skip damaged batches. Otherwise, reading stops there with an error.
	SkipCorrupt bool
	// AcceptLoss lets commands read what a backup has, although it is known to lack something.
	AcceptLoss bool
	// ReadsOnce says that the reader won't get what a running mirror copies later. So an incomplete topic fails even then.
	ReadsOnce bool

	// MaxOpenFiles limits the number of files that are kept open. 0 means 256, or a quarter of the
	// process's limit if that is less.
	MaxOpenFiles int
	// IndexMemory limits the memory for indexes of segments, in bytes. 0 means 32 MiB.
	IndexMemory int64
	// DecodedMemory limits the memory for a cache of decompressed batches, in bytes. 0 means 8 MiB.
	DecodedMemory int64
	// DecodeBudget limits the memory that all readers together use to decompress batches, in bytes. A
	// batch that needs more is treated as damaged. 0 means 256 MB.
	DecodeBudget int64
	// KeyMemory limits the memory for indexes of keys, in bytes. Larger indexes are in temporary files,
	// in CacheDir if it is set. 0 means 96 MiB.
	KeyMemory int64
	// CacheDir is a directory for the text indexes of brokers' logs, so that the next start doesn't need to read
	// all records again. It must be outside the log directories. If it is empty, nothing is kept.
	CacheDir string
}
