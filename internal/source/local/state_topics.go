package local

import (
	"errors"
	"fmt"
	"syscall"

	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore"
	"klogfs/logstore/config"
)

// checkResize returns an error if a topic must keep its number of partitions. A coordinator finds the partition of a group
// or a transaction by that number, so with another one it would miss their records, or find outdated ones.
func (s *Store) checkResize(topic string) error {
	if !s.Writable() || !coordinator.IsStateTopic(topic) {
		return nil
	}
	if _, err := s.Store.Topic(topic); errors.Is(err, logstore.ErrUnknownTopic) {
		return nil
	}
	return config.Invalidf("%s must keep its number of partitions, or groups and transactions would lose their state", topic)
}

// checkDeletion returns an error if a running coordinator needs a topic. It would write only changes to a new one.
func (s *Store) checkDeletion(topic string) error {
	if !s.Writable() || !coordinator.IsStateTopic(topic) || s.Endpoint == nil {
		return nil
	}
	return fmt.Errorf("%w: Kafka's clients may be using %s: to delete it, mount the store without --listen", syscall.EBUSY, topic)
}
