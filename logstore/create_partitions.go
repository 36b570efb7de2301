package logstore

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"golang.org/x/sync/errgroup"

	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/logdir"
	"klogfs/logstore/partition"
)

// maxPartitions is how many partitions a topic can be given. Each needs a directory with five files.
const maxPartitions = 100_000

// addPartitions adds n partitions to a topic. The record of a new topic has none yet. If addPartitions
// returns an error, the topic is unchanged. The caller must hold changing.
func (s *Store) addPartitions(name string, record layout.Topic, n int32) error {
	from, to := record.Partitions, record.Partitions+n
	if n > maxPartitions-from {
		return config.Invalidf("a topic can't have more than %d partitions", maxPartitions)
	}
	for _, d := range s.dirs {
		if err := d.FillReserve(); err != nil { // otherwise, attempts on a full disk would use it up
			return err
		}
	}
	if err := s.clearNames(name, from, to); err != nil {
		return err
	}
	if err := s.forgetFormer(name, from, to); err != nil {
		return err
	}
	if err := s.announce(name, record, n); err != nil {
		return err
	}
	added, err := s.createPartitions(name, from, to, record)
	grown := record
	grown.Partitions, grown.Dirs = to, slices.Clone(record.Dirs)
	for _, p := range added {
		grown.Dirs = append(grown.Dirs, p.Dir.ID)
	}
	inDoubt := false
	if err == nil {
		inDoubt, err = s.writeRecord(name, grown)
	}
	if err != nil {
		return errors.Join(err, s.deleteUnfinished(name, record, added, inDoubt))
	}
	if from > 0 && s.mirror == nil {
		renumberViews(record.ID, added...)
	}
	s.catalog.add(added...)
	s.fillReserves()
	return nil
}

// announce records in the marker files that n partitions are being created, so that a start can undo that. A single
// partition is complete as soon as it exists, unless it is the first of a topic with a configuration.
func (s *Store) announce(name string, record layout.Topic, n int32) error {
	if s.mirror != nil || n == 1 && (record.Partitions > 0 || len(record.Config) == 0) {
		return nil
	}
	record.Creating = n
	if err := s.writeChanges(map[string]*layout.Topic{name: &record}); err != nil {
		return errors.Join(err, s.writeMarkers(s.catalog.records()))
	}
	return nil
}

// clearNames deletes directories that have the names of new partitions, if a crash has left them
// incomplete. It returns ErrTopicExists if there is any other directory with such a name. Either
// somebody has put it there, or a start has ignored it because lower partition numbers were missing.
func (s *Store) clearNames(topic string, from, to int32) error {
	var incomplete []string
	for i := from; i < to; i++ {
		tp := naming.TopicPartition{Topic: topic, Partition: i}
		for _, d := range s.dirs {
			dir := filepath.Join(d.Path, tp.String())
			files, err := s.opts.Disk.List(dir)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if err != nil {
				return err
			}
			empty := newPartition(s, tp, d).Empty()
			for _, f := range files {
				if !slices.Contains(newPartitionFiles, f.Name) || !empty && f.Name == layout.SegmentFile(0, layout.SuffixLog) {
					return fmt.Errorf("%s is not a partition of this store and contains %s, move it away: %w", dir, f.Name, ErrTopicExists)
				}
			}
			incomplete = append(incomplete, dir)
		}
	}
	return s.deleteDirs(incomplete)
}

// newPartitionFiles are the files that createPartitions creates for each partition.
var newPartitionFiles = []string{
	layout.PartitionMetadataFile, layout.PartitionMetadataFile + layout.SuffixTemp, layout.EpochFile, layout.EpochFile + layout.SuffixTemp,
	layout.SegmentFile(0, layout.SuffixOffset), layout.SegmentFile(0, layout.SuffixTime), layout.SegmentFile(0, layout.SuffixLog),
}

// forgetFormer removes the offsets of former partitions from the checkpoints, before new ones get their names.
func (s *Store) forgetFormer(topic string, from, to int32) (err error) {
	for _, d := range s.dirs {
		outdated, cleaned := false, false
		for i := from; i < to; i++ {
			tp := naming.TopicPartition{Topic: topic, Partition: i}
			outdated, cleaned = outdated || d.MayContain(tp), cleaned || d.CleanedOnDisk(tp)
		}
		if err == nil && outdated {
			err = s.writeCheckpoints(d)
		}
		if err == nil && cleaned {
			err = d.WriteCleaned()
		}
	}
	return err
}

// createPartitions creates the files of empty partitions: number from and above, but below to. It
// chooses the log directory with the fewest partitions for each. It creates several at the same time,
// so that they share syncs of the disk. After an error, some of them may exist.
func (s *Store) createPartitions(topic string, from, to int32, record layout.Topic) ([]*Partition, error) {
	used := s.catalog.used()
	created := make([]*Partition, 0, to-from)
	var g errgroup.Group
	g.SetLimit(32)
	for i := from; i < to; i++ {
		d := slices.MinFunc(s.dirs, func(a, b *logdir.Dir) int { return used[a] - used[b] })
		used[d]++
		created = append(created, newPartition(s, naming.TopicPartition{Topic: topic, Partition: i}, d))
	}
	s.configure(record.Config, created...)
	for _, p := range created {
		g.Go(func() error {
			err := p.CreateNew(record.ID)
			if partition.IsFull(err) {
				p.Dir.NoteFull(0)
			}
			if err != nil {
				return fmt.Errorf("create %s: %w", p.Env.Dir, err)
			}
			return nil
		})
	}
	err := g.Wait()
	for _, d := range s.dirs {
		if err == nil && slices.ContainsFunc(created, func(p *Partition) bool { return p.Dir == d }) {
			err = s.opts.Disk.SyncDir(d.Path)
		}
	}
	return created, err
}
