// Package tree has the names and the formats of those files of a mount that commands use. Package fs serves them, and
// package mounted uses them. A change needs a new Version.
package tree

// Entries of the root.
const (
	// StatusFile has a Status. That of a topic has a TopicStatus, and that of a partition a PartitionStatus.
	StatusFile = "status.json"
	// SampleFile has an activity.Sample.
	SampleFile = "activity.json"
	// ErrorsFile has a line for each of the last requests that have failed: its time, the file, a colon and the reason.
	ErrorsFile = "errors"
	// ControlFile starts one of Passes.
	ControlFile = "control"
	// SizesFile measures all views when it is read. It isn't listed, because programs that read a whole tree would wait
	// for it. It can be read on every mount, also if nothing can be written there.
	SizesFile = "sizes"
	// RequestFile takes a TopicRequest in each line. It isn't listed.
	RequestFile = "topic-request"

	RawDir    = "raw"
	TopicsDir = "topics"
	GroupsDir = "groups"
)

// Entries of a topic.
const (
	ConfigFile = "config"
	// EndsFile has a list of Ends as JSON. Only the mount of a cluster has it.
	EndsFile = "ends.json"
)

// Entries of a partition.
const (
	LogStartFile = "log-start-offset"
	// LinesFile takes values, and BatchFile record batches.
	LinesFile = "write"
	BatchFile = "write.batch"
	// StableEndFile has the last stable offset. It exists only if the partition's views may go on behind an open transaction.
	// klogfs follow reads it in mounts of any Version, so it must not change.
	StableEndFile = "last-stable-offset"
	// NewestFile has a list of activity.Records.
	NewestFile = "newest.json"
	// FetchFile is in the mount of a cluster, which has no RawDir. The position of the first read is the offset to fetch.
	// From there on, the open file has a FetchHeader in big-endian order, and the batches. A file for each offset would be
	// simpler, but the kernel would remember millions of them.
	FetchFile = "fetch"
	// FetchOneFile is like it, but fetches only about one batch.
	FetchOneFile = "fetch-one"
)

// A TopicRequest changes a topic in one step, which mkdir can't. One of the first three fields names the topic.
type TopicRequest struct {
	// Create creates a topic with Partitions and Config.
	Create string `json:"create,omitzero"`
	// Grow adds partitions until it has Partitions.
	Grow string `json:"grow,omitzero"`
	// Check fails if the topic would refuse a change of its configuration. It changes nothing.
	Check      string            `json:"check,omitzero"`
	Partitions int32             `json:"partitions"`
	Config     map[string]string `json:"config,omitempty"`
}

// Passes describes what a store does from time to time, and at once if its name is written to ControlFile.
const Passes = "clean\tapply retention now\ncompact\tclean the logs of compacted topics\n"

// OffsetsFile is a hidden file in a group's directory, with its offsets as JSON, by the names of the partitions. Reading each
// partition's file instead would ask a cluster several times for each.
const OffsetsFile = ".offsets"

// CommitFile is a hidden file beside it. Each line has offsets in the same form, which it commits together.
const CommitFile = ".commit"

// ExpiresFile is a hidden file beside it, in the mount of a cluster. It has true if Kafka will delete the group's offsets, whatever
// is committed.
const ExpiresFile = ".expires"

// MostCommitBytes is the length of the longest line of CommitFile.
const MostCommitBytes = 1 << 20

// SetAsideFile is a hidden file at the root, if a mount shows a bucket or only some topics of a mirror. It tells klogfs cat what
// the mirror has set aside, because the user of such a mount may have no access to the mirror.
const SetAsideFile = ".set-aside"

// GapsFile is a hidden file at the root, if a mount shows only some topics of log directories. It has their Gaps.
const GapsFile = ".gaps"
