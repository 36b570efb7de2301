package replay

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"klogfs/internal/backup/restore/logcopy"
	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/disk"
)

// Restored says what the last restore that has finished has sent to a partition.
type Restored struct {
	Sequel *logcopy.Sequel
	// End is the offset after these records in the cluster. Deleted is set if the cluster has deleted all of them since.
	End     int64
	Deleted bool
	// IsOriginal is set if the cluster's topic is the one that the backup was taken of.
	IsOriginal bool
}

// FollowMove sets Finished to a later restore of some topics into the cluster from a directory with the backup's name, if there
// is one. It is for a backup whose name is unique, and which the user may have moved.
func (j *Journal) FollowMove(topics []string) {
	for _, dir := range j.finishedDirs() {
		if dir <= j.Finished {
			continue
		}
		s, err := readState(dir, finishedFile)
		if err != nil || len(s.Backup) != 1 { // it is of another command, which reports its damage
			continue
		}
		isMoved := s.Backup[0] != j.Backup[0] && filepath.Base(s.Backup[0]) == filepath.Base(j.Backup[0])
		isWhole := s.Since == nil && s.Until == nil
		hasTopic := slices.ContainsFunc(topics, func(name string) bool { return s.Topics[name] != nil })
		if s.ClusterID == j.ClusterID && isMoved && isWhole && hasTopic {
			j.Finished = dir
		}
	}
}

// finishedDirs returns the directories of the other restores that have finished, the oldest first.
func (j *Journal) finishedDirs() (dirs []string) {
	files, _ := fs.Glob(os.DirFS(j.stateDir), "*/"+finishedFile) // the pattern is valid
	for _, file := range files {
		if dir := filepath.Join(j.stateDir, filepath.Dir(file)); dir != j.Dir {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// openFinished opens the rows of a restore that has finished, for reading.
func openFinished(dir string, s *state) (*Journal, error) {
	rows, err := disk.OS{}.Open(filepath.Join(dir, rowsFile))
	if err != nil {
		return nil, err
	}
	return &Journal{state: *s, Dir: dir, rows: rows}, nil
}

// FindRestored returns what the last restore that has finished has sent to a topic, by partition. It returns nothing if that
// topic was deleted since.
func FindRestored(ctx context.Context, opts Options, journal *Journal, name string) (found map[int32]Restored, _ error) {
	last, err := readState(journal.Finished, finishedFile)
	if err != nil {
		return nil, fmt.Errorf("read the journal in %s: %w: to restore all records again, remove that directory", usertext.ShellPath(journal.Finished), err)
	}
	t := last.Topics[name]
	if t == nil {
		return nil, nil
	}
	r := newReplay(opts, Backup{}, journal)
	err = r.watch(ctx, func(ctx context.Context) (err error) {
		found, err = r.findRestored(ctx, &topic{topicState: t})
		return err
	})
	return found, err
}

func (r *replay) findRestored(ctx context.Context, t *topic) (map[int32]Restored, error) {
	var exists bool
	err := r.withMetadata(ctx, func(m cluster.Metadata, _ cluster.Broker) error {
		current, ok := m.Topics[t.Name]
		exists = ok && current.ID == t.ID && len(current.Leaders) >= len(t.Partitions)
		return current.Err
	})
	if err != nil || !exists {
		return nil, err
	}
	for number, state := range t.Partitions {
		tp := naming.TopicPartition{Topic: t.Name, Partition: int32(number)}
		t.parts = append(t.parts, &partition{partitionState: state, TopicPartition: tp, topic: t})
	}
	starts, err := r.logStarts(ctx, t.parts)
	found := map[int32]Restored{}
	for p, start := range starts {
		found[p.Partition] = Restored{Sequel: p.Sequel, End: p.Mark.Offset, Deleted: start >= p.Mark.Offset, IsOriginal: t.ID == t.OldID}
	}
	return found, err
}

// logStarts returns the log start offsets of some partitions in the cluster.
func (r *replay) logStarts(ctx context.Context, parts []*partition) (map[*partition]int64, error) {
	var mu sync.Mutex
	starts := map[*partition]int64{}
	err := r.onLeaders(ctx, parts, func(*partition) bool { return true }, func(s share) {
		found := r.ends(ctx, s, cluster.Earliest)
		mu.Lock()
		defer mu.Unlock()
		maps.Copy(starts, found)
	})
	return starts, err
}
