package cli

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/reset"
)

// outsideLog warns of the partitions in which a reset asks for a place outside the log. It names only the first few.
type outsideLog struct {
	c          *cli.Context
	partitions map[naming.TopicPartition]bool
}

const mostNamedOutside = 5

func (o *outsideLog) add(tp naming.TopicPartition, message string) {
	if !o.partitions[tp] && len(o.partitions) < mostNamedOutside {
		warn(o.c, "%s", message)
	}
	o.partitions[tp] = true
}

// moved implements reset.Plan.Moved.
func (o *outsideLog) moved(tp naming.TopicPartition, chosen, nearest int64) {
	side := "end"
	if chosen < nearest {
		side = "start"
	}
	o.add(tp, fmt.Sprintf("offset %d is not in the log of %s: using %d instead, the log %s offset", chosen, tp, nearest, side))
}

// watchTime wraps a rule for a time. Such a rule returns the log end offset if it finds no record.
func (o *outsideLog) watchTime(rule reset.Rule) reset.Rule {
	return func(ctx context.Context, at reset.Position) (int64, error) {
		offset, err := rule(ctx, at)
		if err == nil && offset == at.End {
			o.add(at.Partition, fmt.Sprintf("%s has no record at or after that time: using %d, the log end offset", at.Partition, offset))
		}
		return offset, err
	}
}

// warnOfRest counts the partitions that weren't named.
func (o *outsideLog) warnOfRest() {
	if rest := len(o.partitions) - mostNamedOutside; rest > 0 {
		warn(o.c, "the new offset is also outside the log in %s: using the log start or end offset",
			usertext.Count(rest, "more partition", "more partitions"))
	}
}
