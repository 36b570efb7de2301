package load

import (
	"context"
	"fmt"

	"klogfs/internal/source"
	"klogfs/internal/source/recent"
	"klogfs/logstore/config"
	"klogfs/logstore/produce"
)

// topic is where the records go.
type topic struct {
	source.Destination
	name string
	// only is the partition for all records, or nil.
	only *int32
	// partitions is how many could get records at the start.
	partitions int
	// config is the configuration at the last call of choose.
	config *config.Topic
}

// openTopic also checks the partition, so that even an empty input finds a mistake.
func openTopic(ctx context.Context, s source.Source, newest *recent.Reader, name string, only *int32) (*topic, error) {
	to, err := s.OpenDestination(ctx, name)
	if err != nil {
		return nil, err
	}
	if s.Info().Slow() {
		newest.Prepare(ctx, name)
	}
	t := &topic{Destination: to, name: name, only: only}
	parts, _, err := t.choose(ctx, 0)
	t.partitions = len(parts)
	return t, err
}

// choose returns the partitions for size bytes of lines, and the one for records without a key.
func (t *topic) choose(ctx context.Context, size int) (parts []produce.Log, keyless int, err error) {
	if to, ok := t.Destination.(source.PreparedTarget); ok {
		to.Prepare(ctx)
	}
	if parts, keyless, err = t.Choose(size); err != nil {
		return nil, 0, err
	}
	t.config = parts[0].Encoding().Config
	switch {
	case t.only == nil:
		return parts, keyless, nil
	case int(*t.only) < len(parts):
		return parts[*t.only:][:1], 0, nil
	case len(parts) == 1:
		return nil, 0, fmt.Errorf("%w %d: %s has only partition 0", ErrNoPartition, *t.only, t.name)
	}
	return nil, 0, fmt.Errorf("%w %d: %s has partitions 0 to %d", ErrNoPartition, *t.only, t.name, len(parts)-1)
}
