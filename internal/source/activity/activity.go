// Package activity describes the state of all partitions of a store at one moment. A mount serves that as JSON, and
// klogfs top computes rates from the difference between two samples.
package activity

import (
	"time"

	"klogfs/internal/mirror/status"
	"klogfs/logstore/partition"
)

// Unknown stands for a number that a store can't tell.
const Unknown = -1

// Kind is the kind of a store.
type Kind string

// The kinds of stores.
const (
	// Store is a store that the sampling process writes to.
	Store Kind = "store"
	// LogDir is a log directory of a broker or of klogfs that is only read.
	LogDir  Kind = "log directory"
	Mirror  Kind = "mirror"
	Cluster Kind = "cluster"
)

// Sample is the state of a store.
type Sample struct {
	Kind Kind `json:"kind"`
	// Mounted reports whether the sample comes from a mount. Only a mount counts reads.
	Mounted bool `json:"mounted"`
	// Started tells processes apart: counters and IDs can be compared only if it is equal. Elapsed is the time
	// since then on a clock that is never set.
	Started time.Time     `json:"started"`
	Elapsed time.Duration `json:"elapsedNanoseconds"`
	// HasCommits is false while the commits of the consumer groups are unknown. CommitsAge is how much
	// earlier than the logs they were read.
	HasCommits bool            `json:"hasCommits"`
	CommitsAge time.Duration   `json:"commitsAgeNanoseconds"`
	Cleaner    *Cleaner        `json:"cleaner,omitempty"`
	Mirror     *status.Summary `json:"mirror,omitempty"`
	// Problems has what is wrong with the store as a whole.
	Problems []string `json:"problems,omitempty"`
	// Partitions is sorted by topic and number.
	Partitions []Partition `json:"partitions"`
}

// Cleaner is what the cleaner of a Store has done since the start.
type Cleaner struct {
	Passes     int64 `json:"passes"`
	FreedBytes int64 `json:"freedBytes"`
}

// Partition is the state of a partition.
type Partition struct {
	Topic  string `json:"topic"`
	Number int32  `json:"partition,omitzero"`
	// ID changes if the partition is deleted and created again.
	ID uint32 `json:"id"`
	// End is the log end offset or, in a cluster, the high watermark. Bytes is the size of the log, and AddedBytes
	// counts the bytes that were appended to it. Each can be Unknown.
	End        int64 `json:"end,omitzero"`
	Bytes      int64 `json:"bytes,omitzero"`
	AddedBytes int64 `json:"addedBytes,omitzero"`
	// ReadRecords and ReadBytes count what programs have read through the mount since the first sample.
	ReadRecords int64    `json:"readRecords,omitzero"`
	ReadBytes   int64    `json:"readBytes,omitzero"`
	Commits     []Commit `json:"commits,omitempty"`

	// Recovery is set while the log is being opened.
	Recovery *partition.Progress `json:"recovery,omitempty"`
	// Cleaning is set while the cleaner works on the log. CleanedTo is the offset below which it is compacted.
	Cleaning  bool  `json:"cleaning,omitzero"`
	CleanedTo int64 `json:"cleanedTo,omitzero"`
	// These are the same as in the partition's status.json.
	Uncleanable    string            `json:"uncleanable,omitzero"`
	Offline        string            `json:"offline,omitzero"`
	CorruptBatches int               `json:"corruptBatches,omitzero"`
	Mirror         *status.Partition `json:"mirror,omitempty"`
}

// Commit is the offset that a consumer group has committed.
type Commit struct {
	Group  string `json:"group"`
	Offset int64  `json:"offset"`
}

// Record is the beginning of a record.
type Record struct {
	Offset int64 `json:"offset"`
	// Timestamp is in milliseconds since 1970, −1 for none.
	Timestamp int64 `json:"timestamp"`
	// Key and Value have at most MaxPreview bytes, and are nil for null. ValueBytes is the size of the whole value.
	Key        []byte `json:"key"`
	Value      []byte `json:"value"`
	ValueBytes int64  `json:"valueBytes"`
	// Error is the reason if the record wasn't read.
	Error string `json:"error,omitzero"`
}

// MaxPreview is how many bytes of a key or a value a Record has.
const MaxPreview = 256
