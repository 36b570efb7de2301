package config

import "strings"

// Server properties for groups, which only the endpoint for Kafka's clients reads.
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
