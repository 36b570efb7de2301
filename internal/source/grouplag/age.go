package grouplag

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/internal/source/glance"
	"klogfs/logstore/layout"
)

// Age describes the records that a group hasn't read. Without one, the timestamp is null, and the age is 0. Both are null if
// they are unknown.
type Age struct {
	OldestUnreadTimestamp *int64 `json:"oldestUnreadTimestamp"`
	AgeMs                 *int64 `json:"ageMs"`
	// AgeError is the reason if the age can't be found.
	AgeError string `json:"ageError,omitzero"`
	// DeletedRecords is how much of the lag was deleted before the group read it.
	DeletedRecords int64 `json:"deletedRecords"`
	// WaitingOffsets is how much of the lag waits for the transactions in Open.
	WaitingOffsets int64                   `json:"waitingOffsets"`
	Open           source.OpenTransactions `json:"-"`
}

// AddAges adds the ends and the ages to some rows, which share their requests to a cluster. The error of one partition
// becomes its AgeError.
func AddAges(ctx context.Context, s source.Source, rows []*Row) error {
	if len(rows) == 0 {
		return nil
	}
	var topics []string
	for _, row := range rows {
		topics = append(topics, row.Topic)
	}
	slices.Sort(topics)
	all, err := glance.Logs(ctx, s, slices.Compact(topics))
	if err != nil {
		return err
	}
	logs := map[naming.TopicPartition]*source.State{}
	for i, log := range all {
		logs[log.TopicPartition] = &all[i]
	}
	glance.Each(s, len(rows), func(i int) {
		row := rows[i]
		row.Age = new(Age)
		if err := row.fill(ctx, logs[row.TopicPartition()]); err != nil {
			row.AgeError = err.Error()
		}
	})
	return ctx.Err()
}

// fill completes a row, as far as it can. log is nil if the source lacks the partition.
func (row *Row) fill(ctx context.Context, log *source.State) error {
	if log == nil {
		return fmt.Errorf("the source has no partition %s", row.TopicPartition())
	}
	if log.Err != nil {
		return log.Err
	}
	start, err := log.LogStartOffset(ctx)
	if err != nil {
		return err
	}
	row.SetEnd(&log.LogEnd)
	offset := start
	switch {
	case row.CurrentOffset != nil:
		offset = *row.CurrentOffset
	case row.countsFromStart:
		row.Lag = new(max(log.LogEnd-start, 0))
	default:
		return nil
	}
	row.DeletedRecords = max(start-offset, 0)
	return row.findAge(ctx, *log, offset)
}

// findAge finds the age of the first record from an offset on, and the part of the lag that an open transaction causes.
func (row *Row) findAge(ctx context.Context, log source.State, offset int64) error {
	ms, err := glance.First(ctx, log, offset)
	open, openErr := log.OpenTransactions(ctx, log, log.End)
	row.Open = open
	row.WaitingOffsets = max(min(open.Waiting, *row.Lag), 0)
	switch {
	case openErr != nil:
		return openErr
	case err == nil:
		row.setOldest(ms)
	case !errors.Is(err, layout.ErrNoRecord):
		return err
	case row.WaitingOffsets > 0 && open.Since != nil:
		row.setOldest(*open.Since)
	case row.DeletedRecords > 0:
		return fmt.Errorf("%s: all that the group %q hasn't read was deleted", row.TopicPartition(), row.Group)
	case offset > log.LogEnd:
		return fmt.Errorf("%s: the offset of the group %q is after the end of the log", row.TopicPartition(), row.Group)
	case row.WaitingOffsets > 0:
		return fmt.Errorf("%s: the open transaction doesn't tell its time", row.TopicPartition())
	default:
		row.AgeMs = new(int64)
	}
	return nil
}

func (a *Age) setOldest(timestamp int64) {
	a.OldestUnreadTimestamp = &timestamp
	a.AgeMs = new(time.Now().UnixMilli() - timestamp)
}
