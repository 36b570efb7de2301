package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/cluster"
)

// Each restore sets afterKey of its topics to a number of its own, its claim. Only one restore can create a topic. But two can
// find a topic that exists unused, and both claim it. So each waits for a rival that has looked just before, and goes on unless
// that has replaced its claim. This is Fischer's mutual exclusion. A slower rival shows in the log (rivals.go).

// claimPrefix begins a number of milliseconds that is as good as anyTime, and that nobody would choose.
const claimPrefix = "8765432"

// claim returns the value of afterKey with which this restore holds its topics.
func (r *replay) claim() string {
	if r.journal.Producer == nil { // in a dry run, and at the start of a later round
		return anyTime
	}
	return fmt.Sprintf("%s%012d", claimPrefix, uint64(*r.journal.Producer)%1e12)
}

func isClaim(value string) bool {
	return len(value) == len(anyTime) && strings.HasPrefix(value, claimPrefix)
}

// takeTopics gives the cluster the topics, with their partitions and their first settings. Those that exist come first.
// Otherwise one restore could create the new topics while its rival claims the others.
func (r *replay) takeTopics(ctx context.Context) error {
	exists := func(t *topic) bool { return t.is(planned) && !t.Create && isClaim(t.First[afterKey]) }
	if err := r.claimTopics(ctx, filter(r.topics, exists)); err != nil {
		return err
	}
	return r.createTopics(ctx, filter(r.topics, (*topic).needsSettings))
}

// claimTopics is createTopics for topics that exist. It fails if another restore claims one at the same time.
func (r *replay) claimTopics(ctx context.Context, topics []*topic) error {
	const shortestWait, longestWait = 100 * time.Millisecond, 2 * time.Second
	if len(topics) == 0 {
		return nil
	}
	begun := time.Now()
	if err := r.refuseClaimed(ctx, topics); err != nil {
		return err
	}
	if err := r.createTopics(ctx, topics); err != nil {
		return err
	}
	wait := max(2*time.Since(begun), shortestWait)
	if err := timelimit.Sleep(ctx, min(wait, longestWait, r.Timeout/2)); err != nil {
		return err
	}
	return r.refuseClaimed(ctx, topics)
}

// refuseClaimed returns an error if one of some topics has the claim of another restore.
func (r *replay) refuseClaimed(ctx context.Context, topics []*topic) error {
	configs, err := r.readConfigs(ctx, namesOf(topics))
	if err != nil {
		return err
	}
	lost := filter(topics, func(t *topic) bool {
		value := configs[t.Name].Own[afterKey]
		return t.isSetByRestore(afterKey, value) && value != t.First[afterKey]
	})
	if len(lost) == 0 {
		return nil
	}
	return errors.Join(refuseHeld(lost, configs), r.giveWay(ctx, lost))
}

// giveWay leaves some topics to somebody else. It also releases the others that have no records yet, or two restores that have each
// won a part would wait for each other.
func (r *replay) giveWay(ctx context.Context, lost []*topic) error {
	err := r.journal.update(func() {
		for _, t := range lost {
			t.enter(taken) // or the next run might take the settings of another restore for its own
		}
	})
	if err != nil {
		return err
	}
	won, err := r.findWon(ctx)
	if err != nil {
		return err
	}
	refused, err := r.alter(ctx, won, (*topic).ownSettings, false)
	stuck := filter(won, func(t *topic) bool { return refused[t] != nil })
	// Without a claim, the settings may be those of a rival by now. The journal stays, because only it has the former ones.
	unclaimed := filter(r.topics, func(t *topic) bool { return !t.Create && !t.HasBegun() && !isClaim(t.First[afterKey]) })
	r.gaveWay = err == nil && len(stuck)+len(unclaimed) == 0
	return errors.Join(err, r.releaseEarlier(ctx))
}

// findWon returns the topics that this restore has created or claimed, and hasn't begun to fill.
func (r *replay) findWon(ctx context.Context) ([]*topic, error) {
	var topics []*topic
	err := r.withMetadata(ctx, func(m cluster.Metadata, _ cluster.Broker) error {
		topics = filter(r.topics, func(t *topic) bool {
			_, listed := m.Topics[t.Name]
			return t.is(prepared) || t.is(planned) && listed
		})
		return nil
	})
	if err != nil {
		return nil, err
	}
	configs, err := r.readConfigs(ctx, namesOf(topics))
	return filter(topics, func(t *topic) bool {
		c := configs[t.Name]
		return c.Err == nil && (t.Create || isClaim(c.Own[afterKey])) && t.isIn(c)
	}), err
}

// ownSettings returns the changes that undo all settings for the restore.
func (t *topic) ownSettings() changes {
	all := changes{}
	maps.Copy(all, t.Final)
	maps.Copy(all, t.Retention)
	return all
}
