package logstore

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/disk"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
)

// AdoptionWarnings tells what Open couldn't know about the topics that it has adopted or found, such as their
// configuration or their best replica, and what it has done instead. Open has logged them, too.
func (s *Store) AdoptionWarnings() (warnings []string) {
	for _, doubt := range slices.Sorted(maps.Keys(s.doubts)) {
		warnings = append(warnings, doubt+": "+usertext.Summary(s.doubts[doubt]))
	}
	return warnings
}

// recordAdopted adds the records of a broker's topics with their configurations to the catalog, before any marker file is
// written. So a directory is either still the broker's, or has these records.
func (s *Store) recordAdopted() error {
	if !slices.ContainsFunc(s.dirs, func(d *logdir.Dir) bool { return d.Foreign }) {
		return nil
	}
	// Recovery would cut off the metadata log at damage, and the rest would seem complete. So it is read as a broker's.
	broker := s.newReader()
	defer func() { _ = broker.Close() }() // it was only read
	if err := broker.findPartitions(s.LogDirs()); err != nil {
		return err
	}
	a := adoption{given: s.opts.Config, doubts: s.doubts, stopped: s.brokerStop()}
	contents := inventory.Contents{Replicas: replicasOf(broker.catalog.all())}
	if p := broker.catalog.partition(naming.TopicPartition{Topic: layout.MetadataTopic}); p != nil && inventory.IsCurrentMetadata(p.Log) {
		contents.Cluster, a.dynamic, a.damage = readMetadata(p.Log)
	}
	for name, t := range inventory.Take(contents).Topics {
		if _, recorded := s.catalog.record(name); !recorded && t.Logs[0] != nil {
			record := s.adoptedRecord(t)
			record.Config = a.configure(t)
			s.catalog.setRecord(name, record)
		}
	}
	return nil
}

// adoptedRecord returns the record of a topic, with its partitions up to the first one that is missing.
func (s *Store) adoptedRecord(t *inventory.Topic) layout.Topic {
	record := layout.Topic{ID: t.Logs[0][0].TopicID()}
	for t.Logs[record.Partitions] != nil {
		log := t.Logs[record.Partitions][0]
		dir := slices.IndexFunc(s.dirs, func(d *logdir.Dir) bool { return d.Path == log.Dir.Path })
		record.Dirs = append(record.Dirs, s.dirs[dir].ID)
		record.Adopted = record.Adopted || !log.Empty()
		record.Partitions++
	}
	if slices.Contains(record.Dirs, "") { // an old broker's directories get their IDs later
		record.Dirs = nil
	}
	return record
}

// newReader returns a read-only store without directories, whose logs can be opened before s has recovered its own.
func (s *Store) newReader() *Store {
	return newStore(Options{Disk: s.opts.Disk, Clock: s.opts.Clock, ReadOnly: true, ByHand: true, DecodeBudget: s.opts.DecodeBudget})
}

// foundTopics configures the topics whose logs were copied into a store.
type foundTopics struct {
	store *Store
	// reader and topics are nil until a topic is found.
	reader *Store
	topics map[string]*inventory.Topic
}

// configure returns the configuration of a topic, like that of an adopted one which no metadata log describes.
func (f *foundTopics) configure(name string) (map[string]string, error) {
	s := f.store
	if f.reader == nil {
		f.reader = s.newReader()
		if err := f.reader.findPartitions(s.LogDirs()); err != nil {
			return nil, err
		}
		f.topics = inventory.Take(inventory.Contents{Replicas: replicasOf(f.reader.catalog.all())}).Topics
	}
	t := f.topics[name]
	if t == nil { // the metadata log
		return keepAll(false), nil
	}
	a := adoption{given: s.opts.Config, doubts: s.doubts, stopped: s.now()}
	return a.configure(t), nil
}

func (f *foundTopics) close() {
	if f.reader != nil {
		_ = f.reader.Close() // it was only read
	}
}

// findPartitions finds the partitions of a new, read-only store that have a log, without opening it.
func (s *Store) findPartitions(paths []string) error {
	if err := s.findDirs(paths); err != nil {
		return err
	}
	for _, d := range s.dirs {
		entries, err := s.list(d)
		if err != nil {
			return err
		}
		entries = slices.DeleteFunc(entries, func(info disk.Info) bool { return !logdir.HoldsLog(s.opts.Disk, d.Path, info) })
		_, found, err := s.scan(d, entries)
		if err != nil {
			return err
		}
		s.catalog.add(found...)
	}
	return nil
}

func replicasOf(parts []*Partition) []inventory.Replica {
	replicas := make([]inventory.Replica, len(parts))
	for i, p := range parts {
		replicas[i] = inventory.Replica{Log: p.Log, TopicID: p.TopicID()}
	}
	return replicas
}

// brokerStop returns about when the broker stopped, in milliseconds since 1970. It writes this checkpoint every few
// seconds. A copy may have a later time.
func (s *Store) brokerStop() int64 {
	stopped := s.now()
	for _, d := range s.dirs {
		if info, err := s.opts.Disk.Stat(filepath.Join(d.Path, layout.HighWatermarkFile)); err == nil {
			stopped = min(stopped, info.ModTime.UnixMilli())
		}
	}
	return stopped
}

// readMetadata returns the content of a metadata log, and the defaults for topics that were set while its broker ran. If
// a part is missing, it returns only an error: that part may have changed any setting.
func readMetadata(log *partition.Log) (*metalog.Image, config.Server, error) {
	log.Open()
	if err := log.Offline(); err != nil {
		return nil, nil, err
	}
	if torn := log.Status().Torn; torn != nil {
		return nil, nil, fmt.Errorf("%s ends with %d bytes that are no batch", log.Name(), torn.Bytes)
	}
	cluster, err := metalog.Read(log)
	if err != nil {
		return nil, nil, err
	}
	properties, err := layout.ReadFile(log.Env.Disk, filepath.Join(log.Dir.Path, layout.MetaPropertiesFile))
	if err := layout.IgnoreMissing(err); err != nil {
		return nil, nil, err
	}
	const allBrokers = ""
	node := layout.Property(properties, "node.id=")
	for name := range cluster.BrokerConfigs {
		if node == "" && name != allBrokers {
			return nil, nil, fmt.Errorf("broker %s has its own settings, and %s doesn't tell which broker this is", name, layout.MetaPropertiesFile)
		}
	}
	dynamic := config.Server{}
	maps.Copy(dynamic, cluster.BrokerConfigs[allBrokers])
	maps.Copy(dynamic, cluster.BrokerConfigs[node])
	return cluster, dynamic, nil
}
