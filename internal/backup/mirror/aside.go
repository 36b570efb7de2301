package mirror

import (
	"cmp"
	"time"

	"klogfs/internal/backup"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// setAside removes a deleted topic from the mirror. It returns a directory that is a backup of the topic, with its settings
// and the offsets of its groups.
func (f *topicFollower) setAside(name string, copyOffsets offsetCopier) (dir string, err error) {
	last := f.next.byName[name]
	f.failures.set(deleteTask, f.followLogStarts()) // otherwise a restore would bring back the records that were deleted last
	f.stopCopying(name, cluster.ErrUnknownTopic)
	if name == naming.GroupsTopic {
		return f.setGroupsAside()
	}
	f.poller.writing.Lock()
	defer f.poller.writing.Unlock()
	f.gate.Lock()
	defer f.gate.Unlock()
	dir, err = f.store.SetBackupAside(name, func(backup *logstore.Mirror) error {
		if err := copyOffsets(name, backup); err != nil {
			return err
		}
		if err := f.describeBackup(name, last, backup); err != nil {
			return err
		}
		if !f.poller.current().on { // Kafka writes the tombstones of a topic that is copied
			return nil
		}
		return f.poller.log.deleteTopic(name)
	})
	switch {
	case err == nil:
		delete(f.existed, name)
		f.incomplete.noteDeletion()
	case last.replicas != nil && f.store.Logs(name) != nil: // they have the lag, and new ones would look like progress
		last.Leaders = nil
		f.next.byName[name] = last
	}
	return dir, err
}

// setGroupsAside removes __consumer_offsets from the mirror, and returns the directory that then has it.
func (m *Mirror) setGroupsAside() (dir string, err error) {
	m.gate.Lock()
	defer m.gate.Unlock()
	return m.store.SetTopicAside(naming.GroupsTopic)
}

// deletedAtOnce ends a message about records that a mirror would otherwise have set aside.
const deletedAtOnce = "was deleted, because of --set-aside 0"

// clockSkew is how far the clock of a coordinator, or the metadata of another broker, may be behind.
const clockSkew = time.Minute

// lastExisted returns the last time at which the cluster is known to have had a topic of the store.
func (f *topicFollower) lastExisted(name string) time.Time {
	if at, ok := f.existed[name]; ok {
		return at
	}
	var last time.Time
	for _, log := range f.store.Logs(name) {
		if at := cmp.Or(f.complete[log.Name()], log.ModTime()); at.After(last) {
			last = at
		}
	}
	return last
}

// describeBackup writes the files that a restore needs besides the logs. seen is empty if this run hasn't had the topic.
func (f *topicFollower) describeBackup(name string, seen topic, to *logstore.Mirror) error {
	var last backup.Description
	f.readJSON(layout.ClusterFile, &last)
	t := backup.TopicDescription{ID: f.store.TopicIDs()[name], Partitions: len(f.store.Logs(name)), ReplicationFactor: seen.ReplicationFactor}
	if known := last.Topics[name]; known.ID == t.ID {
		t.ReplicationFactor, t.Config = cmp.Or(t.ReplicationFactor, known.ReplicationFactor), known.Config
	}
	d := backup.Description{ClusterID: f.cluster.ID(), Settings: cluster.Settings{Features: last.Features}}
	d.Topics = map[string]backup.TopicDescription{name: t}
	var incomplete []string
	if f.wasIncomplete(name, seen) {
		incomplete = []string{name}
	}
	if err := to.SetIncomplete(incomplete); err != nil {
		return err
	}
	if err := writeJSON(to, layout.MirrorStatusFile, f.backupStatus(name, seen.replicas)); err != nil {
		return err
	}
	return writeJSON(to, layout.ClusterFile, d)
}

// backupStatus returns the status of a stopped mirror that has only one topic, so that a restore can tell what it lacks.
func (f *topicFollower) backupStatus(name string, replicas []*replica) *status.Status {
	s := &status.Status{}
	if replicas == nil {
		f.readJSON(layout.MirrorStatusFile, s)
	} else {
		s.Updated, s.Partitions = time.Now().Truncate(time.Millisecond), map[string]status.Partition{}
	}
	for _, r := range replicas {
		p, _, _ := r.status(s.Updated) // its problem is that the topic was deleted
		p.Missed = f.store.Missed(r.log.TopicPartition())
		s.Partitions[r.name] = p
	}
	own := &status.Status{Summary: f.summaryOfDeleted(name), Partitions: map[string]status.Partition{}}
	own.Updated = s.Updated
	for _, log := range f.store.Logs(name) {
		p, ok := s.Partitions[log.Name()]
		if !ok {
			own.Updated = f.lastExisted(name).Truncate(time.Millisecond)
			continue
		}
		p.Error = ""
		own.Partitions[log.Name()], own.Lag = p, addLag(own.Lag, p.Lag)
	}
	return own
}
