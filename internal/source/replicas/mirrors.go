//nolint:revive // package source documents these methods
package replicas

import (
	"log/slog"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/local"
)

// findMirrors sets mirrors.
func (s *Set) findMirrors() {
	s.mirrors = map[string]*source.Abilities{}
	for _, store := range s.stores {
		if store.IsMirror() {
			s.mirrors[store.LogDirs()[0]] = &local.NewOn(s.disk, store).Can
		}
	}
}

func (l *Log) CheckComplete() error {
	log := l.files()
	mirror := l.set.mirrors[log.LogDir()]
	if mirror == nil {
		return nil
	}
	return l.set.checkComplete(mirror, log.TopicPartition().Topic)
}

// checkGroupsComplete returns an error if a mirror has never had all commits. A consumer without its commit would skip records.
func (s *Set) checkGroupsComplete() error {
	for _, mirror := range s.mirrors {
		if err := s.checkComplete(mirror, naming.GroupsTopic); err != nil {
			return err
		}
	}
	return nil
}

// checkComplete also logs its error, because clients get only a code.
func (s *Set) checkComplete(mirror *source.Abilities, topic string) error {
	err := mirror.CheckComplete(topic)
	s.conditions.Report(s.log, slog.LevelError, "clients can't read "+topic, err)
	return err
}
