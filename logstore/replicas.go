package logstore

import (
	"errors"
	"path/filepath"
	"slices"

	"klogfs/internal/base/location"
	"klogfs/logstore/inventory"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/metalog"
	"klogfs/logstore/partition"
	"klogfs/logstore/txn"
)

// chooseReplicas finds the outdated replicas, if the log directories are the disks of several brokers. A broker that was down
// lacks the last records, so the first replica that is found won't do.
func (s *Store) chooseReplicas() (err error) {
	disks := slices.DeleteFunc(slices.Clone(s.dirs), func(d *logdir.Dir) bool { return !d.Foreign })
	if len(disks) < 2 || s.Writable() {
		return nil
	}
	if ids := s.clusterIDs(disks); len(ids) > 1 { // their leader epochs can't be compared
		s.doubts["each partition comes from the first directory that has it, as they are of several clusters"] = ids
		return nil
	}
	if !s.havePartitionTwice(disks) {
		return nil
	}
	isNeeded := func(topic string) bool { return topic == layout.MetadataTopic || s.shows(topic) }
	opts := Options{Disk: s.opts.Disk, ReadOnly: true, MustExist: true, ByHand: true, Topics: isNeeded, Isolation: txn.ReadUncommitted}
	var all []*Partition
	for _, d := range disks {
		alone, cause := Open([]string{d.Path}, opts)
		if cause != nil {
			return cause
		}
		defer func() { err = errors.Join(err, alone.Close()) }()
		all = append(all, alone.Partitions()...)
	}
	s.keepBest(all)
	return nil
}

// clusterIDs returns the distinct IDs that some log directories have.
func (s *Store) clusterIDs(dirs []*logdir.Dir) (ids []string) {
	for _, d := range dirs {
		file, _ := layout.ReadFile(s.opts.Disk, filepath.Join(d.Path, layout.MetaPropertiesFile)) // klogfs check reports that
		if id := layout.Property(file, "cluster.id="); id != "" {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (s *Store) havePartitionTwice(dirs []*logdir.Dir) bool {
	seen := map[string]bool{}
	for _, d := range dirs {
		entries, _ := s.opts.Disk.ListDirs(d.Path) // load gets the same error
		for _, entry := range entries {
			if _, err := layout.ParseTopicPartition(entry.Name); err == nil && seen[entry.Name] {
				return true
			}
			seen[entry.Name] = true
		}
	}
	return false
}

// keepBest begins with the metadata log, because that tells which logs are left of an earlier topic with the same name.
func (s *Store) keepBest(all []*Partition) {
	var contents inventory.Contents
	var metadata []*partition.Log
	s.outdated = map[string]uint64{}
	for _, p := range all {
		s.outdated[p.Env.Dir] = p.inode
		contents.Replicas = append(contents.Replicas, inventory.Replica{Log: p.Log, TopicID: p.TopicID()})
		if inventory.IsCurrentMetadata(p.Log) {
			metadata = append(metadata, p.Log)
		}
	}
	if metadata != nil {
		contents.Cluster, _ = metalog.Read(s.elect(metadata)) // whoever needs the metadata gets the same error
	}
	for _, t := range inventory.Take(contents).Topics {
		for _, replicas := range t.Logs {
			s.elect(replicas)
		}
	}
}

// elect shows the best replica of a partition, and returns it.
func (s *Store) elect(replicas []*partition.Log) *partition.Log {
	const doubt = "leaving out replicas that may be damaged, and may have had more records"
	candidates := make([]partition.Candidate, len(replicas))
	for i, log := range replicas {
		candidates[i] = partition.AsCandidate(log)
	}
	best := replicas[partition.BestCandidate(candidates)]
	delete(s.outdated, best.Env.Dir)
	for _, c := range candidates {
		if c.Log != best && (!c.Usable || c.Confirmed < c.End || c.End < c.Log.Durable()) {
			s.doubts[doubt] = append(s.doubts[doubt], location.Show(c.Log.Env.Dir))
		}
	}
	return best
}
