package config

import (
	"maps"
	"slices"
	"strings"
)

// A store remembers the server properties that keep records, or the state of their producers, longer than the defaults do.
//
// The intervals of retention and of the cleaner aren't among them, because both run soon after each start anyway. Nor are
// the limits of segments, which promise no record a longer life.

// keepsLonger reports whether a property keeps more in a than in b. Its default applies where it is missing.
func keepsLonger(key string, a, b Server) bool {
	x := NewTopic(a, nil, 0)
	y := NewTopic(b, nil, 0)
	switch key {
	case "log.retention.ms":
		return y.RetentionMs >= 0 && (x.RetentionMs < 0 || x.RetentionMs > y.RetentionMs)
	case "log.cleanup.policy":
		return !x.Delete && (y.Delete || y.Compact && !x.Compact)
	case "log.cleaner.delete.retention.ms":
		return x.DeleteRetentionMs > y.DeleteRetentionMs
	case "log.cleaner.min.compaction.lag.ms":
		return x.MinCompactionLagMs > y.MinCompactionLagMs
	case "log.cleaner.min.cleanable.ratio":
		return x.MinCleanableRatio > y.MinCleanableRatio
	case CleanerEnable:
		return a.Get(key) == "false" && b.Get(key) == "true"
	case CleanerThreads:
		return a.Number(key) == 0 && b.Number(key) > 0
	case TransactionalIDExpiration, ProducerIDExpiration:
		return a.Number(key) > b.Number(key)
	}
	return false
}

// retentionKeys are one property in three units. The first one that is set applies.
var retentionKeys = []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"}

// spellings returns the keys that set the same property as a key.
func spellings(key string) []string {
	if slices.Contains(retentionKeys, key) {
		return retentionKeys
	}
	return []string{key}
}

// keyThatSets returns the key with which a property is set, or "".
func keyThatSets(c Server, key string) string {
	for _, spelling := range spellings(key) {
		if _, set := c[spelling]; set {
			return spelling
		}
	}
	return ""
}

// Remembered returns the properties that keep more than the defaults, in the units that the user chose. If several
// configurations have a property, the value that keeps most wins.
func Remembered(all ...Server) Server {
	longest := Server{}
	for _, c := range all {
		for key, value := range c {
			if keyThatSets(c, key) == key && keepsLonger(spellings(key)[0], c.InMilliseconds(), longest.InMilliseconds()) {
				delete(longest, keyThatSets(longest, key))
				longest[key] = value
			}
		}
	}
	return longest
}

// NotGivenAgain returns the saved properties that aren't given again, in any unit.
func NotGivenAgain(saved, given Server) Server {
	rest := Server{}
	for key, value := range saved {
		if keyThatSets(given, key) == "" {
			rest[key] = value
		}
	}
	return rest
}

// ValidateRemembered returns an error for properties that no store would have saved. A damaged number must not shorten retention.
func ValidateRemembered(saved Server) error {
	if err := ValidateServer(saved); err != nil {
		return err
	}
	if others := NotGivenAgain(saved, Remembered(saved)); len(others) > 0 {
		return Invalidf("%s keeps records no longer than the default does", ListProperties(others))
	}
	return nil
}

// RememberedForTopic returns the settings of a topic, and those that it gets from saved properties.
func RememberedForTopic(saved Server, own map[string]string) map[string]string {
	settings := map[string]string{}
	for key, v := range Effective(saved.InMilliseconds(), own) {
		if v.Source != SourceDefault {
			settings[key] = v.Value
		}
	}
	return settings
}

// ListProperties returns properties as a list for a message.
func ListProperties(c Server) string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(c)) {
		list = append(list, key+"="+c[key])
	}
	return strings.Join(list, ", ")
}
