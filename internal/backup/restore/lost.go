package restore

import (
	"context"
	"fmt"
	"maps"

	"klogfs/internal/backup"
	"klogfs/internal/backup/aside"
	"klogfs/logstore/inventory"
)

// describeFragment completes the contents of a directory in which a mirror has set aside records that the cluster has lost.
func (b *input) describeFragment() error {
	dirs := b.store.LogDirs()
	for _, dir := range dirs {
		f, err := aside.ReadFragment(b.medium.Disk(), dir)
		switch {
		case err != nil:
			return err
		case len(dirs) == 1:
			b.fragment = f
		case f != nil && f.Lost != nil: // several of an earlier release count as plain logs
			return fmt.Errorf("%s has records that a cluster has lost: restore each such directory with a command of its own", shellDirs(dir))
		}
	}
	f := b.fragment
	if f == nil {
		return nil
	}
	if err := f.CheckLogs(backup.Logs(b.store)); err != nil {
		b.damage = append(b.damage, problem{aside.FragmentFile, err.Error()})
	}
	if t := b.contents.Topics[f.Topic]; t != nil && f.Partitions > 0 {
		t.Origin = inventory.FromMarker
		t.Partitions = max(t.Partitions, f.Partitions)
		clear(t.Config)
		maps.Copy(t.Config, f.Config)
	}
	return nil
}

// selectLost restores a fragment like records that were deleted early: only what the cluster lacks, and only once.
func (r *round) selectLost(ctx context.Context) error {
	f := r.fragment
	if f == nil {
		return nil
	}
	p := r.partFrom(f.Topic, f.Partition)
	if p == nil {
		return nil
	}
	if f.Offsets() > 0 && f.Lost.From > p.log.Start {
		p.log.Start = min(f.Lost.From, p.log.End)
	} else if f.Compacted && r.opts.Append {
		r.Warn(fmt.Sprintf("this may be a whole copy of %s, with records that the cluster still has: --rename keeps them apart", p.origin()))
	}
	if r.Until == nil && r.journal.Round == 0 {
		r.early.ends = make([]int64, p.topic.partitions)
		r.early.ends[p.Partition] = p.log.End
	}
	if planned := r.journal.Topics[p.Topic]; planned != nil {
		r.early.history = planned.OldID
		return nil
	}
	last, err := p.log.SequelAt(ctx, p.log.End)
	r.early.history = fmt.Sprint("lost below ", last.End)
	if w := last.Witness; w != nil {
		r.early.history += fmt.Sprintf(", epoch %d, sum %x", w.LeaderEpoch, w.Sum)
	}
	return err
}
