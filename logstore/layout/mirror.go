package layout

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"time"

	"klogfs/internal/kafka/naming"
)

// Files at the root of a mirror: a log directory that is a copy of a cluster.
const (
	// MirrorFile marks the directory as a mirror. Its content is a Mirror.
	MirrorFile = "mirror.json"
	// ClusterFile has what the cluster knows besides its logs, such as ACLs.
	ClusterFile = "cluster.json"
	// MirrorStatusFile tells how far the mirror is behind.
	MirrorStatusFile = "status.json"
	// DeletedRecordsFile is only in a directory with records that the cluster has deleted early. It says which they are.
	DeletedRecordsFile = "deleted-records.json"
)

// OtherHistoryFile marks a partition of a mirror whose leader was found to have other records. It is empty.
const OtherHistoryFile = "other-history"

// BookmarkFile has the state of the producers of a mirror's partition at a recent offset.
const BookmarkFile = "producer-bookmark"

// MirrorVersion is the version of MirrorFile that this code reads and writes.
const MirrorVersion = 1

// Mirror is the content of MirrorFile.
type Mirror struct {
	Version   int    `json:"version"`
	ClusterID string `json:"clusterId"`
	Keep      Keep   `json:"keep"`
	// SetAsideMs is for how many milliseconds the mirror keeps what it sets aside. It is nil in a mirror that began
	// before it could be chosen. Such a mirror doesn't set aside records that the cluster deletes early.
	SetAsideMs *int64 `json:"setAsideMs,omitempty"`
	// GroupsTopicID is the ID of the cluster's GroupsTopic, even if that isn't copied. It is empty until it is known.
	GroupsTopicID string `json:"groupsTopicId,omitempty"`
	// Missed has the offsets that the cluster deleted before they were copied, by topic ID and partition.
	Missed map[string]map[int32][]OffsetRange `json:"missed,omitempty"`
	// Incomplete has the topics that the mirror has never had all of, also those without a log yet. Releases up to 0.4.0 leave it nil.
	Incomplete []string `json:"incomplete,omitzero"`
}

// defaultSetAside is how long a mirror keeps what it has set aside, unless it was told otherwise.
const defaultSetAside = 7 * 24 * time.Hour

// KeepsEarly returns how long records stay set aside that the cluster has deleted early. An archive has already kept
// them for Keep by then. A mirror without SetAsideMs has such records only if an older release has dropped that field.
func (m Mirror) KeepsEarly() time.Duration {
	if m.SetAsideMs == nil {
		return defaultSetAside
	}
	const most = math.MaxInt64 / int64(time.Millisecond)
	return time.Duration(min(max(*m.SetAsideMs, 0), most)) * time.Millisecond
}

// KeepsAside returns how long a deleted topic stays set aside, and records that the cluster has lost.
func (m Mirror) KeepsAside() time.Duration {
	return max(m.KeepsEarly(), time.Duration(m.Keep))
}

// Retention is what the configuration of a topic lets a cluster delete.
type Retention struct {
	// Ms is retention.ms, and Bytes is retention.bytes. Both are −1 if cleanup.policy lacks delete.
	Ms    int64 `json:"ms"`
	Bytes int64 `json:"bytes"`
	// Compact is set if cleanup.policy has compact.
	Compact bool `json:"compact,omitempty"`
	// Until is when a mirror saw that it was replaced. It is zero for the present one.
	Until time.Time `json:"until"`
}

// LateCompaction is the last change of cleanup.policy that has turned compaction on.
type LateCompaction struct {
	// Since is when a mirror saw the change, and Before is the policy until then.
	Since  time.Time `json:"since"`
	Before string    `json:"before"`
	// Started is set once the mirror may compact its copy.
	Started bool `json:"started,omitempty"`
}

// OffsetRange is the offsets from From up to, but not including, To.
type OffsetRange struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
}

// ParseMirror decodes the content of MirrorFile.
func ParseMirror(file []byte) (Mirror, error) {
	var m Mirror
	if err := json.Unmarshal(file, &m); err != nil {
		return m, fmt.Errorf("parse %s: %w", MirrorFile, err)
	}
	if m.Version != MirrorVersion {
		return m, fmt.Errorf("%s has version %d, this klogfs knows %d", MirrorFile, m.Version, MirrorVersion)
	}
	return m, nil
}

// Keep is the age up to which a mirror keeps records that the cluster has deleted or cleaned.
type Keep time.Duration

// The least and the most that a mirror can keep.
const (
	KeepCluster Keep = 0
	KeepForever Keep = math.MaxInt64
)

// String returns "cluster", "forever" or a duration.
func (k Keep) String() string {
	switch k {
	case KeepCluster:
		return "cluster"
	case KeepForever:
		return "forever"
	}
	return time.Duration(k).String()
}

// MarshalText returns the same as String.
func (k Keep) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText parses what String returns.
func (k *Keep) UnmarshalText(text []byte) error {
	switch age, err := time.ParseDuration(string(text)); {
	case string(text) == KeepCluster.String():
		*k = KeepCluster
	case string(text) == KeepForever.String():
		*k = KeepForever
	case err == nil && age > 0:
		*k = Keep(age)
	default:
		return fmt.Errorf("%q is not cluster, forever or a duration", text)
	}
	return nil
}

// Parts of the name of a directory with records that were set aside. A broker refuses to start if its log
// directory has an unknown directory, but it ignores one that is named like a partition with this suffix
// (UnifiedLog.logStrayDirName).
const (
	asideSuffix = "-stray"
	asideTime   = "20060102T150405Z"
)

// AsideName returns the name of a directory for records that a mirror sets aside at a time. The name of a long
// topic is shortened.
func AsideName(tp naming.TopicPartition, at time.Time) string {
	const longest = 200
	tp.Topic = tp.Topic[:min(len(tp.Topic), longest)]
	return tp.String() + "." + at.UTC().Format(asideTime) + asideSuffix
}

// ParseAsideName returns the time in a name that AsideName has returned. ok is false for any other name.
func ParseAsideName(name string) (at time.Time, ok bool) {
	rest, ok := strings.CutSuffix(name, asideSuffix)
	dot := strings.LastIndexByte(rest, '.')
	if !ok || dot < 0 {
		return at, false
	}
	_, err := ParseTopicPartition(rest[:dot])
	if err == nil {
		at, err = time.Parse(asideTime, rest[dot+1:])
	}
	return at, err == nil
}
