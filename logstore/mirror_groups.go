package logstore

import (
	"fmt"

	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Groups returns the consumer groups in the mirror's __consumer_offsets. They can only be read.
func (m *Mirror) Groups() *groups.Groups { return m.s.groups }

// Logs returns the logs of a topic's partitions in order.
func (m *Mirror) Logs(topic string) (logs []*partition.Log) {
	for _, p := range m.s.catalog.partitionsOf(topic) {
		logs = append(logs, p.Log)
	}
	return logs
}

// ChangeTopicID durably gives a topic another ID and configuration, and keeps its records. If it is interrupted, the topic
// has either ID, and the caller must call it again before it relies on the new one.
func (m *Mirror) ChangeTopicID(name, id string, settings map[string]string) error {
	s := m.s
	s.changing.Lock()
	defer s.changing.Unlock()
	if err := s.checkWritable(); err != nil {
		return err
	}
	record, ok := s.catalog.topic(name)
	if !ok {
		return fmt.Errorf("%s: %w", name, ErrUnknownTopic)
	}
	record.ID, record.Config = id, settings
	if _, err := s.writeRecord(name, record); err != nil {
		return err
	}
	parts := s.catalog.partitionsOf(name)
	s.configure(settings, parts...)
	for _, p := range parts { // in order, because a start after a crash goes by the ID of the first one
		if p.TopicID() == id {
			continue
		}
		if err := layout.WritePartitionMetadata(s.opts.Disk, p.Env.Dir, id); err != nil {
			return err
		}
	}
	return nil
}
