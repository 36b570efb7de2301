package local

import (
	"context"
	"slices"

	"klogfs/internal/source"
	"klogfs/internal/source/status"
	"klogfs/internal/source/tree"
	"klogfs/logstore"
	"klogfs/logstore/layout"
)

// This file has what package selected can't find out, or take away, by itself.

// narrow implements source.Abilities.Narrow.
func (s *Store) narrow(has func(topic string) bool) {
	s.only = has
	if whole := s.Can.Mirror; whole != nil {
		s.Can.Mirror = func() *status.Status { return whole().Only(has) }
	}
}

// Shows reports whether the status, the metrics and the passes cover a topic.
func (s *Store) Shows(topic string) bool { return s.only == nil || s.only(topic) }

func (s *Store) withoutHidden(topics []string) []string {
	return slices.DeleteFunc(topics, func(topic string) bool { return !s.Shows(topic) })
}

// narrowStatus takes the hidden topics out of a status.
func (s *Store) narrowStatus(st *tree.Status) {
	st.Ignored = slices.DeleteFunc(st.Ignored, func(entry logstore.Ignored) bool {
		tp, err := layout.ParseTopicPartition(entry.Name)
		return err != nil || !s.Shows(tp.Topic)
	})
	// The store's own passes cover all topics, and their errors name them.
	st.Retention = s.askedRetention.Load()
	st.Compaction = s.askedCompaction.Load()
}

// gaps implements source.Abilities.Gaps.
func (s *Store) gaps(ctx context.Context) (gaps tree.Gaps, _ error) {
	if s.IsMirror() && !s.AcceptsLoss() {
		gaps.Incomplete = s.withoutHidden(status.IncompleteTopics(s.Disk, s.LogDirs()[0]))
	}
	for _, topic := range s.withoutHidden(s.KnownTopics()) {
		h, err := s.holding(ctx, topic) // all at once would open the logs of a bucket
		if err != nil {
			return gaps, err
		}
		if len(h.Missing)+len(h.Copying) > 0 {
			gaps.Partial = append(gaps.Partial, tree.PartialTopic{Topic: topic, ID: h.ID, Missing: h.Missing, Copying: h.Copying})
		}
	}
	return gaps, nil
}

// AddGaps gives the sorted logs of some topics the errors that a watcher of all log directories would give them.
func AddGaps(logs []source.State, topics source.Topics, gaps tree.Gaps) []source.State {
	var holdings []logstore.Holding
	for _, t := range gaps.Partial {
		if topics.Has(t.Topic) {
			holdings = append(holdings, logstore.Holding{Topic: t.Topic, Missing: t.Missing, Copying: t.Copying})
		}
	}
	incomplete := slices.DeleteFunc(slices.Clone(gaps.Incomplete), func(topic string) bool { return !topics.Has(topic) })
	return addIncomplete(addMissing(logs, holdings), incomplete)
}
