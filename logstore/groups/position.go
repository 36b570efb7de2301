package groups

import (
	"errors"

	"klogfs/internal/kafka/naming"
)

// Position is the position of a consumer group in a partition.
type Position struct {
	// Committed is what the group has committed. It is empty if there is no commit.
	Committed Committed
	// Next is the next offset that the group will read: the committed offset, or the log start
	// offset if there is none or if the records below it were deleted.
	Next int64
	// Lag is the number of offsets from the committed one up to the end of the log. As in Kafka, it includes
	// deleted records, and those behind an open transaction. If nothing is committed, it counts from Next.
	Lag int64
	// Deleted is the number of offsets from the committed one up to the log start offset.
	Deleted int64
}

// Position returns the position of a group in a partition.
func (g *Groups) Position(group string, tp naming.TopicPartition) (Position, error) {
	p, err := g.env.Partition(tp)
	if err != nil {
		return Position{}, err
	}
	all, err := g.Get(group)
	if err != nil && !errors.Is(err, ErrUnknownGroup) || errors.Is(err, ErrNotConsumerGroup) {
		return Position{}, err
	}
	return PositionIn(tp, all, p.LogStartOffset(), p.EndOffset()), p.CheckOpen()
}

// PositionIn returns the position of a group with some commits in a partition whose log goes from start up to end.
func PositionIn(tp naming.TopicPartition, commits map[naming.TopicPartition]Committed, start, end int64) Position {
	c, known := commits[tp]
	at := Position{Committed: c, Next: min(max(c.Offset, start), end)}
	at.Lag = end - at.Next
	if known {
		at.Lag = max(0, end-c.Offset)
		at.Deleted = max(0, at.Next-c.Offset)
	}
	return at
}

// Lag is how far a group is behind.
type Lag struct {
	Group string
	// Lag is the sum of Position.Lag over the store's partitions for which the group has committed an
	// offset.
	Lag int64
}

// Lags returns the lags in the topics that has selects, of the groups whose commits there can be read.
func (g *Groups) Lags(has func(topic string) bool) []Lag {
	groups, _ := g.List() // the partitions report the error
	lags := make([]Lag, 0, len(groups))
	for _, group := range groups {
		all, err := g.get(group, 0, false)
		if err != nil {
			continue // it was just deleted
		}
		l := Lag{Group: group}
		hasCommits := false
		for tp, c := range all {
			if !has(tp.Topic) {
				continue
			}
			hasCommits = true
			p, err := g.env.Partition(tp)
			if err != nil {
				continue
			}
			if lag, err := p.Lag(c.Offset); err == nil {
				l.Lag += lag
			}
		}
		if hasCommits {
			lags = append(lags, l)
		}
	}
	return lags
}
