package restore

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/layout"
)

// findSetAside returns the log directories to restore. If the only selected topic was deleted, that is the newest copy that the
// mirror has set aside.
func findSetAside(opts Options) []string {
	if len(opts.Backup) != 1 || len(opts.Topics.Include) != 1 {
		return opts.Backup
	}
	root, name := opts.Backup[0], opts.Topics.Include[0]
	dir, at := newestAside(root, name)
	switch {
	case dir == "":
		return opts.Backup
	case exists(filepath.Join(root, layout.TopicPartition{Topic: name}.String())):
		opts.Warn(fmt.Sprintf("an earlier topic %s was deleted at %s: to restore that one instead, give %s as the backup", name, at.Format(time.RFC3339), usertext.ShellPath(dir)))
		return opts.Backup
	}
	opts.Warn(fmt.Sprintf("topic %s was deleted at %s: restoring the copy in %s", name, at.Format(time.RFC3339), usertext.ShellPath(dir)))
	return []string{dir}
}

// newestAside returns the newest directory in which a mirror has set a whole topic aside, or "".
func newestAside(root, topic string) (newest string, when time.Time) {
	entries, _ := os.ReadDir(root) // opening the backup reports the error
	for _, e := range entries {
		dir := filepath.Join(root, e.Name())
		if at, ok := layout.ParseAsideName(e.Name()); ok && at.After(when) &&
			exists(filepath.Join(dir, layout.TopicPartition{Topic: topic}.String())) && exists(filepath.Join(dir, layout.ClusterFile)) {
			newest, when = dir, at
		}
	}
	return newest, when
}
