// Package properties knows the keys of Kafka's configuration that package config doesn't name: those that only
// the endpoint for Kafka's clients reads, and those for features that one node lacks.
package properties

import "strings"

// Server properties for groups. Package config has their defaults, and checks their values.
const (
	OffsetsRetentionCheck  = "offsets.retention.check.interval.ms"
	GroupMinSessionTimeout = "group.min.session.timeout.ms"
	GroupMaxSessionTimeout = "group.max.session.timeout.ms"

	ConsumerSessionTimeout    = "group.consumer.session.timeout.ms"
	ConsumerHeartbeatInterval = "group.consumer.heartbeat.interval.ms"
	// ConsumerAssignors is a list of uniform and range. The first one is the default.
	ConsumerAssignors = "group.consumer.assignors"
)

// ShortenAssignors replaces the class names of Kafka's assignors in a value of ConsumerAssignors by their short names.
func ShortenAssignors(list string) string {
	const java = "org.apache.kafka.coordinator.group.assignor."
	return strings.NewReplacer(java+"UniformAssignor", "uniform", java+"RangeAssignor", "range").Replace(list)
}
