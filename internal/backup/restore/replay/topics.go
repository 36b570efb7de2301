package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/kafka/cluster"
	"klogfs/logstore/layout"
)

// createTopics creates some topics, or changes them, so that they have their partitions and their first settings.
func (r *replay) createTopics(ctx context.Context, topics []*topic) error {
	asked := map[*topic]bool{}
	var lost []*topic     // somebody else has created them
	var doubtful []*topic // an earlier run or a lost request may have created them, or somebody else
	err := r.inChunks(ctx, topics, func(chunk []*topic, m cluster.Metadata, b cluster.Broker) error {
		chunk = filter(chunk, (*topic).needsSettings)
		failed, err := r.configure(ctx, b, chunk, func(t *topic) topicConfig { return t.First }, false)
		for _, t := range chunk {
			if errors.Is(failed[t], cluster.ErrTopicExists) && t.Create && !asked[t] && !r.journal.Resumes {
				lost = append(lost, t)
			}
			asked[t] = true
		}
		if err != nil {
			return err
		}
		for _, t := range chunk {
			reason := failed[t]
			if t.Create && errors.Is(reason, cluster.ErrTopicExists) {
				reason = nil
				doubtful = append(doubtful, t)
			}
			if !t.Create && reason == nil && len(m.Topics[t.Name].Leaders) < len(t.parts) {
				if reason = r.Cluster.GrowTopic(ctx, b, t.Name, int32(len(t.parts))); errors.Is(reason, cluster.ErrTopicExists) {
					reason = nil
				}
			}
			if reason == nil {
				r.journal.noteConfigured(t.topicState)
				r.progress() // a quota may let only some through
			} else if err == nil {
				err = fmt.Errorf("prepare topic %s: %w", t.Name, reason)
			}
		}
		return err
	})
	if err == nil && len(lost) == 0 {
		lost, err = r.findTaken(ctx, doubtful)
	}
	if len(lost) > 0 {
		return errors.Join(refuseTaken(namesOf(lost)...), r.giveWay(ctx, lost))
	}
	return err
}

// findTaken returns those of some topics that this restore hasn't created.
func (r *replay) findTaken(ctx context.Context, topics []*topic) ([]*topic, error) {
	configs, err := r.readConfigs(ctx, namesOf(topics))
	if err != nil {
		return nil, err
	}
	return filter(topics, func(t *topic) bool { return !t.isIn(configs[t.Name]) }), nil
}

// refuseTaken returns the error for topics that somebody else has created first.
func refuseTaken(names ...string) error {
	return Refuse("somebody else has just created topic %s: if that is another restore, let it finish; "+
		"otherwise stop the topic's producers, and run this command again", usertext.Summary(names))
}

// prepareLogs waits until the leaders have the first settings, and notes where their logs end.
func (r *replay) prepareLogs(ctx context.Context) error {
	begun, ends, used := time.Now(), make([]int64, len(r.parts)), make([]bool, len(r.parts))
	pending := func(p *partition) bool { return p.maxBatch == 0 && !p.topic.is(verified) }
	err := r.onLeaders(ctx, r.parts, pending, func(s share) {
		var limits map[string]int
		var failed error
		var checking sync.WaitGroup
		checking.Go(func() { limits, failed = r.checkLeader(ctx, s, time.Since(begun) < 5*time.Second) })
		earliest, latest := r.bounds(ctx, s)
		checking.Wait()
		for p, end := range latest {
			start, known := earliest[p]
			if limit, ok := limits[p.Topic]; ok && known {
				p.maxBatch = limit
				p.maxSent = r.Cluster.MaxBatchBytes(p.Topic)
				ends[p.index] = end
				used[p.index] = end > start
				r.progress()
			} else if known {
				s.fail(p, cmp.Or(failed, cluster.ErrUnknownTopic))
			}
		}
	})
	for _, p := range r.parts {
		if err == nil && used[p.index] && p.topic.is(prepared) && !r.Append && !p.topic.source.Unused {
			err = fmt.Errorf("topic %s has got records since the restore began: stop its producers, and then add --append, or delete the topic; "+
				"if another restore has sent them, --append doubles them", p.Topic)
		}
	}
	if err != nil {
		return err
	}
	return r.journal.update(func() {
		for _, p := range r.parts {
			if p.topic.is(prepared) {
				p.topic.Append = p.topic.Append || used[p.index]
				p.Start = ends[p.index]
				p.Mark.Offset = p.Start
				p.Origin = p.Start
				p.LogStart = p.Start
			}
			p.check.at = p.Start
		}
		for _, t := range r.topics {
			if !t.is(prepared) {
				continue
			}
			if id := t.parts[0].leader.TopicID; id != [16]byte{} {
				t.ID = layout.FormatUUID(id)
			}
			t.enter(filling)
		}
	})
}

// checkLeader returns the size of the largest batch for each topic whose settings are fit, and the first reason why one isn't.
// early is set as long as a broker may not yet know of a change.
func (r *replay) checkLeader(ctx context.Context, s share, early bool) (limits map[string]int, failed error) {
	topics := map[string]*topic{}
	for _, p := range s.parts {
		topics[p.Topic] = p.topic
	}
	limits = map[string]int{}
	err := r.Cluster.TopicConfigsOf(ctx, s.broker, slices.Collect(maps.Keys(topics)), func(name string, c cluster.TopicConfig) {
		t := topics[name]
		effective := effectiveConfig(c)
		switch {
		case t == nil:
			return
		case errors.Is(c.Err, cluster.ErrUnsupported):
			effective, c.Err = t.First, nil
		case c.Err == nil:
			if c.Err = t.check(effective); c.Err != nil && early {
				c.Err = cluster.Again(c.Err)
			}
		}
		if failed = cmp.Or(failed, c.Err); c.Err == nil {
			limits[name] = int(max(min(effective.number(maxBatchKey, defaultMaxBatch), effective.number(segmentSizeKey, math.MaxInt32)), 1))
		}
	})
	return limits, cmp.Or(err, failed)
}
