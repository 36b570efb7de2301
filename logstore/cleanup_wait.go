package logstore

import (
	"log/slog"
	"maps"
	"slices"
	"strings"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Every backup gets older than its retention. So in a copy, the retention and compaction of each topic wait until it gets a
// record, or until the user tightens them or asks for them. Readers append to the topics of the coordinators, so those wait
// until any other topic gets a record.

// waitsUntil tells users what ends a wait.
const waitsUntil = "wait until a topic gets a record, a shorter retention or a policy that deletes more, or until klogfs clean or compact"

// beginWaits makes all topics of a new copy wait. It must be called before the marker files are replaced.
func (s *Store) beginWaits() {
	if len(s.copies) == 0 {
		return
	}
	records := s.catalog.records()
	userTopics := slices.DeleteFunc(slices.Collect(maps.Keys(records)), coordinator.IsStateTopic)
	if len(userTopics) == 0 {
		return // as in the state directory of a server, where no record would ever end the wait
	}
	for name, record := range records {
		record.CleanupWaits = true
		s.catalog.setRecord(name, record)
	}
}

// mayCleanUp reports whether retention and the cleaner may work on a topic without being asked.
func (s *Store) mayCleanUp(topic string) bool {
	record, _ := s.catalog.record(topic)
	return !record.CleanupWaits
}

// afterFirstRecord ends the waits that a new record in a log ends.
func (s *Store) afterFirstRecord(log *partition.Log) {
	topic := log.TopicPartition().Topic
	if !coordinator.IsStateTopic(topic) {
		s.endWaits([]string{topic, naming.GroupsTopic, naming.TransactionsTopic, naming.SharesTopic})
	}
}

// tightensCleanup reports whether the user has given a retention or a policy that keeps less. A key that was only left out doesn't
// count. Nor does a value that keeps more: that is how users protect an old backup, whose records may be older still.
func (s *Store) tightensCleanup(named, old, next map[string]string) bool {
	before := config.Effective(s.serverConfig(), old)
	after := config.Effective(s.serverConfig(), next)
	for key := range named {
		was, is := before[key].Value, after[key].Value
		isRetention := key == "retention.ms" || key == "retention.bytes"
		if isRetention && config.KeepsLess(is, was) || key == topicPolicyKey && addsPolicy(was, is) {
			return true
		}
	}
	return false
}

// addsPolicy reports whether a new cleanup.policy has delete or compact, and the old one didn't.
func addsPolicy(old, next string) bool {
	return slices.ContainsFunc([]string{"delete", "compact"}, func(policy string) bool {
		return strings.Contains(next, policy) && !strings.Contains(old, policy)
	})
}

func (s *Store) logEndOfWaits(topics ...string) {
	s.log.Info("retention and compaction no longer wait", slog.String("topics", usertext.Summary(topics)))
}

// endWaitsOf ends the waits of the topics that has selects.
func (s *Store) endWaitsOf(has func(topic string) bool) {
	s.endWaits(slices.DeleteFunc(s.WaitingTopics(), func(topic string) bool { return !has(topic) }))
}

// endWaits ends the waits of some topics. It does so even if that can't be saved yet, because retention may free the disk.
func (s *Store) endWaits(topics []string) {
	topics = slices.DeleteFunc(topics, s.mayCleanUp)
	if len(topics) == 0 {
		return
	}
	s.changing.Lock()
	defer s.changing.Unlock()
	topics = slices.DeleteFunc(topics, s.mayCleanUp) // another append may have come first
	if len(topics) == 0 || s.checkWritable() != nil {
		return
	}
	changed := map[string]*layout.Topic{}
	for _, name := range topics {
		record, _ := s.catalog.record(name)
		record.CleanupWaits = false
		s.catalog.setRecord(name, record)
		changed[name] = &record
	}
	s.logEndOfWaits(topics...)
	if err := s.writeChanges(changed); err != nil {
		s.markersOutdated.Store(true)
		s.log.Warn("can't save yet that topics no longer wait, so they would wait again after a crash", slog.Any("cause", err))
	}
}

// WaitingTopics returns the names of the topics with CleanupWaits, sorted.
func (s *Store) WaitingTopics() []string { return slices.DeleteFunc(s.catalog.names(), s.mayCleanUp) }

// Notices tells why the store may keep other records than its options say: it remembers server properties, or it is a copy
// whose topics wait. Open has logged them, too.
func (s *Store) Notices() []string {
	notices := s.propertyNotices()
	if !s.Writable() {
		return notices
	}
	if waiting := s.WaitingTopics(); len(waiting) > 0 {
		notices = append(notices, "this store is a copy, so retention and compaction "+waitsUntil+": "+usertext.Summary(waiting))
	}
	return notices
}
