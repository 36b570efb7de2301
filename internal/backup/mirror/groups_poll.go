package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"klogfs/internal/kafka/cluster"
	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/source/status"
	"klogfs/logstore/groups"
	"klogfs/logstore/layout"
)

// errTopicsInDoubt is the reason if a poll can't tell where an offset belongs.
var errTopicsInDoubt = cluster.Again(errors.New("a topic has just been created or deleted"))

// poll compares the offsets that the coordinators have with those of the store.
type poll struct {
	*Mirror
	// ids has the IDs of the topics that are copied, by name.
	ids    map[string]string
	denied *permissions
	mark   pollMark

	listed  map[string]cluster.GroupSummary
	readers status.Readers
	changes []coordinator.OffsetCommit
	// These count what the coordinators were asked for, and have sent.
	groups, offsets, subscriptions int
	// refused is the first error that will stay, and failed the first other one.
	refused, failed error
}

func newPoll(m *Mirror, denied *permissions) *poll {
	ids := m.store.TopicIDs()
	maps.DeleteFunc(ids, func(name, _ string) bool { return !m.opts.Topics.Has(name) || name == naming.GroupsTopic })
	return &poll{Mirror: m, ids: ids, denied: denied, listed: map[string]cluster.GroupSummary{}}
}

// pause returns the time until the next poll. It grows with the work, so that polls need a small share of a core.
func (p *poll) pause() time.Duration {
	const perGroup, perOffset = 2 * time.Millisecond, 50 * time.Microsecond
	const perSubscription = 10 * time.Microsecond
	return time.Duration(p.groups)*perGroup + time.Duration(p.offsets)*perOffset + time.Duration(p.subscriptions)*perSubscription
}

func (p *poll) note(err error) {
	if isRefusal(err) {
		p.refused = cmp.Or(p.refused, err)
	} else {
		p.failed = cmp.Or(p.failed, err)
	}
}

// askAll finds the changes of all groups, and returns how many the cluster has listed. That list may be incomplete without
// an error, so it also asks for the other groups of the store. Only a coordinator can tell that one is gone.
func (p *poll) askAll(ctx context.Context) (listed int) {
	const atOnce = 200
	summaries, err := p.cluster.AllVisibleGroups(ctx)
	p.note(err)
	p.checkListing(ctx, err)
	for _, g := range summaries {
		p.listed[g.Name] = g
	}
	stored, err := p.store.Groups().List()
	p.note(err)
	slices.Sort(stored)
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(cluster.GroupNames(summaries), stored))))
	for chunk := range slices.Chunk(all, atOnce) {
		if ctx.Err() != nil {
			break
		}
		p.ask(ctx, chunk, stored)
	}
	return len(summaries)
}

// ask adds the changes and the readers among some groups. stored has the sorted names of the store's groups.
func (p *poll) ask(ctx context.Context, names, stored []string) {
	subscriptions := p.askForMembers(ctx, names) // first, so that the poll has the last commit of a member that has left
	committing := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		p.note(p.denied.commits[name])
		_, isStored := slices.BinarySearch(stored, name)
		return p.denied.commits[name] != nil || len(name) > coordinator.MaxGroupLength || p.listed[name].IsShare() && !isStored
	})
	answers := p.cluster.CommitsOfEach(ctx, committing)
	for _, name := range committing {
		p.compare(name, answers[name])
	}
	for _, name := range names {
		p.addReader(name, subscriptions[name], answers[name])
	}
	p.groups += max(len(committing), len(subscriptions))
}

// compare adds the changes of a group.
func (p *poll) compare(group string, answer cluster.GroupCommits) {
	if isRefusal(answer.Err) {
		p.denied.commits[group] = answer.Err
	}
	p.note(answer.Err)
	stored, err := p.store.Groups().Get(group)
	if err != nil && !errors.Is(err, groups.ErrUnknownGroup) {
		p.note(err)
		return
	}
	p.offsets += len(answer.Commits)
	for tp, c := range answer.Commits {
		old, known := stored[tp]
		if id := p.ids[tp.Topic]; id != "" && (!known || c != cluster.Commit{Offset: old.Offset, LeaderEpoch: old.LeaderEpoch, Metadata: old.Metadata}) {
			p.changes = append(p.changes, coordinator.OffsetCommit{
				Group: group, Topic: tp.Topic, Partition: tp.Partition, TopicID: layout.ParseUUID(id),
				Offset: c.Offset, LeaderEpoch: c.LeaderEpoch, Metadata: c.Metadata,
			})
		}
	}
	if answer.Err != nil || answer.Partial {
		return
	}
	set := p.topics.Load()
	for tp := range stored {
		// The brokers would log a denial each time that confirm asks for a topic that can't be followed.
		if _, ok := answer.Commits[tp]; !ok && p.ids[tp.Topic] != "" && set.failed[tp.Topic] == nil {
			p.changes = append(p.changes, tombstone(group, tp))
		}
	}
}

// confirm drops the changes that metadata from after the answers doesn't support. The answers go by name, so they may be about
// a new topic. And offsets also vanish if their topic is deleted, or if the user may no longer describe it. The coordinator may
// know that before other brokers do, so all must agree to a tombstone.
func (p *poll) confirm(ctx context.Context) {
	meta, err := p.cluster.Metadata(ctx)
	if _, listed := meta.Topics[naming.GroupsTopic]; err == nil && listed && !p.poller.current().expectsGroups && p.opts.Topics.Has(naming.GroupsTopic) {
		p.outdated.send() // the first group has just created it, and it can probably be copied
		err = errTopicsInDoubt
	}
	if err != nil {
		p.changes, p.failed = nil, cmp.Or(p.failed, err)
		return
	}
	vanished := map[string]bool{}
	p.changes = slices.DeleteFunc(p.changes, func(c coordinator.OffsetCommit) bool {
		t := meta.Topics[c.Topic]
		if same := t.ID == p.ids[c.Topic]; !same && !c.Tombstone {
			p.note(errTopicsInDoubt)
			return true
		}
		if c.Tombstone {
			vanished[c.Topic] = true
		}
		return false
	})
	for _, b := range meta.Brokers {
		if len(vanished) == 0 {
			break
		}
		found, err := p.cluster.FindTopics(ctx, b, slices.Sorted(maps.Keys(vanished)))
		if err != nil {
			p.note(fmt.Errorf("confirm that offsets were deleted: %w", err))
		}
		maps.DeleteFunc(vanished, func(name string, _ bool) bool { return err != nil || found[name].ID != p.ids[name] })
	}
	p.changes = slices.DeleteFunc(p.changes, func(c coordinator.OffsetCommit) bool {
		return c.Tombstone && (!vanished[c.Topic] || len(meta.Brokers) == 0)
	})
}

// dropSetAside drops the changes for topics that have left the store since the poll began.
func (p *poll) dropSetAside() {
	ids := p.store.TopicIDs()
	p.changes = slices.DeleteFunc(p.changes, func(c coordinator.OffsetCommit) bool { return ids[c.Topic] != p.ids[c.Topic] })
}
