package replay

import (
	"encoding/base64"
	"slices"
	"strings"

	"klogfs/internal/backup/restore/checklist"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
)

// A restore translates the offsets that groups have committed. It can't reach those that applications keep elsewhere.

// keepsOffsets reports whether each record has the same offset as in the backup, and so will the next one. A marker at the end of
// the log changes only the latter, but applications store that offset, too.
func (p *partition) keepsOffsets() bool {
	records := p.Earlier + max(p.Mark.Records, p.source.Records)
	isAlone := p.Mark.Offset <= p.Origin+records
	return p.OldOrigin == p.Origin && p.Origin+records == p.source.End && isAlone
}

// listApplications adds to the checklist what the changed offsets mean for applications.
func (r *replay) listApplications() {
	if r.IsDeletedEarly || r.IsLost { // for applications, these are new records
		return
	}
	changed := map[naming.TopicPartition]bool{}
	var topics []string
	for _, p := range r.parts {
		if !p.keepsOffsets() && !p.topic.isPurgedByDesign() {
			changed[p.TopicPartition] = true
			topics = append(topics, p.Topic)
		}
	}
	topics = slices.Compact(topics)
	if kept := len(filter(r.topics, func(t *topic) bool { return !t.isPurgedByDesign() })) - len(topics); kept > 0 {
		text := "the offsets of the records in " + usertext.Count(kept, "topic", "topics")
		r.report.Checklist.Add(checklist.Item{Kind: checklist.Same, Subject: "offsets", Text: text, Count: int64(kept)})
	}
	r.listNames(checklist.Differs, "offsets", topics, "the offsets of %s: Flink, Spark and others that store offsets outside of Kafka "+
		"need a restore to disks, and a GlobalKTable must be loaded anew")
	r.listStreams(changed, topics)
	r.listMetadata(changed)
}

// listStreams names the applications of Kafka Streams whose checkpoints may have changed offsets. A checkpoint has an offset for each
// store: that of its changelog topic, or of an input topic that serves as one.
func (r *replay) listStreams(changed map[naming.TopicPartition]bool, topics []string) {
	isStreams := map[string]bool{} // it has all groups
	var applications, unowned []string
	for _, c := range r.Commits {
		isStreams[c.Group] = isStreams[c.Group] || isStreamsMetadata(c.Metadata)
	}
	for _, c := range r.Commits {
		if isStreams[c.Group] && changed[c.TopicPartition] {
			applications = append(applications, c.Group)
		}
	}
	for _, topic := range topics {
		if !strings.HasSuffix(topic, "-changelog") {
			continue
		}
		owners := ownersOf(topic, isStreams)
		applications = append(applications, owners...)
		if len(owners) == 0 {
			unowned = append(unowned, topic)
		}
	}
	const remedy = "remove state.dir/APPLICATION.ID on every instance, or it computes wrong results from old offsets"
	r.listToDo("streamsState", applications, "delete the local state of each of these Kafka Streams applications: ", remedy)
	r.listToDo("changelogs", unowned, "delete the local state of each Kafka Streams application that owns ", remedy)
}

// listToDo adds a task for some names, if there are any.
func (r *replay) listToDo(subject string, names []string, task, advice string) {
	names = sortedSet(names)
	if len(names) > 0 {
		r.report.Checklist.Add(checklist.Item{Kind: checklist.ToDo, Subject: subject, Text: task + checklist.Words(names) + ": " + advice, Names: names})
	}
}

// ownersOf returns those of some groups that may own a topic APPLICATION-STORE-changelog. Both names can have dashes.
func ownersOf(changelog string, groups map[string]bool) (owners []string) {
	for i, c := range changelog {
		if _, exists := groups[changelog[:i]]; exists && c == '-' {
			owners = append(owners, changelog[:i])
		}
	}
	return owners
}

// isStreamsMetadata reports whether the metadata of a commit is that of Kafka Streams, which has only times. It is a version and
// the partition's time, in base64. Version 2 may add the times of processors.
func isStreamsMetadata(metadata string) bool {
	const size = 9
	b, err := base64.StdEncoding.DecodeString(metadata)
	return err == nil && (len(b) == size && b[0] == 1 || len(b) >= size && b[0] == 2)
}

// listMetadata names the groups whose commits have metadata that klogfs can't translate.
func (r *replay) listMetadata(changed map[naming.TopicPartition]bool) {
	var groups []string
	for _, c := range r.Commits {
		if changed[c.TopicPartition] && c.Metadata != "" && !isStreamsMetadata(c.Metadata) {
			groups = append(groups, c.Group)
		}
	}
	r.listToDo("commitMetadata", groups, "check the commit metadata of these groups, which is copied unchanged: ",
		"if it names offsets, as with Parallel Consumer, the group skips the wrong records, "+
			"so clear it with klogfs groups "+r.Arguments+" --group GROUP --all-topics --reset-offsets --to-current --execute")
}
