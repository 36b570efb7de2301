package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source"
	"klogfs/internal/source/grouplag"
)

func ageCell(a *grouplag.Age) string {
	switch {
	case a == nil || a.AgeMs == nil:
		return orUnknown(noValue, a != nil && a.AgeError != "")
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
func printWithAges(c *cli.Context, s source.Source, groups [][]*grouplag.Row) error {
	rows := slices.Concat(groups...)
	if err := grouplag.AddAges(c.Context, s, rows); err != nil {
		return err
	}
	warnOfAges(c, rows)
	for _, group := range groups {
		if err := printOffsets(c, group); err != nil {
			return err
		}
	}
	return nil
}

func warnOfAges(c *cli.Context, rows []*grouplag.Row) {
	var bad, low, waiting unknowns
	for _, row := range rows {
		if row.AgeError != "" {
			bad.add(errors.New(row.AgeError))
		}
		if row.WaitingOffsets > 0 {
			waiting.add(fmt.Errorf("%s: the group %q can't read %s, because a transaction has been open at offset %d%s",
				row.TopicPartition(), row.Group, usertext.Count(row.WaitingOffsets, "offset", "offsets"), row.Open.End, row.Open.SinceText()))
		}
		if row.DeletedRecords > 0 && row.AgeMs != nil {
			low.add(fmt.Errorf("%s: records were deleted before the group %q has read them, so the age is that of the next one",
				row.TopicPartition(), row.Group))
		}
	}
	bad.warn(c, "the age is unknown")
	low.warn(c, "the age is too low")
	waiting.warn(c, "an open transaction causes lag")
}
