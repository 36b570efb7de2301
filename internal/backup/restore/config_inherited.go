package restore

import (
	"slices"

	"klogfs/internal/backup"
	"klogfs/internal/base/usertext"
	"klogfs/logstore/config"
	"klogfs/logstore/inventory"
)

// inheritedBy returns the values that a topic is known to have had besides the saved ones.
func inheritedBy(contents *backup.Contents, t *inventory.Topic, saved map[string]string) map[string]string {
	inherited := map[string]string{}
	isUnread := len(saved) == 0 && contents.LacksSettings(t)
	switch {
	case t.Origin == inventory.FromMetadata:
		inherited = dynamicDefaults(contents.Cluster.BrokerConfigs)
	case t.Origin == inventory.FromMarker && !isUnread:
		// A mirror saves all values but Kafka's defaults, and a store those that keep records longer.
		for key, v := range config.Effective(nil, nil) {
			inherited[key] = v.Value
		}
	}
	for key := range saved {
		delete(inherited, key)
	}
	return inherited
}

// dynamicDefaults returns the values of config.KeepingKeys that were set for running brokers. If the brokers differ, the one that
// keeps most counts. A disk lacks server.properties, which has the other values.
func dynamicDefaults(brokers map[string]map[string]string) map[string]string {
	const allBrokers = ""
	defaults := map[string]string{}
	for _, key := range config.KeepingKeys {
		serverKey := config.ServerKeyFor(key)
		most, known := brokers[allBrokers][serverKey]
		for _, own := range brokers {
			if config.KeepsLess(most, own[serverKey]) {
				most = own[serverKey]
			}
		}
		value, valid := adaptForTopic(key, most)
		if known && valid {
			defaults[key] = value
		}
	}
	return defaults
}

// oldValue returns the value that a key had for the topic, if that is known.
func (t *topic) oldValue(key string) (string, bool) {
	value, known := t.config[key]
	if !known {
		value, known = t.inherited[key]
	}
	return value, known
}

// warnOfUnseenDefaults is for brokers that don't run, whose defaults may keep less than the old ones. Retention's script sets the
// old retention. The other keys stay with the brokers: their defaults may as well be higher, and applications may need that.
// It asks for no value that Kafka has by default.
func (b *input) warnOfUnseenDefaults(warn func(string)) {
	var inheriting, needed, unknown, unknownKeys []string
	defaults := config.Effective(nil, nil)
	for name, t := range b.topics {
		for _, key := range config.KeepingKeys {
			_, isSet := t.config[key]
			value, known := t.inherited[key]
			switch {
			case isSet, isInternal(name), !config.HasEffect(key, t.hasRetention(), t.compacted()):
			case !known:
				unknown = append(unknown, name)
				unknownKeys = append(unknownKeys, key)
			case !slices.Contains(retentionKeys, key) && config.KeepsLess(defaults[key].Value, value):
				inheriting = append(inheriting, name)
				needed = append(needed, config.ServerKeyFor(key)+"="+value)
			}
		}
	}
	warnOf(warn, inheriting, "for %s the brokers need at least "+usertext.Summary(needed)+", as the old ones had")
	warnOf(warn, unknown, "the backup doesn't tell which "+usertext.Summary(unknownKeys)+" the old brokers gave to %s: "+
		"check that the defaults of the new brokers keep as much")
}
