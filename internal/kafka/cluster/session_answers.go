package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"klogfs/internal/kafka/naming"
)

// answers returns the answers for the partitions that the session still has.
func (s *session) answers(resp *kmsg.FetchResponse) []Answer {
	var answers []Answer
	ids := map[string][16]byte{}
	if resp.Version < fetchWithIDs && len(resp.Topics) > 0 {
		for p, at := range s.positions {
			ids[at.Topic] = p.TopicID
		}
	}
	for _, t := range resp.Topics {
		if resp.Version < fetchWithIDs {
			t.TopicID = ids[t.Topic]
		}
		for i := range t.Partitions {
			p := &t.Partitions[i]
			id := Partition{t.TopicID, p.Partition}
			asked, ok := s.positions[id]
			if !ok {
				continue
			}
			a := Answer{Partition: id, Asked: asked, LogStart: p.LogStartOffset, HighWatermark: p.HighWatermark, Batches: p.RecordBatches}
			a.Err = s.c.fetchError(s.broker, a.Asked.Topic, p)
			if d := p.DivergingEpoch; d.EndOffset >= 0 {
				a.Diverging = &EpochEnd{d.Epoch, d.EndOffset}
			}
			answers = append(answers, a)
		}
	}
	return answers
}

// confirmTopics gives an error to the answers of a fetch by name that may be about another topic.
func (s *session) confirmTopics(ctx context.Context, answers []Answer) {
	ids := map[string][16]byte{}
	for _, a := range answers {
		if !a.Asked.ByName {
			ids[a.Asked.Topic] = a.TopicID
		}
	}
	failed := s.c.otherTopics(ctx, s.broker, ids)
	for i, a := range answers {
		if err := failed[a.Asked.Topic]; err != nil {
			answers[i] = Answer{Partition: a.Partition, Asked: a.Asked, Err: err}
		}
	}
}

// findLogStarts sets the log start offsets of the answers with ErrOutOfRange, and with all those of the successful ones.
// If that fails, it replaces their errors.
func (s *session) findLogStarts(ctx context.Context, answers []Answer, all bool) {
	var waiting []*Answer
	for i := range answers {
		if a := &answers[i]; errors.Is(a.Err, ErrOutOfRange) || all && a.Err == nil {
			waiting = append(waiting, a)
		}
	}
	if len(waiting) == 0 {
		return
	}
	slices.SortFunc(waiting, func(a, b *Answer) int { return strings.Compare(a.Asked.Topic, b.Asked.Topic) })
	replicas := make([]Replica, len(waiting))
	for i, a := range waiting {
		replicas[i] = Replica{Partition: a.Partition, Topic: a.Asked.Topic, LeaderEpoch: a.Asked.LeaderEpoch}
	}
	starts, _ := s.c.ends(ctx, s.broker, replicas, Earliest, "Read") // without an answer, all get an error
	for _, a := range waiting {
		switch start, ok := starts[naming.TopicPartition{Topic: a.Asked.Topic, Partition: a.Number}]; {
		case !ok:
			a.Err = fmt.Errorf("ask %s for the log start offset: %w", s.broker, kerr.NetworkException)
		case start.Err != nil:
			a.Err = start.Err
		default:
			a.LogStart = start.Offset
		}
	}
}

// LocalStarts implements Session.
func (s *session) LocalStarts(ctx context.Context, partitions []Partition) map[Partition]int64 {
	if len(partitions) == 0 || !s.c.offers(ctx, kmsg.ListOffsets, listOffsetsWithTiers) {
		return nil
	}
	replicas := make([]Replica, len(partitions))
	for i, p := range partitions {
		replicas[i] = Replica{Partition: p, Topic: s.positions[p].Topic, LeaderEpoch: s.positions[p].LeaderEpoch}
	}
	slices.SortFunc(replicas, func(a, b Replica) int { return strings.Compare(a.Topic, b.Topic) })
	found, _ := s.c.ends(ctx, s.broker, replicas, EarliestLocal, "Read") // the next fetch gets the errors that count
	starts := map[Partition]int64{}
	for _, r := range replicas {
		if start, ok := found[r.name()]; ok && start.Err == nil {
			starts[r.Partition] = start.Offset
		}
	}
	return starts
}
