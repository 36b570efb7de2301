package replay

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
)

// writeScript saves a shell script, and returns its path. Without commands, it only removes that of an earlier run.
func (r *replay) writeScript(name, purpose string, commands []string) (string, error) {
	if len(commands) == 0 {
		return r.journal.saveFile(name, nil)
	}
	script := fmt.Sprintf(`#!/bin/sh
# %s
# It passes its arguments to klogfs: kafka://HOST:PORT [--command-config FILE]
code=0
%s
exit $code
`, purpose, strings.Join(commands, "\n"))
	return r.journal.saveFile(name, []byte(usertext.Script(script)))
}

// retentionScript returns the commands that turn retention on.
func (r *replay) retentionScript() (commands []string) {
	for _, t := range r.allTopics() {
		flags := ""
		retention := t.raisedPlan().Retention
		for _, key := range slices.Sorted(maps.Keys(retention)) {
			if value := retention[key]; value != nil {
				flags += " --config " + usertext.ScriptWord(key+"="+*value)
			} else {
				flags += " --delete-config " + key
			}
		}
		if flags != "" {
			commands = append(commands, fmt.Sprintf(`klogfs topic alter "$@" %s%s || code=1`, usertext.ScriptWord("--topic="+t.Name), flags))
		}
	}
	return commands
}

// groupsScript returns the commands that commit the offsets of the groups that were left alone.
func (r *replay) groupsScript(groups map[string][]*translation) (commands []string) {
	for _, group := range slices.Sorted(maps.Keys(r.report.Left)) {
		var offsets strings.Builder
		for _, t := range groups[group] {
			fmt.Fprintf(&offsets, "%s,%d,%d\n", t.Topic, t.Partition, t.new)
		}
		command := fmt.Sprintf("klogfs groups \"$@\" %s --reset-offsets --from-file /dev/stdin --execute <<'END' || code=1\n%sEND",
			usertext.ScriptWord("--group="+group), &offsets)
		commands = append(commands, cmp.Or(usertext.RefuseNUL("group", group), command))
	}
	return commands
}
