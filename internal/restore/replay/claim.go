package replay

import (
	"context"
	"fmt"
	"strings"
	"time"

	"klogfs/internal/base/timelimit"
)

// Only one restore can create a topic. But two can find a topic that exists unused, and both change its settings. So each sets
// afterKey to a number of its own, its claim. It waits for a rival that has looked just before, and goes on if the claim is still
// there. This is Fischer's mutual exclusion. A rival that is slower than the wait shows in the log (rivals.go).

// claimPrefix begins a number of milliseconds that is as good as anyTime, and that nobody would choose.
const claimPrefix = "8765432"

// claim returns the value of afterKey with which this restore holds a topic.
func (r *replay) claim(t *topic) string {
	if t.Create || t.Begun || r.journal.Producer == nil {
		return anyTime
	}
	return fmt.Sprintf("%s%012d", claimPrefix, uint64(*r.journal.Producer)%1e12)
}

func isClaim(value string) bool {
	return len(value) == len(anyTime) && strings.HasPrefix(value, claimPrefix)
}

// claimTopics is createTopics, but refuses the topics that another restore claims at the same time.
func (r *replay) claimTopics(ctx context.Context) error {
	const shortestWait, longestWait = 100 * time.Millisecond, 2 * time.Second
	claimed := filter(r.topics, func(t *topic) bool { return !t.Begun && isClaim(t.First[afterKey]) })
	if len(claimed) == 0 {
		return r.createTopics(ctx)
	}
	begun := time.Now()
	if err := r.refuseClaimed(ctx, claimed); err != nil {
		return err
	}
	if err := r.createTopics(ctx); err != nil {
		return err
	}
	wait := max(2*time.Since(begun), shortestWait)
	if err := timelimit.Sleep(ctx, min(wait, longestWait, r.Timeout/2)); err != nil {
		return err
	}
	return r.refuseClaimed(ctx, claimed)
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
	return r.giveUp(namesOf(lost), refuseHeld(lost, configs))
}
