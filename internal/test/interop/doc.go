// Package interop tests klogfs against Apache Kafka: brokers read logs that klogfs has written,
// and klogfs reads logs that brokers have written.
//
// Tests with one broker are parallel. Those with a cluster are not, because three nodes keep two cores busy.
package interop
