package verdict

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/base/timestamp"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/inventory"
	"klogfs/logstore/partition"
)

// describe returns what the backup itself tells.
func (b *examined) describe() *Verdict {
	v := &Verdict{Kind: b.Kind, Groups: b.countGroups(), OnlyTopics: b.only, SetAside: []Aside{}}
	v.Problems = append([]Problem{}, b.Problems...)
	v.Notes = []string{}
	b.noteUse(v)
	v.Topics = len(slices.DeleteFunc(b.topicNames(), coordinator.IsStateTopic))
	if n := len(b.ClusterIDs); n > 0 {
		v.ClusterID = b.ClusterIDs[n-1] // as for klogfs serve
	}
	if b.Kind == backup.KindBroker && len(b.ClusterIDs) > 1 {
		v.incomplete("", "clusters", "the directories belong to several clusters: %s", usertext.Summary(b.ClusterIDs))
	}
	b.findMissingLogs(v)
	if b.Mirror != nil {
		b.describeMirror(v)
	}
	if b.Kind != backup.KindMirror && v.UpToDate.IsZero() {
		b.findNewestRecord(v)
	}
	return v
}

// findMissingLogs reports the partitions that the backup knows of, but doesn't have.
func (b *examined) findMissingLogs(v *Verdict) {
	needed := map[string]*inventory.Topic{}
	maps.Copy(needed, b.topics)
	if b.groupsTopic != nil {
		needed[naming.GroupsTopic] = b.groupsTopic
	}
	var missing []string
	for name, t := range needed {
		for _, number := range t.Missing() {
			missing = append(missing, naming.TopicPartition{Topic: name, Partition: number}.String())
		}
	}
	switch {
	case missing == nil:
	case b.Kind == backup.KindBroker:
		v.incomplete("", "logs", "other disks have %s", usertext.Summary(missing))
	default:
		v.incomplete("", "logs", "there is no directory for %s", usertext.Summary(missing))
	}
}

// findNewestRecord sets the age of a backup without a status. The times of its files would be those of the last copy.
func (b *examined) findNewestRecord(v *Verdict) {
	if b.Kind == backup.KindBroker && b.Nodes > 1 {
		b.whyAgeless = "the disks of several brokers have no common age: check each broker's on their own"
		return
	}
	b.whyAgeless = "it has no status, and no record with a past timestamp"
	for _, log := range b.logs {
		if !b.selects(log.TopicPartition().Topic) {
			continue
		}
		if at := lastTimestamp(log); at.After(v.NewestRecord) {
			v.NewestRecord = at
		}
	}
	if !v.NewestRecord.IsZero() {
		v.AgeSeconds = new(status.Seconds(time.Since(v.NewestRecord)))
	}
}

// lastTimestamp returns the newest timestamp at the end of a log. It is zero if there is none, or if the producer's clock was
// ahead: such a record would keep the backup young.
func lastTimestamp(log *partition.Log) time.Time {
	const clockSkew = time.Minute
	for _, s := range slices.Backward(log.Segments()) {
		if s.Size() == 0 {
			continue
		}
		newest, err := s.MaxTimestamp()
		latest := status.Earlier(log.ModTime(), time.Now()).Add(clockSkew)
		if err == nil && newest > 0 && newest <= latest.UnixMilli() {
			return time.UnixMilli(newest).UTC()
		}
		break
	}
	return time.Time{}
}

// judgeAge adds a problem unless the backup is known to be young enough.
func (v *Verdict) judgeAge(most time.Duration, whyAgeless string) {
	switch {
	case most == 0:
	case v.AgeSeconds == nil:
		v.add(Problem{Kind: Old, Text: "the age of the backup is unknown: " + whyAgeless, key: "age", mayPass: v.Kind == backup.KindMirror})
	case v.age() > most:
		v.add(Problem{Kind: Old, Text: fmt.Sprintf("%s, but --max-age is %s", v.ageText(), durationText(most)), key: "age"})
	}
}

func (v *Verdict) age() time.Duration {
	return time.Duration(*v.AgeSeconds * float64(time.Second)).Round(time.Millisecond)
}

func dateText(t time.Time) string { return timestamp.Date(t.UnixMilli()) }
