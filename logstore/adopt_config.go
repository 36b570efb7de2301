package logstore

import (
	"fmt"
	"maps"

	"klogfs/batch"
	"klogfs/logstore/config"
	"klogfs/logstore/inventory"
	"klogfs/logstore/partition"
)

// adoption decides which configuration the topics of a broker get in a store.
type adoption struct {
	// dynamic has the broker's defaults in the metadata log. given stands for its server.properties.
	dynamic, given config.Server
	// damage is the reason if there is a metadata log, but it can't be trusted.
	damage error
	// stopped is when the broker stopped, in milliseconds since 1970.
	stopped int64
	// doubts has the names of topics by what the user must know about them.
	doubts map[string][]string
}

// deletingKeys decide which records a topic loses. They are saved with the topic, because a later start may lack the
// server's settings.
var deletingKeys = []string{
	"cleanup.policy", "retention.ms", "retention.bytes",
	"delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms", "min.cleanable.dirty.ratio",
}

// keepAll returns the configuration of a topic without retention.
func keepAll(compact bool) map[string]string {
	settings := map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
	if compact {
		settings["cleanup.policy"] = "compact"
	}
	return settings
}

// configure returns the configuration of a topic. It always has the policy and both limits of retention.
// Each setting comes from the first place that has it:
//
//  1. The metadata log: the topic's settings, this broker's dynamic settings, and those of all brokers.
//  2. The cleaner's checkpoint, which shows that the topic was compacted. If the metadata log has the topic, a given policy wins.
//  3. The given server properties, for deletingKeys.
func (a *adoption) configure(t *inventory.Topic) map[string]string {
	if a.damage != nil {
		return a.keepForever(t, fmt.Sprintf("the metadata log can't be used (%v)", a.damage))
	}
	described := t.Origin == inventory.FromMetadata && !t.HasNamesakes && (t.LogID == "" || t.LogID == t.ID)
	var own map[string]string
	if described {
		own = t.Config
	}
	values := a.brokerValues(own)
	policy, policySet := values["cleanup.policy"]
	policyKnown := described && policySet
	guessed := !policyKnown && (t.HasState() || t.SeemsCompacted() && !config.Compacts(policy))
	if guessed {
		policy = "compact"
		values["cleanup.policy"] = policy
	}
	settings := keepAll(false)
	maps.Copy(settings, config.FromCluster(values, nil)) // it leaves out other negative limits, which mean the same as −1
	c := config.NewTopic(nil, settings, batch.CodecNone)
	_, retentionSet := values["retention.ms"]
	switch {
	case policySet && policy == "": // the broker neither deleted nor compacted
		maps.Copy(settings, keepAll(false))
	case policySet && policy != settings["cleanup.policy"]:
		return a.keepForever(t, fmt.Sprintf("klogfs doesn't know cleanup.policy=%.100s", policy))
	case !policyKnown && c.Compact && !a.mayBeCompacted(t):
		return a.keepForever(t, "no metadata log has their policy, and their last records have no key")
	case !described && a.anyLog(t, func(log *partition.Log) bool { return a.outlasts(log, &c) }):
		return a.keepForever(t, "no metadata log has their settings, and the broker kept more than the given retention does")
	case c.Delete && !retentionSet && c.RetentionBytes < 0:
		a.doubt(t, "these topics keep their records forever, because their retention is unknown; set retention.ms in their config")
	case c.Delete && !retentionSet:
		a.doubt(t, "these topics keep records of any age, because their retention.ms is unknown; set it in their config")
	case !described:
		a.doubt(t, "no metadata log has the settings of these topics, so they get the given ones, or compaction if the cleaner has worked on them; check their config")
	case guessed:
		a.doubt(t, "these topics get compaction because the cleaner has worked on them, although the metadata log has no policy for them; check their config")
	}
	return settings
}

// brokerValues returns the values that were set for a topic, or else for its broker, by the topic's keys.
func (a *adoption) brokerValues(own map[string]string) map[string]string {
	values := map[string]string{}
	for _, key := range deletingKeys {
		if value, ok := a.given[config.ServerKeyFor(key)]; ok {
			values[key] = value
		}
	}
	for key, v := range config.Effective(a.dynamic, nil) {
		if v.Source == config.SourceStore {
			values[key] = v.Value
		}
	}
	maps.Copy(values, own)
	return config.Normalize(values)
}

func (a *adoption) keepForever(t *inventory.Topic, reason string) map[string]string {
	a.doubt(t, "these topics keep their records forever, because "+reason+"; set cleanup.policy and retention.ms in their config")
	return keepAll(t.SeemsCompacted() && a.mayBeCompacted(t))
}

func (a *adoption) doubt(t *inventory.Topic, text string) {
	if !t.HasState() {
		a.doubts[text] = append(a.doubts[text], t.Name)
	}
}

// anyLog opens the read-only logs of a topic, and reports whether a function returns true for one of them.
func (a *adoption) anyLog(t *inventory.Topic, f func(*partition.Log) bool) bool {
	for _, replicas := range t.Logs {
		for _, log := range replicas {
			if !log.IsReady() {
				log.Open()
			}
			if f(log) {
				return true
			}
		}
	}
	return false
}

// mayBeCompacted returns false if none of the last records of a log has a key. The cleaner would delete all of them.
func (a *adoption) mayBeCompacted(t *inventory.Topic) bool {
	const sample = 100
	return !a.anyLog(t, func(log *partition.Log) bool {
		end := log.EndOffset()
		records := partition.Cursor{Log: log, Offset: max(log.LogStartOffset(), end-sample), End: end}
		defer records.Close()
		var seen, keyed bool
		note := func(r *batch.Record) {
			seen = true
			keyed = keyed || r.Key != nil
		}
		for !keyed && records.Next(note) {
		}
		return seen && !keyed
	})
}

// outlasts reports whether a log has a segment that its broker would have deleted with a configuration. Then the topic
// had other settings: it may be compacted, although the cleaner hasn't worked on it yet.
func (a *adoption) outlasts(log *partition.Log, c *config.Topic) bool {
	segments := log.Segments()
	if !c.Delete || len(segments) == 0 || segments[0].Size() == 0 {
		return false
	}
	first := segments[0]
	if c.RetentionBytes >= 0 && log.Bytes()-first.Size() >= c.RetentionBytes {
		return true
	}
	newest, err := first.LargestTimestamp()
	lastCheck := config.SubMs(a.stopped, a.given.Number(config.RetentionCheck))
	return c.RetentionMs >= 0 && err == nil && config.SubMs(lastCheck, newest) > c.RetentionMs
}
