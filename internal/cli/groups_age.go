package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/source"
	"klogfs/internal/source/glance"
	"klogfs/logstore"
)

// groupAge is what groups --describe --long adds to a line of JSON. Without an unread record, the timestamp is null, and the
// age is 0. Both are null if they are unknown, or the group has no offset.
type groupAge struct {
	OldestUnreadTimestamp *int64 `json:"oldestUnreadTimestamp"`
	AgeMs                 *int64 `json:"ageMs"`
	// cause is the reason if they are unknown.
	cause error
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
	glance.Each(s, len(rows), func(i int) { rows[i].addAge(c, s, logs[rows[i].partition()]) })
	if c.Err() != nil {
		return c.Err()
	}
	var bad unknowns
	for _, row := range rows {
		if row.cause != nil {
			bad.add(row.cause)
		}
	}
	bad.warn(c, "the age")
	for _, group := range groups {
		if err := printOffsets(c, group); err != nil {
			return err
		}
	}
	return nil
}

// addAge completes a row. log is nil if the source lacks the partition.
func (row *groupOffset) addAge(c *cli.Context, s source.Source, log *source.State) {
	row.groupAge = new(groupAge)
	if log == nil {
		row.cause = fmt.Errorf("%s has no partition %s", s.Info().Name, row.partition())
		return
	}
	end, err := logEndOf(c, s, log)
	if err != nil {
		row.cause = err
		return
	}
	row.setEnd(&end)
	if row.CurrentOffset == nil {
		return
	}
	switch ms, err := glance.First(c.Context, *log, *row.CurrentOffset); {
	case err == nil:
		row.OldestUnreadTimestamp, row.AgeMs = &ms, new(time.Now().UnixMilli()-ms)
	case !errors.Is(err, logstore.ErrNoRecord):
		row.cause = err
	case *row.CurrentOffset > end:
		row.cause = fmt.Errorf("%s: the offset of the group %q is after the end of the log", row.partition(), row.Group)
	case *row.CurrentOffset < end && log.End < end:
		row.cause = fmt.Errorf("%s: the unread records can't be read yet, as in an open transaction", row.partition())
	default:
		row.AgeMs = new(int64)
	}
}

// logEndOf returns the end that the command shows without --long. A cluster has told it already.
func logEndOf(c *cli.Context, s source.Source, log *source.State) (int64, error) {
	if log.Err != nil || len(s.Info().LogDirs) == 0 {
		return log.End, log.Err
	}
	bounded, err := s.Log(c.Context, log.TopicPartition)
	if err != nil {
		return 0, err
	}
	_, end, err := bounded.Bounds(c.Context)
	return end, err
}
