package registry

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/logstore/format"
)

// Shown limits the schemas that users can ask for to those of some topics: the versions of their subjects, and whatever their
// records refer to. Decoding isn't limited.
type Shown struct {
	Has func(ctx context.Context, topic string) bool
	// LookUp decodes a partition's records with this registry, until isFound returns true.
	LookUp func(ctx context.Context, tp naming.TopicPartition, isFound func() bool) error
	// ids has those that a record has referred to, and those of the shown subjects' latest versions.
	ids sync.Map
}

// ShowOnly must be called before any record is formatted.
func (r *Registry) ShowOnly(shown *Shown) { r.shown = shown }

// The methods accept nil, which shows everything.

func (s *Shown) add(id schema.ID) {
	if s != nil {
		s.ids.Store(id, nil)
	}
}

// hasSubject reports whether a subject is TOPIC-key or TOPIC-value for a shown topic. Any other name may be a hidden topic's.
func (s *Shown) hasSubject(ctx context.Context, subject string) bool {
	if s == nil {
		return true
	}
	topic, field, _ := strings.CutLast(schema.NewVersion("", subject, 0).Subject, "-")
	return (field == "key" || field == "value") && s.Has(ctx, topic)
}

// only returns the result of looking up an ID for a partition, or an error that doesn't tell whether the ID exists.
func (s *Shown) only(ctx context.Context, id schema.ID, tp naming.TopicPartition, found *schema.Schema, err error) (*schema.Schema, error) {
	if s == nil || errors.Is(err, format.ErrUnavailable) || err == nil && found.Owners.IsCertain {
		return found, err
	}
	isKnown := func() bool {
		_, ok := s.ids.Load(id)
		return ok
	}
	if !isKnown() {
		if err := s.LookUp(ctx, tp, isKnown); err != nil {
			return nil, schema.Unavailable(fmt.Errorf("find out whether %s uses it: %w", tp, err))
		}
	}
	if !isKnown() {
		return nil, fmt.Errorf("%w among the schemas of the mount's topics", schema.ErrNotFound)
	}
	return found, err
}
