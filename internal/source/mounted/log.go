package mounted

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
)

// partitionDir is the directory of a partition.
type partitionDir struct {
	m  *Mount
	tp naming.TopicPartition
}

// Log implements source.Source.
func (m *Mount) Log(_ context.Context, tp naming.TopicPartition) (source.Log, error) {
	if err := layout.ValidateTopic(tp.Topic); err != nil {
		return nil, err
	}
	_, err := os.Stat(m.path(tp.String()))
	return partitionDir{m, tp}, translate(err, tp.String(), nil)
}

// LogSizes implements source.Keeper.
func (m *Mount) LogSizes(has func(topic string) bool) (all []partition.Status, _ error) {
	names, err := readNames(m.point)
	for _, name := range names {
		tp, invalid := layout.ParseTopicPartition(name)
		if invalid != nil || !has(tp.Topic) {
			continue
		}
		switch st, err := m.partitionStatus(tp); {
		case err == nil:
			all = append(all, st.Status)
		case !errors.Is(err, logstore.ErrUnknownTopic): // else it was deleted after it was listed
			return nil, err
		}
	}
	return all, err
}

func (m *Mount) partitionStatus(tp naming.TopicPartition) (st tree.PartitionStatus, _ error) {
	err := tree.ReadJSON(m.path(tp.String(), tree.StatusFile), &st)
	return st, translate(err, tp.String(), nil)
}

func (d partitionDir) path(elem ...string) string {
	return d.m.path(append([]string{d.tp.String()}, elem...)...)
}

// Bounds implements source.Log.
func (d partitionDir) Bounds(context.Context) (start, end int64, err error) {
	st, err := d.m.partitionStatus(d.tp)
	if err == nil && st.Recovery != nil {
		_, _ = tree.ReadNumber(d.path(tree.LogStartFile)) // waits for the offsets; the status has the error
		st, err = d.m.partitionStatus(d.tp)
	}
	if err == nil && st.Offline != "" {
		err = fmt.Errorf("%s is offline: %s", d.tp, st.Offline)
	}
	return st.LogStartOffset, st.LogEndOffset, err
}

// OffsetForTime implements source.Log.
func (d partitionDir) OffsetForTime(_ context.Context, ms int64) (int64, error) {
	return tree.OffsetForTime(d.path(), ms)
}

// DeleteRecords implements source.Log.
func (d partitionDir) DeleteRecords(_ context.Context, before int64) (int64, error) {
	if err := d.m.write(fmt.Sprintln(before), os.O_WRONLY, d.tp.String(), tree.LogStartFile); err != nil {
		return 0, d.m.translateDeletion(err, d.tp.String(), meanings{
			syscall.EINVAL: fmt.Errorf("%w: the log ends before offset %d", partition.ErrOffsetOutOfRange, before),
			syscall.EPERM:  partition.ErrNotDeletable,
		})
	}
	return tree.ReadNumber(d.path(tree.LogStartFile))
}
