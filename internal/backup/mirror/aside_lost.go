package mirror

import (
	"cmp"
	"errors"
	"log/slog"

	"klogfs/internal/backup/aside"
	"klogfs/internal/base/location"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// copyAside sets the records from an offset on aside, unless the mirror keeps nothing. The cluster has lost those from lostFrom on.
// The results are for the message. The caller must hold mu.
func (r *replica) copyAside(offset, lostFrom int64) (fate string, dir, command slog.Attr, _ error) {
	store := r.m.store
	if store.Choices().KeepsAside() == 0 {
		return deletedAtOnce, dir, command, nil
	}
	tp := r.log.TopicPartition()
	f := aside.Fragment{
		Topic: tp.Topic, Partition: tp.Partition, Partitions: int32(len(store.Logs(tp.Topic))), Config: store.TopicConfig(tp.Topic),
		TopicID: r.log.TopicID(), Compacted: r.wasCompacted(),
		Lost: &layout.OffsetRange{From: max(lostFrom, r.log.LogStartOffset()), To: r.log.EndOffset()},
	}
	fate = "was set aside"
	if late := store.PendingCompaction(tp.Topic); late != nil && offset == partition.WholeLog {
		f.LateCompaction = late
		f.Lost.From = r.log.LogStartOffset()
		fate += "; " + aside.OnlyUncompacted
	}
	path, err := store.CopyAside(r.log, offset)
	if err != nil {
		return "", dir, command, err
	}
	if err := f.Write(path, r.log); err != nil {
		return "", dir, command, errors.Join(err, layout.RemoveAll(store.Disk(), path))
	}
	if e := f.Entry(path); e.HasRestoreCommand() {
		command = slog.String("restore", e.RestoreCommand(cmp.Or(r.m.opts.RestoreTarget, aside.AnyCluster)))
	}
	return fate, slog.String("directory", location.Show(path)), command, nil
}
