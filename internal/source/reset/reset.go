// Package reset chooses new offsets for consumer groups, by the rules of kafka-consumer-groups.sh --reset-offsets.
package reset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/source"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

// A Rule returns the new offset of a group in a log. The offset may lie outside the log.
type Rule func(ctx context.Context, at Position) (int64, error)

// Position is where a group is in a log.
type Position struct {
	Partition  naming.TopicPartition
	Log        source.Log
	Start, End int64
	// Committed is nil if the group has no offset.
	Committed *int64
}

// ToEarliest is the Rule for the log start offset.
func ToEarliest(_ context.Context, at Position) (int64, error) { return at.Start, nil }

// ToLatest is the Rule for the log end offset.
func ToLatest(_ context.Context, at Position) (int64, error) { return at.End, nil }

// ToOffset returns the Rule for an offset.
func ToOffset(offset int64) Rule {
	return func(context.Context, Position) (int64, error) { return offset, nil }
}

// ShiftBy returns a Rule that adds n to the committed offset. Without one, Kafka's current offset is the log end offset,
// which can't be shifted.
func ShiftBy(n int64) Rule {
	return func(_ context.Context, at Position) (int64, error) {
		switch {
		case at.Committed != nil && n > math.MaxInt64-*at.Committed:
			return math.MaxInt64, nil
		case at.Committed != nil:
			return *at.Committed + n, nil
		case n == 0:
			return at.End, nil
		}
		return 0, fmt.Errorf("no committed offset to shift: %w", groups.ErrUnknownGroup)
	}
}

// ToTime returns the Rule for the first record at or after t, or else the log end offset.
func ToTime(t time.Time) Rule {
	return func(ctx context.Context, at Position) (int64, error) {
		offset, err := at.Log.OffsetForTime(ctx, t.UnixMilli())
		if errors.Is(err, layout.ErrNoRecord) {
			return at.End, nil
		}
		return min(offset, at.End), err // the record may have come just now
	}
}

// A Plan has new offsets that aren't committed yet.
type Plan struct {
	Source source.Source
	// Moved is called if a rule has chosen an offset outside the log. The plan has the nearest one within it.
	Moved func(tp naming.TopicPartition, chosen, nearest int64)
	// Offsets has the new offsets by group.
	Offsets map[string]map[naming.TopicPartition]int64
}

// Groups returns the groups of the plan, sorted.
func (p *Plan) Groups() []string { return slices.Sorted(maps.Keys(p.Offsets)) }

// AddGroup adds a group, and its new offsets in some partitions. If these are nil, they are the ones for which it has
// committed offsets.
func (p *Plan) AddGroup(ctx context.Context, group string, partitions []naming.TopicPartition, rule Rule) error {
	committed, err := source.CommittedOffsets(ctx, p.Source, group)
	if err != nil && !errors.Is(err, groups.ErrUnknownGroup) {
		return err
	}
	if partitions == nil {
		partitions = source.SortedPartitions(committed)
	}
	p.offsetsOf(group)
	for _, tp := range partitions {
		var at Position
		if offset, ok := committed[tp]; ok {
			at.Committed = &offset
		}
		if err := p.add(ctx, group, tp, at, rule); err != nil {
			return fmt.Errorf("reset offsets of group %q: %w", group, err)
		}
	}
	return nil
}

// AddOffset adds one offset of a group.
func (p *Plan) AddOffset(ctx context.Context, group string, tp naming.TopicPartition, offset int64) error {
	return p.add(ctx, group, tp, Position{}, ToOffset(offset))
}

func (p *Plan) add(ctx context.Context, group string, tp naming.TopicPartition, at Position, rule Rule) (err error) {
	at.Partition = tp
	if at.Log, err = p.Source.Log(ctx, tp); err != nil {
		return err
	}
	if at.Start, at.End, err = at.Log.Bounds(ctx); err != nil {
		return err
	}
	chosen, err := rule(ctx, at)
	if err != nil {
		return fmt.Errorf("%s: %w", tp, err)
	}
	nearest := min(max(chosen, at.Start), at.End)
	if nearest != chosen {
		p.Moved(tp, chosen, nearest)
	}
	p.offsetsOf(group)[tp] = nearest
	return nil
}

func (p *Plan) offsetsOf(group string) map[naming.TopicPartition]int64 {
	if p.Offsets == nil {
		p.Offsets = map[string]map[naming.TopicPartition]int64{}
	}
	if p.Offsets[group] == nil {
		p.Offsets[group] = map[naming.TopicPartition]int64{}
	}
	return p.Offsets[group]
}

// Commit commits the offsets, one group after the other. An error names the groups that are committed already.
func (p *Plan) Commit(ctx context.Context) error {
	var done []string
	for _, group := range p.Groups() {
		err := p.Source.CommitOffsets(ctx, group, p.Offsets[group])
		switch {
		case err != nil && len(done) > 0:
			return fmt.Errorf("reset offsets of group %q: %w; already committed: %q", group, err, done)
		case err != nil:
			return fmt.Errorf("reset offsets of group %q: %w", group, err)
		case len(p.Offsets[group]) > 0:
			done = append(done, group)
		}
	}
	return nil
}
