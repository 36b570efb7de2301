// Package status describes how far a mirror is behind its cluster. The mirror writes that to a file. Its readers
// compute the age, because a mirror that was killed can't say that it has stopped.
package status

import (
	"math"
	"time"

	"klogfs/internal/kafka/quota"
	"klogfs/logstore/layout"
)

// Status is the content of layout.MirrorStatusFile.
type Status struct {
	Summary
	// Partitions has the partitions that are being copied, by name.
	Partitions map[string]Partition `json:"partitions"`
	// UnsavedSettings has the reasons why the settings of topics are missing or outdated, by topic. They are Problems,
	// unless AllowsMissingSettings is set.
	UnsavedSettings map[string]string `json:"unsavedSettings,omitempty"`
	// SettingsRead is a time before this run last read and saved the settings and ACLs. Earlier releases don't write it.
	SettingsRead time.Time `json:"settingsRead,omitzero"`
	// GroupsMayBeAhead is set in a state of a bucket that hasn't waited for the records of some commits. It is a problem, too.
	GroupsMayBeAhead bool `json:"groupsMayBeAhead,omitempty"`
	// Readers is nil unless the mirror has polled the groups. Earlier releases don't write it.
	Readers *Readers `json:"readers,omitempty"`
	// LogStarts has the leaders' log start offsets that are above those of the copies, as in an archive, by partition. It is nil
	// if an earlier release wrote the status.
	LogStarts map[string]int64 `json:"logStarts,omitzero"`
}

// Summary describes the whole mirror.
type Summary struct {
	ClusterID string      `json:"clusterId"`
	Keep      layout.Keep `json:"keep"`
	Running   bool        `json:"running"`
	Updated   time.Time   `json:"updated"`
	// CaughtUp is set once all records were copied that the cluster had when the mirror started, while the settings
	// are saved, too. Read clears it if the mirror doesn't run.
	CaughtUp bool `json:"caughtUp"`
	// Finished is set if the last run was a single one, and has caught up.
	Finished bool `json:"finished,omitempty"`
	// UpToDate is a time before which the disk has every commit, and every record of the selected topics that wasn't
	// missed. It can be from an earlier run. It is zero if there is no such time.
	UpToDate time.Time `json:"upToDate,omitzero"`
	// AgeSeconds is the time since UpToDate, or nil if that is zero. Read computes it, and the file doesn't have it.
	AgeSeconds *float64 `json:"ageSeconds,omitempty"`
	// Selection has the topics that the last run was told to copy. It is nil if release 0.1.0 wrote the status.
	Selection *Selection `json:"selection,omitempty"`
	// PollsGroups is set if the offsets of groups are asked from the coordinators, and only for the copied topics.
	PollsGroups bool `json:"pollsGroups,omitempty"`
	// AllowsMissingSettings is set if the last run was told to do without the settings that it may not read.
	AllowsMissingSettings bool `json:"allowsMissingSettings,omitempty"`
	// Lag has the sums of records and bytes of all partitions, and their largest time.
	Lag
	// What has happened since the start: the bytes that were copied, the offsets that the cluster deleted before they
	// were copied, and the offsets that were removed because the cluster has lost them.
	CopiedBytes      int64 `json:"copiedBytes"`
	MissedOffsets    int64 `json:"missedOffsets"`
	TruncatedOffsets int64 `json:"truncatedOffsets"`
	// The offsets that the cluster has deleted early since the start: those that were set aside, and those that the
	// mirror has deleted, too.
	SetAsideOffsets     int64 `json:"setAsideOffsets"`
	DeletedEarlyOffsets int64 `json:"deletedEarlyOffsets"`
	// TombstonesInDoubt has the partitions of an archive that may have missed tombstones or transaction markers, also in earlier runs.
	TombstonesInDoubt []string `json:"tombstonesInDoubt,omitempty"`
	// Problems has what keeps the mirror from copying.
	Problems []string `json:"problems"`
	// Outage is set if no broker answers. The first of Problems then describes it. Releases before 0.4.0 don't write it.
	Outage *Outage `json:"outage,omitempty"`
	// Pending has the changes that will remove records, unless they are undone. They are no problems.
	Pending []Change `json:"pending,omitempty"`
	// Quotas has those that brokers have enforced since the start. They slow the mirror down, but are no problems.
	Quotas quota.List `json:"quotas,omitempty"`
	// Bucket is set if the mirror writes to a bucket. The other fields then describe what is committed.
	Bucket *Bucket `json:"bucket,omitempty"`
}

// Bucket describes how a mirror writes to a bucket.
type Bucket struct {
	// LastCommit is when the newest state was taken. It is zero before the first commit.
	LastCommit time.Time `json:"lastCommit,omitzero"`
	// SpoolBytes is the size of what waits on the local disk to be uploaded.
	SpoolBytes      int64 `json:"spoolBytes"`
	SpoolLimitBytes int64 `json:"spoolLimitBytes"`
}

// Lag tells how far a copy is behind.
type Lag struct {
	// Records is the number of offsets up to the last known end of the leader's log, and Bytes an estimate of their size.
	Records int64 `json:"lagRecords"`
	Bytes   int64 `json:"lagBytes"`
	// Seconds is the age from which on all records are in the copy. It also grows while the leader doesn't answer.
	Seconds float64 `json:"lagSeconds"`
}

// Seconds returns a duration in seconds, rounded to tenths.
func Seconds(d time.Duration) float64 { return math.Round(max(d, 0).Seconds()*10) / 10 }

// Duration returns Seconds.
func (l Lag) Duration() time.Duration { return time.Duration(l.Seconds * float64(time.Second)) }

// Partition describes the copy of a partition.
type Partition struct {
	// LogEndOffset is the end of the copy. HighWatermark is the leader's, or −1 until it has answered.
	LogEndOffset  int64 `json:"logEndOffset"`
	HighWatermark int64 `json:"highWatermark"`
	Lag
	// Missed has the offsets that the cluster deleted before they were copied, also in earlier runs.
	Missed []layout.OffsetRange `json:"missed,omitempty"`
	// Stopped is set by Read if the mirror doesn't run. The leader may then have more than HighWatermark.
	Stopped bool `json:"stopped,omitempty"`
	// Error is the reason if the partition isn't being copied.
	Error string `json:"error,omitempty"`
}
