package mirror

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"path/filepath"
	"slices"

	"klogfs/internal/base/usertext"
	"klogfs/logstore/check"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// Readers of a bucket believe its indexes and its open transactions, which readers of a disk compare with the records.
// So an upload checks the directory first, and corrects in the bucket what can be rebuilt.

// repairs are the differences between the directory and what the bucket gets.
type repairs struct {
	// indexes has the content of wrong indexes, by their paths from the root. An empty one is removed: the engine then
	// rebuilds it, if it is needed.
	indexes map[string][]byte
	// recovers is set if a log with transactions lacks the snapshot of its producers, so that only its records have them.
	recovers bool
}

// unlockedDisk hides our own lock from the check, which would take it for that of a running mirror.
type unlockedDisk struct{ disk.FS }

// Locked implements disk.FS.
func (unlockedDisk) Locked(string) (bool, error) { return false, nil }

// check reads the whole directory. It returns an error for damage that can't be repaired.
func (s *uploadSource) check(ctx context.Context) (*repairs, error) {
	r := &repairs{indexes: map[string][]byte{}}
	var damage []check.Finding
	var logsErr error
	found := func(f check.Finding) {
		switch {
		case !f.Damage:
		case f.Derived():
			r.indexes[filepath.Join(f.TopicPartition, f.File)] = nil
		default:
			damage = append(damage, f)
		}
	}
	aborted := map[string][]byte{}
	checked := func(logs []*partition.Log) {
		for _, log := range logs {
			logsErr = errors.Join(logsErr, log.Txns.Refresh())
			r.recovers = r.recovers || lacksProducers(log)
			addTxnIndexes(aborted, log)
		}
	}
	_, err := check.Run(ctx, []string{s.dir}, check.Options{Disk: unlockedDisk{machine}, Found: found, Checked: checked})
	if len(damage) > 0 {
		return nil, s.damageError(&damage[0])
	}
	if err := errors.Join(err, logsErr); err != nil {
		return nil, fmt.Errorf("check %s: %w", s.dir, err)
	}
	for path := range r.indexes {
		r.indexes[path] = aborted[path]
	}
	return r, nil
}

func (s *uploadSource) damageError(f *check.Finding) error {
	return fmt.Errorf("%s is damaged, so it was not uploaded: %s: %s: klogfs check %s tells what a start of its mirror repairs: "+
		"move the other damaged partitions out, and let the mirror copy them again", s.dir, f.Path(), f.Problem, usertext.ShellPath(s.dir))
}

// lacksProducers reports whether a log has transactions, but no snapshot of the producers at its end.
func lacksProducers(log *partition.Log) bool {
	if len(log.Txns.Open()) == 0 && len(log.Txns.AbortedIn(0, math.MaxInt64)) == 0 {
		return false
	}
	_, err := log.ReadSnapshot(log.EndOffset())
	return err != nil
}

// addTxnIndexes adds the transaction indexes that follow from the records of a log, by their paths from the root.
func addTxnIndexes(indexes map[string][]byte, log *partition.Log) {
	for _, s := range log.Segments() {
		path := filepath.Join(log.TopicPartition().String(), layout.SegmentFile(s.Base, layout.SuffixTxn))
		aborted := log.Txns.AbortedIn(s.Base, s.Next())
		for _, marker := range slices.Sorted(maps.Keys(aborted)) {
			indexes[path] = aborted[marker].Append(indexes[path])
		}
	}
}

// repair changes the uploaded files.
func (u *Upload) repair(r *repairs) error {
	d := u.bucket.spool
	for _, path := range slices.Sorted(maps.Keys(r.indexes)) {
		u.opts.Log.Warn("the file is wrong or missing, so the bucket gets one that is rebuilt from the records", slog.String("file", filepath.Join(u.source.dir, path)))
		err := layout.IgnoreMissing(d.Remove(u.target(path)))
		if content := r.indexes[path]; err == nil && len(content) > 0 {
			err = layout.ReplaceFile(d, u.target(path), content)
		}
		if err != nil {
			return fmt.Errorf("rebuild %s: %w", path, err)
		}
	}
	if !r.recovers {
		return nil
	}
	return layout.IgnoreMissing(d.Remove(u.target(layout.CleanShutdownFile)))
}
