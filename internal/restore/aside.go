package restore

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"klogfs/internal/backup/aside"
	"klogfs/internal/base/location"
	"klogfs/internal/base/usertext"
	"klogfs/internal/mirror"
	"klogfs/logstore/layout"
)

// findSetAside returns the log directories to restore. If the only selected topic was deleted, that is the copy that the mirror
// has set aside. If the mirror has a new topic with that name, others names the copies.
func findSetAside(opts Options) (dirs []string, others string, _ error) {
	warnOfDeletedEarly(opts)
	if len(opts.Backup) != 1 || len(opts.Topics.Include) != 1 {
		return opts.Backup, "", nil
	}
	m := opts.newMedium()
	root, name := opts.Backup[0], opts.Topics.Include[0]
	copies, sizes := m.copiesOf(root, name)
	if err := m.failure(); err != nil {
		return nil, "", err
	}
	described := make([]string, len(copies))
	for i, dir := range copies {
		described[i] = fmt.Sprintf("%s (%s)", shellDirs(dir), humanize.Bytes(sizes[i]))
	}
	switch others = strings.Join(described, " or "); {
	case len(copies) == 0:
		return opts.Backup, "", nil
	case m.hasTopic(root, name):
		opts.Warn(fmt.Sprintf("an earlier topic %s was deleted: to restore that one instead, give %s as the backup", name, others))
		return opts.Backup, others, nil
	case len(copies) > 1:
		return nil, "", fmt.Errorf("topic %s was deleted more than once: give %s as the backup", name, others)
	}
	opts.Warn(fmt.Sprintf("topic %s was deleted: restoring the copy in %s", name, others))
	return copies, "", nil
}

// warnOfDeletedEarly names the records of the selected topics that the restore leaves out, because the mirror has set them aside.
func warnOfDeletedEarly(opts Options) {
	for _, dir := range opts.Backup {
		entries, err := opts.newMedium().setAsideFrom(dir)
		if err != nil {
			opts.Warn(fmt.Sprintf("can't tell what the mirror has set aside: %v", err))
		}
		for i := range entries {
			entries[i].Flags = opts.SourceFlags
		}
		entries = slices.DeleteFunc(entries, func(e aside.Entry) bool { return !opts.Topics.Has(e.Topic) })
		for _, line := range aside.Advise(entries) {
			opts.Warn("this restore lacks records: " + line)
		}
		warnOfDeletedLater(opts, entries)
	}
}

// warnOfDeletedLater names the topics that the cluster still had at the time of a restore. findSetAside finds one that is named alone.
func warnOfDeletedLater(opts Options, entries []aside.Entry) {
	for _, e := range entries {
		wasLater := opts.Until != nil && e.Since.Unix() >= *opts.Until/1000
		if e.Reason == aside.DeletedTopic && wasLater && !slices.Equal(opts.Topics.Include, []string{e.Topic}) {
			opts.Warn(fmt.Sprintf("this restore lacks the topic %s that was deleted after that time: its backup is %s", e.Topic, shellDirs(e.Dir)))
		}
	}
}

// findDeletedEarly returns the directories with records that were deleted early, by their topics, as words of a shell.
func (m medium) findDeletedEarly(backup []string) map[string][]string {
	dirs := map[string][]string{}
	for _, root := range backup {
		entries, _ := aside.List(m.disk, root) // they are only for advice
		for _, e := range entries {
			if e.Reason == aside.DeletedEarly {
				dirs[e.Topic] = append(dirs[e.Topic], shellDirs(e.Dir)+m.flags)
			}
		}
	}
	return dirs
}

// setAsideFrom returns what was set aside from a backup. If that was itself set aside, these are the other directories of its topic.
func (m medium) setAsideFrom(dir string) ([]aside.Entry, error) {
	root, ok := aside.Parent(m.disk, dir)
	if !ok {
		return aside.List(m.disk, dir)
	}
	own, err := location.Abs(dir)
	if err != nil {
		return nil, err
	}
	entries, err := aside.List(m.disk, root)
	return slices.DeleteFunc(entries, func(e aside.Entry) bool {
		return e.Dir == own || !m.hasTopic(own, e.Topic)
	}), err
}

// isDeletedTopic reports whether a directory that was set aside has a whole topic.
func (m medium) isDeletedTopic(dir string) bool {
	return m.has(filepath.Join(dir, layout.ClusterFile)) && !m.hasDeletedEarly(dir)
}

// copiesOf returns the directories in which a mirror has set a whole topic aside, the oldest first, and the sizes of their logs.
// Empty ones count only if there are no others: a client may have created the topic again.
func (m medium) copiesOf(root, topic string) (dirs []string, sizes []uint64) {
	var empty string
	for _, dir := range m.deletedTopics(root) {
		if !m.hasTopic(dir, topic) {
			continue
		}
		size := m.sizeOf(dir, topic)
		if size == 0 {
			empty = dir
		} else {
			dirs, sizes = append(dirs, dir), append(sizes, size)
		}
	}
	if dirs == nil && empty != "" {
		return []string{empty}, []uint64{0}
	}
	return dirs, sizes
}

// deletedTopics returns the directories in which a mirror has set whole topics aside, the oldest of each topic first.
func (m medium) deletedTopics(root string) (dirs []string) {
	entries, _ := m.disk.ListDirs(root) // opening the backup reports the errors of all these files
	for _, e := range entries {
		dir := filepath.Join(root, e.Name)
		if _, isAside := layout.ParseAsideName(e.Name); isAside && m.isDeletedTopic(dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// partitionsIn returns the partitions in a log directory.
func (m medium) partitionsIn(dir string) (all []layout.TopicPartition) {
	entries, _ := m.disk.ListDirs(dir) // as in deletedTopics
	for _, e := range entries {
		if tp, err := layout.ParseTopicPartition(e.Name); err == nil {
			all = append(all, tp)
		}
	}
	return all
}

// hasTopic reports whether a log directory has the first partition of a topic. Only a listing tells the case of its name.
func (m medium) hasTopic(dir, topic string) bool {
	first := layout.TopicPartition{Topic: topic}
	return m.has(filepath.Join(dir, first.String())) && slices.Contains(m.partitionsIn(dir), first)
}

// sizeOf returns the size of a topic's logs in a log directory.
func (m medium) sizeOf(dir, topic string) (size uint64) {
	for _, tp := range m.partitionsIn(dir) {
		if tp.Topic != topic {
			continue
		}
		files, _ := m.disk.List(filepath.Join(dir, tp.String())) // as in deletedTopics
		for _, f := range files {
			if strings.HasSuffix(f.Name, layout.SuffixLog) {
				size += uint64(f.Size)
			}
		}
	}
	return size
}

func (m medium) has(path string) bool {
	_, err := m.disk.Stat(path)
	return err == nil
}

// adviseOfDeleted returns the end of a message that names the deleted topics that match some patterns, or "".
func (m medium) adviseOfDeleted(root string, patterns []string) string {
	var names []string
	for _, dir := range m.deletedTopics(root) {
		for _, tp := range m.partitionsIn(dir) {
			if tp.Partition == 0 && !isInternal(tp.Topic) && (mirror.Selection{Include: patterns}).Has(tp.Topic) {
				names = append(names, tp.Topic)
			}
		}
	}
	if names == nil {
		return ""
	}
	return "; the mirror has set aside " + usertext.Summary(names) + ": restore each deleted topic with a command of its own, and --topic NAME"
}

// hasDeletedEarly reports whether a log directory has records that a mirror has set aside, because the cluster had deleted them
// early. The next such deletion adds records below the end of its logs.
func (m medium) hasDeletedEarly(dir string) bool {
	return m.has(filepath.Join(dir, layout.DeletedRecordsFile))
}

// lockedDir returns the directory whose lock the writer of a log directory holds.
func (m medium) lockedDir(dir string) string {
	if root, ok := aside.Parent(m.disk, dir); ok && m.hasDeletedEarly(dir) {
		return root
	}
	return dir
}
