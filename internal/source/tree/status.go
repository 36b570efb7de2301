package tree

import (
	"time"

	"klogfs/internal/kafka/quota"
	"klogfs/internal/source/activity"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/clean"
	"klogfs/logstore/config"
	"klogfs/logstore/keys"
	"klogfs/logstore/partition"
)

// Status describes a mount. In a container, PID is the number inside it.
type Status struct {
	PID      int       `json:"pid"`
	NodeID   int       `json:"nodeId"`
	LogDirs  []string  `json:"logDirs"`
	Writable bool      `json:"writable"`
	Started  time.Time `json:"started"`
	// AllowDelete is set if the mount has --allow-delete.
	AllowDelete bool `json:"allowDelete,omitzero"`
	// Selection is set if the mount has --topic or --exclude. It doesn't have the patterns, which may name hidden topics.
	Selection bool `json:"selection,omitzero"`
	// Stopped is set if no process writes to the log directories, so that their open transactions count as aborted.
	Stopped bool `json:"stopped,omitzero"`
	// Isolation and OnCorrupt are the mount's flags with these names.
	Isolation string `json:"isolation"`
	OnCorrupt string `json:"onCorrupt"`
	// AcceptLoss is set by --accept-loss.
	AcceptLoss bool `json:"acceptLoss,omitzero"`
	// Partitioner is empty unless the user has chosen one.
	Partitioner string `json:"partitioner,omitempty"`
	// Inotify reports whether new records make inotify events. If they don't, InotifyError is the reason.
	Inotify      bool   `json:"inotify"`
	InotifyError string `json:"inotifyError,omitempty"`
	Topics       int    `json:"topics"`
	Partitions   int    `json:"partitions"`
	Usage
	// DiskFull lists the log directories whose disks have no room for records.
	DiskFull []string `json:"diskFull,omitempty"`
	// UnreadableLogDirs lists the log directories that were unmounted, moved or emptied. raw/ can't be listed meanwhile.
	UnreadableLogDirs []UnreadableLogDir `json:"unreadableLogDirs,omitempty"`
	// Recovering is the number of partitions that are still being read after a start,
	// Recovery the progress.
	Recovering int                 `json:"recovering"`
	Recovery   *partition.Progress `json:"recovery,omitempty"`
	// Warming is the progress of loading the logs into the page cache.
	Warming *partition.Progress `json:"warming,omitempty"`
	// Sizing is the progress of measuring the sizes of all views.
	Sizing *partition.Progress `json:"sizing,omitempty"`
	// Measuring lists the views that klogfs has been measuring for over a second.
	Measuring []Measurement `json:"measuring,omitempty"`
	// Ignored lists the entries of the log directories that the mount doesn't show.
	Ignored []logstore.Ignored `json:"ignored"`
	// CleanupWaits is set in a copy of a store, while some topics have no retention and compaction.
	CleanupWaits *CleanupWaits `json:"cleanupWaits,omitempty"`
	// Retention is the last retention pass.
	Retention *logstore.RetentionPass `json:"retention,omitempty"`
	// Compaction is the last compaction that was requested.
	Compaction *clean.Summary `json:"compaction,omitempty"`
	// Mirror tells how far a mirror is behind its cluster.
	Mirror *status.Summary `json:"mirror,omitempty"`
	// Cluster describes the cluster that is mounted.
	Cluster *Cluster `json:"cluster,omitempty"`
	// Listen is set if the mount also serves Kafka's clients.
	Listen *Listening `json:"listen,omitempty"`
}

// UnreadableLogDir is a log directory that can't be read, with the reason.
type UnreadableLogDir struct {
	LogDir string `json:"logDir"`
	Error  string `json:"error"`
}

// CleanupWaits describes the topics whose retention and compaction wait.
type CleanupWaits struct {
	// Count is their number, and Topics has the first ten.
	Count  int      `json:"count"`
	Topics []string `json:"topics"`
	Reason string   `json:"reason"`
}

// CleanupWaitsOf describes the topics that wait, or returns nil if there are none.
func CleanupWaitsOf(topics []string) *CleanupWaits {
	const most = 10
	const reason = "this store is a copy: retention and compaction wait until a topic gets a record, " +
		"a shorter retention or a policy that deletes more, or until klogfs clean or compact"
	if len(topics) == 0 {
		return nil
	}
	return &CleanupWaits{Count: len(topics), Topics: topics[:min(len(topics), most)], Reason: reason}
}

// Listening describes where Kafka's clients connect, and those that have.
type Listening struct {
	Address  string `json:"address"`
	Protocol string `json:"securityProtocol"`
	// Addresses has the advertised address of each listener. Address is the first.
	Addresses []string `json:"addresses"`
	// Registry is the URL of --registry-listen.
	Registry string `json:"registry,omitzero"`
	activity.Endpoint
}

// TopicStatus describes a topic.
type TopicStatus struct {
	logstore.Topic
	Usage
	// Effective is the value that applies for each key, and who set it. It is unknown for
	// a broker's topic.
	Effective map[string]config.Value `json:"effective,omitempty"`
	// ConfigError is the reason if a cluster hasn't told the configuration.
	ConfigError string `json:"configError,omitempty"`
	// Refused is the last line that a writer to the topic refused.
	Refused *partition.RefusedLine `json:"refused,omitempty"`
	// Keys is the progress of reading the keys of a compacted topic.
	Keys *keys.Status `json:"keys,omitempty"`
}

// PartitionStatus describes a partition.
type PartitionStatus struct {
	partition.Status
	// ExactSizes tells which views have an exact size even for ls.
	ExactSizes map[string]bool `json:"exactSizes,omitempty"`
	// Measuring is like that of the root.
	Measuring []Measurement `json:"measuring,omitempty"`
	// Passthrough reports whether the kernel can read sealed segments without klogfs.
	Passthrough bool `json:"passthrough"`
	// ResidentBytes is how much of the log is in the page cache.
	ResidentBytes *int64 `json:"residentBytes,omitempty"`
	// Mirror tells how far the partition is behind its leader, if a mirror copies it.
	Mirror *status.Partition `json:"mirror,omitempty"`
}

// Usage is the size and state of some partitions, taken together.
type Usage struct {
	Segments int64 `json:"segments"`
	// Bytes is the length of their logs.
	Bytes int64 `json:"bytes"`
	// CorruptBatches is the number of damaged batches found since the mount.
	CorruptBatches int `json:"corruptBatches"`
	// Offline lists the partitions that can't be read or written.
	Offline []string `json:"offline"`
}

// Cluster describes a mounted cluster.
type Cluster struct {
	Address string `json:"address"`
	ID      string `json:"id"`
	Brokers int    `json:"brokers"`
	// TimeoutMs is how long an operation waits for the cluster.
	TimeoutMs int64 `json:"timeoutMs"`
	// These count since the store was opened.
	Fetches         int64 `json:"fetches"`
	FetchedBytes    int64 `json:"fetchedBytes"`
	ProducedBatches int64 `json:"producedBatches"`
	// CacheBytes is the size of the cache on disk, and CacheLimit the size up to which it grows.
	CacheBytes int64 `json:"cacheBytes"`
	CacheLimit int64 `json:"cacheLimit"`
	// Quotas has those that brokers have enforced since the store was opened.
	Quotas quota.List `json:"quotas,omitempty"`
	// Error is the reason if no broker answered when they were last asked for metadata.
	Error string `json:"error,omitempty"`
}

// A Measurement is a view that is being measured.
type Measurement struct {
	File string `json:"file"`
	// Program is the first one that waits, "" if klogfs can't see it.
	Program string    `json:"program"`
	Started time.Time `json:"started"`
	// LogBytes is about how much of the log must be read.
	LogBytes int64 `json:"logBytes"`
	Waiting  int   `json:"waiting"`
}

// End is the end of what can be read of a partition.
type End struct {
	TopicID   string `json:"topicId"`
	Partition int32  `json:"partition"`
	// Start is the log start offset, and Offset the end.
	Start  int64 `json:"start"`
	Offset int64 `json:"offset"`
	// Waiting is how many offsets after the end wait for an open transaction.
	Waiting int64 `json:"waiting,omitzero"`
	// Truncations has the new end of the log for each truncation that the store has seen, oldest first.
	Truncations []int64 `json:"truncations,omitempty"`
	// Error is the reason if Offset is unknown. If Temporary is set, another attempt may succeed.
	Error     string `json:"error,omitzero"`
	Temporary bool   `json:"temporary,omitzero"`
}

// FetchHeader describes the batches in a FetchFile.
type FetchHeader struct {
	// TopicID and the number of Truncations tell whether the batches are from the log that an End has described.
	TopicID     [16]byte
	Truncations int64
	// Next is the offset after the batches, and Size their size in bytes.
	Next, Size int64
	LogStart   int64
	// GapEnd is the offset after the last one of this fetch that the cleaner may have emptied, or 0.
	GapEnd int64
}

// Gaps is what log directories lack of their topics.
type Gaps struct {
	Partial []PartialTopic `json:"partial"`
	// Incomplete has the sorted topics that a mirror has never had all of.
	Incomplete []string `json:"incomplete"`
}

// A PartialTopic has partitions that are on other disks, or are being moved to this one.
type PartialTopic struct {
	Topic   string  `json:"topic"`
	ID      string  `json:"id"`
	Missing []int32 `json:"missing"`
	Copying []int32 `json:"copying"`
}
