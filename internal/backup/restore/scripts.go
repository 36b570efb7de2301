package restore

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"klogfs/internal/backup/restore/access"
	"klogfs/internal/base/usertext"
)

// nameScripts chooses the names of the scripts in the targets. A broker ignores these files. Those of an earlier restore
// into an existing cluster may not have run yet, so they stay.
func (r *restore) nameScripts() {
	for n, suffix := 2, ".sh"; ; n, suffix = n+1, fmt.Sprintf("-%d.sh", n) {
		r.report.RetentionFile, r.report.GroupsFile = "enable-retention"+suffix, "commit-offsets"+suffix
		if !slices.ContainsFunc(r.targets, func(t *target) bool {
			return exists(filepath.Join(t.Dir, r.report.RetentionFile)) || exists(filepath.Join(t.Dir, r.report.GroupsFile))
		}) {
			return
		}
	}
}

// newScript begins a shell script that runs Kafka's tools with its own arguments.
func newScript(purpose string) *strings.Builder {
	var s strings.Builder
	fmt.Fprintf(&s, `#!/bin/sh
# %s
# It needs Kafka's tools in the PATH, and passes its arguments to them: --bootstrap-server HOST:PORT [--command-config FILE]
set -e
`, purpose)
	return &s
}

// retentionScript returns the content of Report.RetentionFile.
func (r *restore) retentionScript() string {
	topics := map[string][]string{} // by the flags that they need
	for _, name := range slices.Sorted(maps.Keys(r.topics)) {
		if flags := r.topics[name].retentionFlags(); flags != "" {
			topics[flags] = append(topics[flags], usertext.ScriptWord(name))
		}
	}
	script := newScript("Turns retention on again. The brokers then delete what is too old, for good.\n" +
		"# With --delete-config, a topic gets the default of the new brokers. Unless you have changed that, it is 7 days.")
	for _, flags := range slices.Sorted(maps.Keys(topics)) {
		fmt.Fprintf(script, "for topic in %s; do\n\tkafka-configs.sh \"$@\" --alter --topic \"$topic\"%s\ndone\n", strings.Join(topics[flags], " "), flags)
	}
	if len(r.groups) > 0 && !r.Existing {
		script.WriteString("# Restored offsets never expire. This commits them again, so that they do. Active groups do that themselves,\n" +
			"# so their errors are harmless. Other groups lose the metadata strings of their offsets.\n" +
			"kafka-consumer-groups.sh \"$@\" --reset-offsets --all-groups --all-topics --to-current --execute\n")
	}
	return usertext.Script(script.String())
}

// retentionFlags returns the flags of kafka-configs.sh that give the topic its retention back, or "" if it has that.
func (t *topic) retentionFlags() (flags string) {
	var set, unset []string
	for _, key := range retentionKeys {
		switch value, ok := t.oldValue(key); {
		case !t.hasRetention() || value == "-1":
		case ok:
			set = append(set, key+"="+value)
		default:
			unset = append(unset, key)
		}
	}
	if len(set) > 0 {
		flags += " --add-config " + usertext.ScriptWord(strings.Join(set, ","))
	}
	if len(unset) > 0 {
		flags += " --delete-config " + strings.Join(unset, ",")
	}
	return flags
}

// groupsScript returns the content of Report.GroupsFile.
func (r *restore) groupsScript() string {
	lines := map[string][]string{}
	for key, c := range r.groups {
		lines[key.group] = append(lines[key.group], fmt.Sprintf("%s,%d,%d\n", c.Topic, c.Partition, c.Offset))
	}
	script := newScript("Gives the groups the configurations and offsets that they had in the backup. Run it before their consumers start.")
	script.WriteString(commitFunction)
	for _, group := range slices.Sorted(maps.Keys(r.cluster.GroupConfigs)) {
		config := r.cluster.GroupConfigs[group]
		if len(config) == 0 || lines[group] == nil && r.readsOthers[group] {
			continue // a group that reads only other topics may be at work in the cluster
		}
		command := fmt.Sprintf(`kafka-configs.sh "$@" --alter %s --add-config %s || code=1`,
			usertext.ScriptWord("--group="+group), usertext.ScriptWord(access.ConfigList(config)))
		fmt.Fprintln(script, cmp.Or(usertext.RefuseNUL("group", group), command))
	}
	for _, group := range slices.Sorted(maps.Keys(lines)) {
		slices.Sort(lines[group])
		command := fmt.Sprintf("commit \"$@\" %s <<'END'\n%sEND", usertext.ScriptWord("--group="+group), strings.Join(lines[group], ""))
		fmt.Fprintln(script, cmp.Or(usertext.RefuseNUL("group", group), command))
	}
	script.WriteString("exit $code\n")
	return usertext.Script(script.String())
}

// commitFunction commits the offsets on its standard input. Kafka's tool reads its file twice, and exits with 0 after an error.
const commitFunction = `code=0 dir=$(mktemp -d)
trap 'rm -r "$dir"' EXIT
commit() {
	cat > "$dir/offsets.csv"
	kafka-consumer-groups.sh "$@" --reset-offsets --from-file "$dir/offsets.csv" --execute > "$dir/out" || code=1
	cat "$dir/out"
	if grep -q '^Error' "$dir/out"; then code=1; fi
}
`
