package serve

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"klogfs/logstore/config"
)

// A store takes more settings than Kafka. Clients are refused those, so that an application that works here also works
// with a broker. Small segments are the exception, because tests need them.

const (
	policyKey = "cleanup.policy"
	minLagKey = "min.compaction.lag.ms"
	maxLagKey = "max.compaction.lag.ms"
)

// checkSettings checks all keys that a client wants to be set for a topic, and returns them as a store takes them. old has
// the values that apply so far. They may come from a file, and stay even if Kafka would refuse them.
func (c *conn) checkSettings(wanted map[string]string, old map[string]config.Value) (map[string]string, error) {
	settings := config.Normalize(wanted)
	if err := config.ValidateTopic(settings); err != nil {
		return nil, err
	}
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		if wanted[key] == old[key].Value {
			continue
		}
		if err := checkValue(key, trimASCII(wanted[key]), settings[key]); err != nil {
			return nil, err
		}
	}
	next := config.Effective(c.writer.TopicDefaults(), settings)
	if lagsConflict(next) && !lagsConflict(old) {
		return nil, refuse(kerr.InvalidConfig, "%s is %s, so %s can't be %s", maxLagKey, next[maxLagKey].Value, minLagKey, next[minLagKey].Value)
	}
	return settings, nil
}

// checkValue returns an error if Kafka refuses a value that a store takes as normal.
func checkValue(key, value, normal string) error {
	number, notNumber := strconv.Atoi(value)
	right := ""
	switch {
	case strings.EqualFold(value, "true"), strings.EqualFold(value, "false"):
		return nil
	case key == "compression.type" && normal == "none":
		right = "uncompressed"
	case key == "compression.gzip.level" && notNumber == nil && number == 0:
		right = "-1, or 1 to 9"
	case strings.ContainsFunc(value, func(r rune) bool { return r == '_' || r > '~' }):
		right = "it in ASCII, without underscores"
	case value != normal:
		right = normal
	default:
		return nil
	}
	return refuse(kerr.InvalidConfig, "%s: Kafka refuses %.100q: write %.100s", key, value, right)
}

// trimASCII removes the spaces that Kafka ignores around a value.
func trimASCII(value string) string { return strings.Trim(value, " \t\n\v\f\r") }

func lagsConflict(values map[string]config.Value) bool {
	least, _ := strconv.ParseInt(values[minLagKey].Value, 10, 64) // validated
	most, _ := strconv.ParseInt(values[maxLagKey].Value, 10, 64)
	return least > most
}
