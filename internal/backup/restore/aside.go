package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/internal/base/usertext"
	"klogfs/internal/source/status"
)

// findSetAside returns the log directories to restore. If the only selected topic was deleted, that is the copy that the mirror
// has set aside. If the mirror has a new topic with that name, others names the copies.
func findSetAside(opts Options) (dirs []string, others string, _ error) {
	warnOfDeletedEarly(opts)
	if len(opts.Backup) != 1 || len(opts.Topics.Include) != 1 {
		return opts.Backup, "", nil
	}
	m := opts.Medium
	root, name := opts.Backup[0], opts.Topics.Include[0]
	copies, sizes := m.CopiesOf(root, name)
	if err := m.Failure(); err != nil {
		return nil, "", err
	}
	described := make([]string, len(copies))
	for i, dir := range copies {
		described[i] = fmt.Sprintf("%s (%s)", shellDirs(dir), humanize.Bytes(sizes[i]))
	}
	switch others = strings.Join(described, " or "); {
	case len(copies) == 0:
		return opts.Backup, "", nil
	case m.HasTopic(root, name):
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
		entries, err := opts.Medium.SetAsideFrom(dir)
		if err != nil {
			opts.Warn(fmt.Sprintf("can't tell what the mirror has set aside: %v", err))
		}
		for i, e := range entries {
			entries[i].Flags = opts.Medium.Flags
			if name := opts.Rename[e.Topic]; name != "" && !e.Compacted {
				entries[i].Flags += " " + usertext.ShellWord("--rename="+e.Topic+"="+name)
			}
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
func findDeletedEarly(m backup.Medium, roots []string) map[string][]string {
	dirs := map[string][]string{}
	for _, root := range roots {
		entries, _ := aside.List(m.Disk(), root) // they are only for advice
		for _, e := range entries {
			if e.Reason == aside.DeletedEarly {
				dirs[e.Topic] = append(dirs[e.Topic], shellDirs(e.Dir)+m.Flags)
			}
		}
	}
	return dirs
}

// adviseOfDeleted returns the end of a message that names the deleted topics that match some patterns, or "".
func adviseOfDeleted(m backup.Medium, root string, patterns []string) string {
	selection := status.Selection{Include: patterns}
	names := slices.DeleteFunc(m.DeletedTopicNames(root), func(name string) bool { return !selection.Has(name) })
	if len(names) == 0 {
		return ""
	}
	return "; the mirror has set aside " + usertext.Summary(names) + ": restore each deleted topic with a command of its own, and --topic NAME"
}
