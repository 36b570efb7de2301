package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/internal/source/glance"
	"klogfs/logstore"
)

// groupAge is what groups --describe --long adds to a line of JSON. Without an unread record, the timestamp is null, and the
// age is 0. Both are null if they are unknown, or the group has no offset.
type groupAge struct {
	OldestUnreadTimestamp *int64 `json:"oldestUnreadTimestamp"`
	AgeMs                 *int64 `json:"ageMs"`
	// WaitingOffsets is how much of the lag waits for an open transaction.
	WaitingOffsets int64 `json:"waitingOffsets"`
	open           source.OpenTransactions
	// cause is the reason if the age is unknown.
	cause error
	// hasLostRecords is set if older unread records were deleted.
	hasLostRecords bool
}

func (a *groupAge) ageCell() string {
	switch {
	case a == nil || a.AgeMs == nil:
		return orUnknown(noValue, a != nil && a.cause != nil)
	case max(*a.AgeMs, -*a.AgeMs) < time.Minute.Milliseconds():
		return (time.Duration(*a.AgeMs) * time.Millisecond).String()
	}
	return longAge(*a.AgeMs / 1000)
}

// longAge returns some seconds in their two largest units, such as 3d4h. A wrong timestamp can be too far off for a Duration.
func longAge(seconds int64) string {
	const minute, hour, day = 60, 60 * 60, 24 * 60 * 60
	switch {
	case seconds < 0:
		return "-" + longAge(-seconds)
	case seconds < hour:
		return fmt.Sprintf("%dm%ds", seconds/minute, seconds%minute)
	case seconds < day:
		return fmt.Sprintf("%dh%dm", seconds/hour, seconds%hour/minute)
	}
	return fmt.Sprintf("%dd%dh", seconds/day, seconds%day/hour)
}

// printWithAges adds the ends and the ages to the rows of some groups, and prints them.
func printWithAges(c *cli.Context, s source.Source, groups [][]groupOffset) error {
	var rows []*groupOffset
	var topics []string
	for _, group := range groups {
		for i := range group {
			rows, topics = append(rows, &group[i]), append(topics, group[i].Topic)
		}
	}
	if len(rows) == 0 {
		return nil
	}
	slices.Sort(topics)
	all, err := glance.Logs(c.Context, s, slices.Compact(topics))
	if err != nil {
		return err
	}
	logs := map[logstore.TopicPartition]*source.State{}
	for i, log := range all {
		logs[log.TopicPartition] = &all[i]
	}
	glance.Each(s, len(rows), func(i int) { rows[i].addAge(c, logs[rows[i].partition()]) })
	if c.Err() != nil {
		return c.Err()
	}
	warnOfAges(c, rows)
	for _, group := range groups {
		if err := printOffsets(c, group); err != nil {
			return err
		}
	}
	return nil
}

func warnOfAges(c *cli.Context, rows []*groupOffset) {
	var bad, low, waiting unknowns
	for _, row := range rows {
		if row.cause != nil {
			bad.add(row.cause)
		}
		if row.WaitingOffsets > 0 {
			waiting.add(fmt.Errorf("%s: the group %q can't read %s, because a transaction has been open at offset %d%s",
				row.partition(), row.Group, usertext.Count(row.WaitingOffsets, "offset", "offsets"), row.open.End, row.open.SinceText()))
		}
		if row.hasLostRecords {
			low.add(fmt.Errorf("%s: records were deleted before the group %q has read them, so the age is that of the next one", row.partition(), row.Group))
		}
	}
	bad.warn(c, "the age is unknown")
	low.warn(c, "the age is too low")
	waiting.warn(c, "an open transaction causes lag")
}

// addAge completes a row. log is nil if the source lacks the partition.
func (row *groupOffset) addAge(c *cli.Context, log *source.State) {
	row.groupAge = new(groupAge)
	if log == nil {
		row.cause = fmt.Errorf("the source has no partition %s", row.partition())
		return
	}
	end, start, err := log.LogEnd, int64(0), log.Err
	if err == nil {
		start, err = log.LogStartOffset(c.Context)
	}
	if err != nil {
		row.cause = err
		return
	}
	row.setEnd(&end)
	if row.CurrentOffset == nil {
		return
	}
	offset := *row.CurrentOffset
	ms, err := glance.First(c.Context, *log, offset)
	if failed := row.addWaiting(c, *log); failed != nil {
		err = failed
	}
	if errors.Is(err, logstore.ErrNoRecord) && row.WaitingOffsets > 0 && row.open.Since != nil {
		ms, err = *row.open.Since, nil
	}
	switch {
	case err == nil:
		row.OldestUnreadTimestamp, row.AgeMs = &ms, new(time.Now().UnixMilli()-ms)
		row.hasLostRecords = offset < start
	case !errors.Is(err, logstore.ErrNoRecord):
		row.cause = err
	case offset < start:
		row.cause = fmt.Errorf("%s: all that the group %q hasn't read was deleted", row.partition(), row.Group)
	case offset > end:
		row.cause = fmt.Errorf("%s: the offset of the group %q is after the end of the log", row.partition(), row.Group)
	case row.WaitingOffsets > 0:
		row.cause = fmt.Errorf("%s: the open transaction doesn't tell its time", row.partition())
	default:
		row.AgeMs = new(int64)
	}
}

// addWaiting finds the part of the lag that an open transaction causes.
func (row *groupOffset) addWaiting(c *cli.Context, log source.State) (err error) {
	row.open, err = log.OpenTransactions(c.Context, log, log.End)
	row.WaitingOffsets = max(min(row.open.Waiting, *row.Lag), 0)
	return err
}
