package restore

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"klogfs/internal/base/usertext"
	"klogfs/internal/mirror"
	"klogfs/internal/mirror/aside"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
)

// findSetAside returns the log directories to restore. If the only selected topic was deleted, that is the copy that the mirror
// has set aside. If the mirror has a new topic with that name, others names the copies.
func findSetAside(opts Options) (dirs []string, others string, _ error) {
	warnOfDeletedEarly(opts)
	if len(opts.Backup) != 1 || len(opts.Topics.Include) != 1 {
		return opts.Backup, "", nil
	}
	root, name := opts.Backup[0], opts.Topics.Include[0]
	copies, sizes := copiesOf(root, name)
	described := make([]string, len(copies))
	for i, dir := range copies {
		described[i] = fmt.Sprintf("%s (%s)", usertext.ShellPath(dir), humanize.Bytes(sizes[i]))
	}
	switch others = strings.Join(described, " or "); {
	case len(copies) == 0:
		return opts.Backup, "", nil
	case exists(filepath.Join(root, layout.TopicPartition{Topic: name}.String())):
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
		entries, err := setAsideFrom(dir)
		if err != nil {
			opts.Warn(fmt.Sprintf("can't tell what the mirror has set aside: %v", err))
		}
		for _, line := range aside.Advise(slices.DeleteFunc(entries, func(e aside.Entry) bool { return !opts.Topics.Has(e.Topic) })) {
			opts.Warn("this restore lacks records: " + line)
		}
	}
}

// findDeletedEarly returns the directories with records that were deleted early, by their topics, as words of a shell.
func findDeletedEarly(backup []string) map[string][]string {
	dirs := map[string][]string{}
	for _, root := range backup {
		entries, _ := aside.List(disk.OS{}, root) // they are only for advice
		for _, e := range entries {
			if e.Reason == aside.DeletedEarly {
				dirs[e.Topic] = append(dirs[e.Topic], usertext.ShellPath(e.Dir))
			}
		}
	}
	return dirs
}

// setAsideFrom returns what was set aside from a backup. If that was itself set aside, these are the other directories of its topic.
func setAsideFrom(dir string) ([]aside.Entry, error) {
	root, ok := aside.Parent(disk.OS{}, dir)
	if !ok {
		return aside.List(disk.OS{}, dir)
	}
	own, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	entries, err := aside.List(disk.OS{}, root)
	return slices.DeleteFunc(entries, func(e aside.Entry) bool {
		return e.Dir == own || !exists(filepath.Join(own, layout.TopicPartition{Topic: e.Topic}.String()))
	}), err
}

// isDeletedTopic reports whether a directory that was set aside has a whole topic.
func isDeletedTopic(dir string) bool {
	return exists(filepath.Join(dir, layout.ClusterFile)) && !hasDeletedEarly(dir)
}

// copiesOf returns the directories in which a mirror has set a whole topic aside, the oldest first, and the sizes of their logs.
// Empty ones count only if there are no others: a client may have created the topic again.
func copiesOf(root, topic string) (dirs []string, sizes []uint64) {
	var empty string
	entries, _ := os.ReadDir(root) // opening the backup reports the errors of all these files
	for _, e := range entries {
		dir := filepath.Join(root, e.Name())
		if _, ok := layout.ParseAsideName(e.Name()); !ok ||
			!exists(filepath.Join(dir, layout.TopicPartition{Topic: topic}.String())) || !isDeletedTopic(dir) {
			continue
		}
		var size uint64
		logs, _ := fs.Glob(os.DirFS(dir), topic+"-*/*"+layout.SuffixLog)
		for _, log := range logs {
			if info, err := os.Stat(filepath.Join(dir, log)); err == nil {
				size += uint64(info.Size())
			}
		}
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

// adviseOfDeleted returns the end of a message that names the deleted topics that match some patterns, or "".
func adviseOfDeleted(root string, patterns []string) string {
	var names []string
	logs, _ := fs.Glob(os.DirFS(root), "*/*-0") // the pattern is valid
	for _, log := range logs {
		dir, name := filepath.Dir(log), strings.TrimSuffix(filepath.Base(log), "-0")
		_, setAside := layout.ParseAsideName(dir)
		if setAside && isDeletedTopic(filepath.Join(root, dir)) && !isInternal(name) && (mirror.Selection{Include: patterns}).Has(name) {
			names = append(names, name)
		}
	}
	if names == nil {
		return ""
	}
	return "; the mirror has set aside " + usertext.Summary(names) + ": restore each deleted topic with a command of its own, and --topic NAME"
}

// hasDeletedEarly reports whether a log directory has records that a mirror has set aside, because the cluster had deleted them
// early. The next such deletion adds records below the end of its logs.
func hasDeletedEarly(dir string) bool { return exists(filepath.Join(dir, layout.DeletedRecordsFile)) }

// lockedDir returns the directory whose lock the writer of a log directory holds.
func lockedDir(dir string) string {
	if root, ok := aside.Parent(disk.OS{}, dir); ok && hasDeletedEarly(dir) {
		return root
	}
	return dir
}
