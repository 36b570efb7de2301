package cli

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/base/lazy"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/config"
)

// settingStart matches what comes before a setting's value in --topic. Values can have commas and colons, but no equals sign.
var settingStart = lazy.Regexp(`[:,]([^:,=]*)=`)

// cutSettings returns what a value of --topic has before its settings, and the settings.
func cutSettings(value string) (head string, settings map[string]string, _ error) {
	texts := settingStart().Split(value, -1)
	settings = map[string]string{}
	for i, match := range settingStart().FindAllStringSubmatch(value, -1) {
		key := strings.TrimSpace(match[1])
		if key == "" {
			return "", nil, fmt.Errorf("%q lacks the key before its equals sign", match[0]+texts[i+1])
		}
		if _, repeated := settings[key]; repeated {
			return "", nil, fmt.Errorf("%s is given twice", key)
		}
		settings[key] = texts[i+1]
	}
	settings = config.Normalize(settings)
	return texts[0], settings, config.ValidateTopic(settings)
}

// splitTopics splits the variable for --topic at the commas that don't belong to a topic's settings.
func splitTopics(list string) (topics []string) {
	for part := range strings.SplitSeq(list, ",") {
		last := len(topics) - 1
		if last >= 0 && continuesSettings(topics[last], part) {
			topics[last] += "," + part
		} else {
			topics = append(topics, part)
		}
	}
	return topics
}

// continuesSettings reports whether the part after a comma is another setting of a topic, or an item of its last setting.
func continuesSettings(topic, part string) bool {
	word, _, _ := strings.Cut(strings.TrimSpace(part), ":")
	if strings.Contains(word, "=") {
		return true
	}
	keys := settingStart().FindAllStringSubmatch(topic, -1)
	if len(keys) == 0 {
		return false
	}
	switch key := strings.TrimSpace(keys[len(keys)-1][1]); {
	case key == "cleanup.policy": // a mistyped policy must be refused, and not become a topic
		return usertext.NearMiss(word, []string{"compact", "delete"}) != ""
	case strings.HasSuffix(key, ".throttled.replicas"):
		return wholeNumber().MatchString(word)
	}
	return false
}

// checkSettings returns an error if an existing topic lacks a wanted setting. A change could delete records, so it is not made
// in passing.
func (t wantedTopic) checkSettings(has map[string]config.Value) error {
	for _, key := range slices.Sorted(maps.Keys(t.config)) {
		if slices.Equal(sortedItems(has[key].Value), sortedItems(t.config[key])) {
			continue
		}
		return fmt.Errorf("--topic %s: the topic exists with %s=%s: leave out the setting, or first run klogfs topic alter LOGDIR --topic %s --config %s",
			t.name, key, has[key].Value, t.name, usertext.ShellWord(key+"="+t.config[key]))
	}
	return nil
}

// sortedItems makes compact,delete equal to delete, compact.
func sortedItems(value string) []string {
	items := strings.Fields(strings.ReplaceAll(value, ",", " "))
	slices.Sort(items)
	return slices.Compact(items)
}
