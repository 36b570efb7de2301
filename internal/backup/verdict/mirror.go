package verdict

import (
	"errors"
	"io/fs"
	"maps"
	"slices"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/layout"
)

// describeMirror adds what the files of a mirror tell.
func (b *examined) describeMirror(v *Verdict) {
	m := b.Mirror
	b.findMissed(v)
	b.findTombstonesInDoubt(v)
	b.findSetAside(v)
	if m.Status != nil {
		b.takeAge(v)
	}
	if b.Kind == backup.KindSetAside {
		return
	}
	if v.AgeSeconds == nil {
		b.whyAgeless = whyAgeless(m)
		v.incomplete("", "caught up", "%s", b.whyAgeless)
	}
	if m.DescriptionErr != nil {
		v.incomplete(layout.ClusterFile, "file", "the settings of the cluster and its topics are unknown: %v", m.DescriptionErr)
	}
	if m.Status != nil {
		b.reportStatus(v)
	}
}

func (b *examined) takeAge(v *Verdict) {
	logs := make(map[string]status.Log, len(b.logs))
	for _, log := range b.logs {
		logs[log.Name()] = log
	}
	s := b.Mirror.Status
	short := s.LimitTo(func(name string, _ int64) (status.Log, bool) { return logs[name], b.needsPartition(name) })
	v.noteNames("the logs of %s end before "+layout.MirrorStatusFile+" says, as in a copy of a running mirror: the age is that of their files", short)
	v.UpToDate = s.UpToDate.UTC()
	v.AgeSeconds = s.AgeSeconds
}

func whyAgeless(m *backup.Mirror) string {
	const advice = ": run klogfs mirror until it has caught up"
	switch {
	case errors.Is(m.StatusErr, fs.ErrNotExist):
		return "the mirror has no " + layout.MirrorStatusFile + advice
	case m.StatusErr != nil:
		return m.StatusErr.Error() + advice
	case m.Status.Running:
		return "the mirror hasn't caught up yet"
	}
	return "the mirror isn't known to have ever had all its topics" + advice
}

// reportStatus adds the problems of the last run, and what it was told to do without.
func (b *examined) reportStatus(v *Verdict) {
	s := b.Mirror.Status
	if s.Outage != nil {
		v.add(outageProblem(&s.Summary))
	}
	for _, problem := range status.OtherProblems(&s.Summary) {
		v.incomplete("", "status", "%s", problem)
	}
	for _, c := range status.Summarize(s.Pending) {
		effect, undo := status.Explain(c)
		v.note("the mirror will remove records: %s; to undo that, %s", effect, undo)
	}
	if s.AllowsMissingSettings {
		v.noteNames("the mirror was told to do without the settings of %s", slices.Collect(maps.Keys(s.UnsavedSettings)))
	}
	var unfollowed, unset []string
	for _, name := range b.topicNames() {
		if !b.follows(name) {
			unfollowed = append(unfollowed, name)
		} else if b.contents.LacksSettings(b.topics[name]) {
			unset = append(unset, name)
		}
	}
	v.noteNames("these topics are no longer selected, and may be older: %s", unfollowed)
	v.noteNames("these groups are ahead of topics that are no longer selected, and a restore moves them back: %s", b.groupsAheadOf(unfollowed))
	if s.Selection == nil && unset != nil { // later releases have that among their problems
		v.incomplete("", "settings", "the mirror has never read the settings of %s: allow DescribeConfigs on them", usertext.Summary(unset))
	}
}

// outageProblem returns the problem of a mirror whose cluster is unreachable.
func outageProblem(s *status.Summary) Problem {
	const toSync = time.Minute // UpToDate waits for a sync, or for the commit to a bucket
	wasCurrent := s.Records == 0 && s.Outage.Since.Sub(s.UpToDate) < toSync
	isShort := time.Since(s.Outage.Since) < leastToFollow
	return Problem{Kind: Incomplete, Text: status.OutageText(s), key: "status", mayPass: isShort, isOutage: wasCurrent}
}

// groupsAheadOf returns the groups with an offset beyond the end of a log of some topics, whose names must be sorted.
func (b *examined) groupsAheadOf(topics []string) (groups []string) {
	ends := map[naming.TopicPartition]int64{}
	for _, log := range b.logs {
		if _, ok := slices.BinarySearch(topics, log.TopicPartition().Topic); ok {
			ends[log.TopicPartition()] = log.EndOffset()
		}
	}
	for group, offsets := range b.groups {
		for tp, offset := range offsets {
			if end, ok := ends[tp]; ok && offset > end {
				groups = append(groups, group)
				break
			}
		}
	}
	slices.Sort(groups)
	return groups
}

func (b *examined) findSetAside(v *Verdict) {
	entries, err := aside.List(b.Disk(), b.Mirror.Dir)
	if err != nil {
		v.note("can't tell all that was set aside: %v", err)
	}
	for _, e := range entries {
		if !b.selects(e.Topic) {
			continue
		}
		e.Flags = b.Flags
		v.SetAside = append(v.SetAside, Aside{Dir: location.Show(e.Dir), Topic: e.Topic, Reason: string(e.Reason), Offsets: e.Offsets, Until: e.Until, entry: e})
	}
}

// pollsGroups reports whether the backup's __consumer_offsets is the mirror's own, and no copy.
func (b *examined) pollsGroups() bool {
	if b.Mirror == nil {
		return false
	}
	hasOwn := b.groupsTopic != nil && b.contents.IsPolled(b.groupsTopic)
	return hasOwn || b.Mirror.Status != nil && b.Mirror.Status.PollsGroups
}
