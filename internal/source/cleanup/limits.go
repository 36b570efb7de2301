// Package cleanup tells whether retention or compaction would delete stored records. A mount and a server ask before they
// change a topic's configuration without --allow-delete. If the answer can't be known, it is yes.
package cleanup

import (
	"fmt"
	"math"
	"strings"

	"klogfs/batch"
	"klogfs/logstore/config"
)

const unlimited = math.MaxInt64

// A Limit lets a partition lose records if they are over maxAge milliseconds old, or if it has over maxBytes.
type Limit struct {
	// name is the subject of a sentence, such as "retention.ms=1000".
	name             string
	maxAge, maxBytes int64
}

func byAge(name string, ms int64) Limit { return Limit{name, ms, unlimited} }

// Concerns reports whether some changes have a key that decides which records stay.
func Concerns(changes map[string]string) bool {
	for key := range changes {
		switch key {
		case "cleanup.policy", "retention.ms", "retention.bytes", "remote.storage.enable",
			"delete.retention.ms", "min.cleanable.dirty.ratio", "min.compaction.lag.ms", "max.compaction.lag.ms":
			return true
		}
	}
	return false
}

// OfChange returns the limits that a change of a topic's configuration adds or tightens.
func OfChange(p config.Preview) []Limit {
	old := newRules(p.Defaults, p.Old)
	next := newRules(p.Defaults, p.New)
	if p.EndsWait { // the limits that the topic has had all along begin to apply, too
		old = keepAll
	}
	limits := next.retentionBeyond(old)
	if !isBeingRestored(p.Old) {
		limits = append(limits, next.compactionBeyond(old)...)
	}
	if old.isTiered && !next.isTiered {
		limits = append(limits, byAge("the end of tiered storage", 0))
	}
	return limits
}

// AnyTime is longer than the age of any record. Kafka 3 takes the largest number for "not set".
const AnyTime = "9223372036854775806"

// isBeingRestored reports whether klogfs restore holds a topic. It holds compaction back only until it has verified its records,
// and then gives the topic the settings that the backup has.
func isBeingRestored(own map[string]string) bool {
	return own["message.timestamp.before.max.ms"] == AnyTime
}

// OfPass returns the limits that begin to apply if the user starts retention or compaction for a topic. Only a topic that waits,
// as in a copy of a store, has any: the store applies the limits of other topics by itself.
func OfPass(p config.Preview) []Limit {
	p.EndsWait = p.Waits
	return OfChange(p)
}

// rules is the part of a topic's configuration that decides which records stay.
type rules struct {
	config.Topic
	// maxAge and maxBytes are the retention, or unlimited if it doesn't apply.
	maxAge, maxBytes int64
	// isAgeUnknown is set if maxAge is 0 because it may be anything.
	isAgeUnknown bool
	isTiered     bool
}

var keepAll = rules{maxAge: unlimited, maxBytes: unlimited}

func newRules(defaults config.Server, own map[string]string) rules {
	own = config.Normalize(own)
	r := keepAll
	r.Topic = config.NewTopic(defaults, own, batch.CodecNone)
	if r.Delete && r.RetentionMs >= 0 {
		r.maxAge = r.RetentionMs
	}
	if r.Delete && r.RetentionBytes >= 0 {
		r.maxBytes = r.RetentionBytes
	}
	r.isAgeUnknown = config.Effective(defaults, own)["retention.ms"].Value == ""
	r.isTiered = strings.EqualFold(own["remote.storage.enable"], "true")
	return r
}

// retentionBeyond returns the limits of retention that are tighter than those of the old rules.
func (r rules) retentionBeyond(old rules) (limits []Limit) {
	policy := ""
	if !old.Delete {
		policy = "cleanup.policy=delete with "
	}
	if r.maxAge < old.maxAge {
		name := fmt.Sprintf("retention.ms=%d", r.maxAge)
		if r.isAgeUnknown {
			name = "the brokers' default retention, which they don't tell,"
		}
		limits = append(limits, byAge(policy+name, r.maxAge))
	}
	if r.maxBytes < old.maxBytes {
		limit := Limit{fmt.Sprintf("%sretention.bytes=%d", policy, r.maxBytes), unlimited, r.maxBytes}
		if r.isTiered { // no request tells the size of what is in tiered storage
			limit = byAge(limit.name+" in tiered storage", 0)
		}
		limits = append(limits, limit)
	}
	return limits
}

// compactionBeyond returns the limits by which the cleaner removes records sooner than under the old rules.
func (r rules) compactionBeyond(old rules) (limits []Limit) {
	if !r.Compact {
		return nil
	}
	if !old.Compact {
		return []Limit{byAge("compaction", r.MinCompactionLagMs)}
	}
	add := func(key string, value any, age int64) {
		limits = append(limits, byAge(fmt.Sprintf("%s=%v", key, value), max(age, r.MinCompactionLagMs)))
	}
	if r.MinCompactionLagMs < old.MinCompactionLagMs {
		add("min.compaction.lag.ms", r.MinCompactionLagMs, 0)
	}
	if r.MinCleanableRatio < old.MinCleanableRatio {
		add("min.cleanable.dirty.ratio", r.MinCleanableRatio, 0)
	}
	if r.MaxCompactionLagMs < old.MaxCompactionLagMs {
		add("max.compaction.lag.ms", r.MaxCompactionLagMs, r.MaxCompactionLagMs)
	}
	if r.DeleteRetentionMs < old.DeleteRetentionMs {
		add("delete.retention.ms", r.DeleteRetentionMs, r.DeleteRetentionMs)
	}
	return limits
}
