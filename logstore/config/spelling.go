package config

import (
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
)

// words are the values that aren't numbers, as Kafka spells them.
var words = []string{"true", "false", "delete", "compact", "producer", "uncompressed", "none", "gzip", "snappy", "lz4", "zstd", "CreateTime", "LogAppendTime"}

// Normalize returns the settings of a topic or a server as a store takes them: without spaces around values, and with
// words such as TRUE or Compact in Kafka's letter case. It doesn't change the values of unknown keys otherwise.
func Normalize(settings map[string]string) map[string]string {
	normal := make(map[string]string, len(settings))
	for key, value := range settings {
		normal[key] = strings.TrimSpace(value)
		if IsServerKey(key) || topicKeyCheck(key) != nil {
			normal[key] = respell(normal[key])
		}
		if key == ConsumerAssignors {
			normal[key] = ShortenAssignors(normal[key])
		}
	}
	return normal
}

// respell corrects the letter case of a word, or of each word in a list.
func respell(value string) string {
	list := strings.Split(value, ",")
	for i, item := range list {
		word := strings.TrimSpace(item)
		if known := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, word) }); known >= 0 {
			list[i] = strings.Replace(item, word, words[known], 1)
		}
	}
	return strings.Join(list, ",")
}

func unknownTopicKey(key string) error {
	if key == "internal.segment.bytes" {
		return Invalidf("%s is for Kafka's own tests: set segment.bytes, which can be as small in klogfs", key)
	}
	var known []string
	for _, k := range InertKeys {
		known = append(known, k.Name)
	}
	for _, k := range topicKeys {
		if k.broker == key {
			return Invalidf("%s is not a key of the topic configuration; a topic's is %s", key, k.topic)
		}
		known = append(known, k.topic)
	}
	return Invalidf("%.100s is not a key of the topic configuration%s", key, suggestion(key, known))
}

// suggestion returns the end of a message about an unknown key.
func suggestion(key string, known []string) string {
	if meant := usertext.NearMiss(key, known); meant != "" {
		return "; did you mean " + meant + "?"
	}
	return ""
}
