// Package properties knows the keys of Kafka's configuration that the public package config doesn't name: those that only
// the endpoint for Kafka's clients reads, and those for features that one node lacks.
package properties

// Server properties for groups. Package config has their defaults, and checks their values.
const (
	GroupMinSessionTimeout = "group.min.session.timeout.ms"
	GroupMaxSessionTimeout = "group.max.session.timeout.ms"

	ConsumerSessionTimeout    = "group.consumer.session.timeout.ms"
	ConsumerHeartbeatInterval = "group.consumer.heartbeat.interval.ms"
	// ConsumerAssignors is a list of uniform and range. The first one is the default.
	ConsumerAssignors = "group.consumer.assignors"
)
