// Package remembered selects the server properties that a store remembers: those that keep records, or the state of their
// producers, longer than the defaults do.
//
// The intervals of retention and of the cleaner aren't among them, because both run soon after each start anyway. Nor are
// the limits of segments, which promise no record a longer life.
package remembered

import (
	"maps"
	"slices"
	"strings"

	"klogfs/logstore/config"
)

// keepsLonger reports whether a property keeps more in a than in b. Its default applies where it is missing.
func keepsLonger(key string, a, b config.Server) bool {
	x := config.NewTopic(a, nil, 0)
	y := config.NewTopic(b, nil, 0)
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
	case config.CleanerEnable:
		return a.Get(key) == "false" && b.Get(key) == "true"
	case config.CleanerThreads:
		return a.Number(key) == 0 && b.Number(key) > 0
	case config.TransactionalIDExpiration, config.ProducerIDExpiration:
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

// find returns the key with which a property is set, or "".
func find(c config.Server, key string) string {
	for _, spelling := range spellings(key) {
		if _, set := c[spelling]; set {
			return spelling
		}
	}
	return ""
}

// Longest returns the properties that keep more than the defaults, in the units that the user chose. If several
// configurations have a property, the value that keeps most wins.
func Longest(all ...config.Server) config.Server {
	longest := config.Server{}
	for _, c := range all {
		for key, value := range c {
			if find(c, key) == key && keepsLonger(spellings(key)[0], c.InMilliseconds(), longest.InMilliseconds()) {
				delete(longest, find(longest, key))
				longest[key] = value
			}
		}
	}
	return longest
}

// Without returns the saved properties that aren't given again, in any unit.
func Without(saved, given config.Server) config.Server {
	rest := config.Server{}
	for key, value := range saved {
		if find(given, key) == "" {
			rest[key] = value
		}
	}
	return rest
}

// Validate returns an error for properties that no store would have saved. A damaged number must not shorten retention.
func Validate(saved config.Server) error {
	if err := config.ValidateServer(saved); err != nil {
		return err
	}
	if others := Without(saved, Longest(saved)); len(others) > 0 {
		return config.Invalidf("%s keeps records no longer than the default does", Text(others))
	}
	return nil
}

// ForTopic returns the settings of a topic, and those that it gets from saved properties.
func ForTopic(saved config.Server, own map[string]string) map[string]string {
	settings := map[string]string{}
	for key, v := range config.Effective(saved.InMilliseconds(), own) {
		if v.Source != config.SourceDefault {
			settings[key] = v.Value
		}
	}
	return settings
}

// Text returns properties as a list for a message.
func Text(c config.Server) string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(c)) {
		list = append(list, key+"="+c[key])
	}
	return strings.Join(list, ", ")
}
