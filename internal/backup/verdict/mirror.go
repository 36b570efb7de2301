package verdict

import (
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/internal/backup/aside"
	"klogfs/internal/backup/status"
	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/mirror"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// mirrorFiles has the files at the root of a mirror.
type mirrorFiles struct {
	layout.Mirror
	missTimes
	dir string
	// status is nil if there is a statusErr.
	status    *status.Status
	statusErr error
	// description is empty if there is a descriptionErr.
	description    mirror.Description
	descriptionErr error
}

func readMirrorFiles(d disk.FS, dir string) (*mirrorFiles, error) {
	m := &mirrorFiles{dir: dir}
	file, err := layout.ReadFile(d, filepath.Join(dir, layout.MirrorFile))
	if err == nil {
		m.Mirror, err = layout.ParseMirror(file)
	}
	if err == nil {
		err = usertext.ParseJSON(file, &m.missTimes)
	}
	if err != nil {
		return nil, err
	}
	m.status, m.statusErr = status.Read(d, dir)
	file, m.descriptionErr = layout.ReadFile(d, filepath.Join(dir, layout.ClusterFile))
	if m.descriptionErr == nil {
		m.descriptionErr = usertext.ParseJSON(file, &m.description)
	}
	return m, nil
}

// describeMirror adds what the files of a mirror tell.
func (b *backup) describeMirror(v *Verdict) {
	m := b.mirror
	b.findMissed(v)
	b.findSetAside(v)
	if m.status != nil {
		b.takeAge(v)
	}
	if b.kind == SetAside {
		return
	}
	if v.AgeSeconds == nil {
		b.whyAgeless = m.whyAgeless()
		v.incomplete("", "caught up", "%s", b.whyAgeless)
	}
	if m.descriptionErr != nil {
		v.incomplete(layout.ClusterFile, "file", "the settings of the cluster and its topics are unknown: %v", m.descriptionErr)
	}
	if m.status != nil {
		b.reportStatus(v)
	}
}

func (b *backup) takeAge(v *Verdict) {
	logs := make(map[string]status.Log, len(b.logs))
	for _, log := range b.logs {
		logs[log.Name()] = log
	}
	s := b.mirror.status
	short := s.LimitTo(func(name string, _ int64) (status.Log, bool) { return logs[name], b.needsPartition(name) })
	v.noteNames("the logs of %s end before "+layout.MirrorStatusFile+" says, as in a copy of a running mirror: the age is that of their files", short)
	v.UpToDate = s.UpToDate.UTC()
	v.AgeSeconds = s.AgeSeconds
}

func (m *mirrorFiles) whyAgeless() string {
	const advice = ": run klogfs mirror until it has caught up"
	switch {
	case errors.Is(m.statusErr, fs.ErrNotExist):
		return "the mirror has no " + layout.MirrorStatusFile + advice
	case m.statusErr != nil:
		return m.statusErr.Error() + advice
	case m.status.Running:
		return "the mirror hasn't caught up yet"
	}
	return "the mirror isn't known to have ever had all its topics" + advice
}

// reportStatus adds the problems of the last run, and what it was told to do without.
func (b *backup) reportStatus(v *Verdict) {
	s := b.mirror.status
	for _, problem := range s.Problems {
		v.incomplete("", "status", "%s", problem)
	}
	if s.AllowsMissingSettings {
		v.noteNames("the mirror was told to do without the settings of %s", slices.Collect(maps.Keys(s.UnsavedSettings)))
	}
	var unfollowed, unset []string
	for _, name := range b.topicNames() {
		described, ok := b.mirror.description.Topics[name]
		if !b.follows(name) {
			unfollowed = append(unfollowed, name)
		} else if ok && described.Config == nil && !isInternal(name) {
			unset = append(unset, name)
		}
	}
	v.noteNames("these topics are no longer selected, and may be older: %s", unfollowed)
	v.noteNames("these groups are ahead of topics that are no longer selected, and a restore moves them back: %s", b.groupsAheadOf(unfollowed))
	if s.Selection == nil && unset != nil { // later releases have that among their problems
		v.incomplete("", "settings", "the mirror has never read the settings of %s: allow DescribeConfigs on them", usertext.Summary(unset))
	}
}

// groupsAheadOf returns the groups with an offset beyond the end of a log of some topics, whose names must be sorted.
func (b *backup) groupsAheadOf(topics []string) (groups []string) {
	ends := map[layout.TopicPartition]int64{}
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

func (b *backup) findSetAside(v *Verdict) {
	entries, err := aside.List(b.disk, b.mirror.dir)
	if err != nil {
		v.note("can't tell all that was set aside: %v", err)
	}
	for _, e := range entries {
		if !b.selects(e.Topic) {
			continue
		}
		e.Flags = b.flags
		v.SetAside = append(v.SetAside, Aside{Dir: location.Show(e.Dir), Topic: e.Topic, Reason: string(e.Reason), Offsets: e.Offsets, Until: e.Until, entry: e})
	}
}

// pollsGroups reports whether the backup's __consumer_offsets is the mirror's own, and no copy.
func (b *backup) pollsGroups() bool {
	if b.mirror == nil {
		return false
	}
	t := b.groupsTopic
	hasOwn := t != nil && strings.HasPrefix(t.ID, mirror.PolledPrefix) && t.ID != b.mirror.GroupsTopicID
	return hasOwn || b.mirror.status != nil && b.mirror.status.PollsGroups
}
