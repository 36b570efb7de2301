package restore

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
)

// createCommand returns the lines of a script that create the topic.
//
// kafka-topics.sh takes no empty value. So a topic with an empty cleanup.policy begins with settings that also keep all records.
// It keeps those if the cluster refuses the empty policy. A topic that exists stays as it is.
func (t *topic) createCommand() string {
	config := t.firstConfig()
	if t.hasRetention() || t.compacted() {
		return t.createWith(config) + "\n"
	}
	config["cleanup.policy"] = "delete"
	set := "cleanup.policy=[]"
	var unset []string
	for _, key := range retentionKeys {
		if value, ok := config[key]; ok {
			set += "," + key + "=" + value
		} else {
			unset = append(unset, key)
		}
		config[key] = "-1"
	}
	flags := "--add-config " + usertext.ScriptWord(set)
	if len(unset) > 0 {
		flags += " --delete-config " + strings.Join(unset, ",")
	}
	return fmt.Sprintf(createWithEmptyPolicy, t.createWith(config), usertext.ScriptWord(t.name), flags)
}

const createWithEmptyPolicy = `said=$(%[1]s) || { echo "$said"; exit 1; }
echo "$said"
case $said in *'Created topic'*)
	kafka-configs.sh "$@" --alter --topic %[2]s %[3]s ||
		echo topic %[2]s 'has unlimited retention instead of an empty cleanup.policy' >&2
esac
`

func (t *topic) createWith(config map[string]string) string {
	command := fmt.Sprintf(`kafka-topics.sh "$@" --create --if-not-exists --topic %s --partitions %d`, usertext.ScriptWord(t.name), t.partitions)
	for _, key := range slices.Sorted(maps.Keys(config)) {
		command += " --config " + usertext.ScriptWord(key+"="+config[key])
	}
	return command
}
