package consumer

import (
	"iter"
	"log/slog"
	"maps"
	"slices"
	"time"

	"klogfs/internal/serve/group/assignor"
)

// assignIfDue computes new targets if the present ones are outdated.
func (g *Group) assignIfDue() {
	now := time.Now()
	if g.assignmentEpoch == g.epoch || now.Before(g.nextAssignment) {
		return
	}
	for m, target := range g.newTargets() {
		m.target = target
		g.write(g.records.Target(m.id, topicsOf(target)))
	}
	g.assignmentEpoch = g.epoch
	g.nextAssignment = now.Add(g.pause())
	g.write(g.records.AssignmentEpoch(g.epoch, now))
	g.Log.Info("group rebalanced", slog.String("group", g.name), slog.Int("epoch", int(g.epoch)), slog.Int("members", len(g.members)))
}

// newTargets runs the assignor, and returns the members whose targets would change.
func (g *Group) newTargets() iter.Seq2[*member, []assignor.Partition] {
	return func(yield func(*member, []assignor.Partition) bool) {
		members := slices.Collect(maps.Values(g.members))
		inputs := make([]assignor.Member, len(members))
		for i, m := range members {
			inputs[i] = assignor.Member{ID: m.id, InstanceID: m.instanceID, Subscription: &m.subscription.Subscription, Previous: m.target}
		}
		for i, target := range assignor.ByName[g.assignorName()](inputs) {
			if !slices.Equal(target, members[i].target) && !yield(members[i], target) {
				return
			}
		}
	}
}

// targetsFit reports whether the targets are current, and the assignor would keep them all.
func (g *Group) targetsFit() bool {
	if g.assignmentEpoch != g.epoch {
		return false
	}
	for range g.newTargets() {
		return false
	}
	return true
}

// pause returns how long new targets stay at least. While many members join a large group, one assignment then serves
// several. A broker always waits for a second (group.consumer.assignment.interval.ms).
func (g *Group) pause() time.Duration {
	const small, perUnit = 1000, 20 * time.Microsecond
	size := 0
	for _, m := range g.members {
		size += 1 + len(m.subscription.Partitions) + len(m.target)
	}
	if size < small {
		return 0
	}
	return min(time.Duration(size)*perUnit, time.Second)
}

// assignorName returns the assignor that most members have asked for. With equal votes, the order of the settings decides.
func (g *Group) assignorName() string {
	votes := map[string]int{}
	for _, m := range g.members {
		votes[m.assignor]++
	}
	return slices.MaxFunc(g.Assignors, func(a, b string) int { return votes[a] - votes[b] })
}
