package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/kafka/naming"
	"klogfs/logstore/config"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/partition"
)

// Env is what the groups need from their store.
type Env struct {
	Logs   *partition.Env
	Config config.Server
	// Writable reports whether the store may be written.
	Writable func() bool
	// Partition returns the log of a partition, or an error if the store doesn't have it.
	Partition func(naming.TopicPartition) (*partition.Log, error)
	// Partitions returns the logs of a topic's partitions, in any order.
	Partitions func(topic string) []*partition.Log
	// CheckMissing, unless it is nil, returns ErrMissingCommits if a group's partition of __consumer_offsets is missing.
	CheckMissing func(group string) error
	// AcceptLoss lets Get return the commits that are left after damage.
	AcceptLoss bool
	// CreateTopic creates a topic with a configuration.
	CreateTopic func(name string, partitions int32, config map[string]string) error
}

// Groups are the consumer groups of a store. All methods may be called by several goroutines at
// once.
type Groups struct {
	env Env

	// committing is held while commits are appended or deleted.
	committing locks.Mutex[locks.GroupsCommitting]
	// deleted selects the commits that Settle must delete. It is guarded by committing.
	deleted []selection
	// settled is closed when Settle has finished.
	settled chan struct{}
	// allReset is set once no log needs BeforeAppend any more.
	allReset atomic.Bool

	mu   locks.Mutex[locks.GroupsMu]
	logs map[*partition.Log]*commitLog // the partitions of __consumer_offsets that were read
	room room
}

// New returns the groups of a store. Until Settle has returned, they can't be changed.
func New(env Env) *Groups {
	return &Groups{env: env, settled: make(chan struct{}), logs: map[*partition.Log]*commitLog{}, room: room{limit: coordinator.MostCommitBytes}}
}

// Await waits until Settle has returned. It returns early with an error if the context ends or the
// store is closed.
func (g *Groups) Await(ctx context.Context) error {
	select {
	case <-g.settled:
		return nil
	case <-g.env.Logs.Done:
		return layout.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// List returns the names of the groups that have committed offsets, sorted. If some commits can't
// be read, it returns an error and the other groups.
func (g *Groups) List() ([]string, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	err := g.refresh(g.env.Partitions(naming.GroupsTopic))
	var names []string
	for _, l := range g.logs {
		for name, group := range l.groups {
			if g.hasCurrent(group) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// ListFor is like List, for the groups that have commits for a topic, also negative ones. It doesn't look at other groups.
func (g *Groups) ListFor(topic string) ([]string, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	err := g.refresh(g.env.Partitions(naming.GroupsTopic))
	var names []string
	for _, l := range g.logs {
		for group := range l.byTopic[topic] {
			names = append(names, group.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// Offsets returns the offsets that all groups have committed, by group. If some commits can't be read, it returns
// an error and the others.
func (g *Groups) Offsets() (map[string]map[naming.TopicPartition]int64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	err := g.refresh(g.env.Partitions(naming.GroupsTopic))
	all := map[string]map[naming.TopicPartition]int64{}
	for _, l := range g.logs {
		for name, group := range l.groups {
			for tp, c := range g.current(group, 0) {
				if all[name] == nil {
					all[name] = make(map[naming.TopicPartition]int64, len(group.commits))
				}
				all[name][tp] = c.Offset
			}
		}
	}
	return all, err
}

// Get returns the offsets that a group has committed. It returns ErrUnknownGroup if there are none. For a share
// group, the error also is ErrShareGroup. It returns ErrMissingCommits if the offsets may be on another disk, or in a
// damaged batch.
func (g *Groups) Get(group string) (map[naming.TopicPartition]Committed, error) {
	all, err := g.get(group, 0, true)
	if damage := g.checkIntact(group); damage != nil {
		return nil, damage
	}
	hasNone := errors.Is(err, ErrUnknownGroup) && !errors.Is(err, ErrShareGroup)
	if hasNone && g.env.CheckMissing != nil {
		return nil, cmp.Or(g.env.CheckMissing(group), err)
	}
	return all, err
}

// AsCommitted is like Get, but also returns negative offsets, as a broker does. Some clients commit −2 for the earliest offset.
// It leaves missing partitions to the caller, who may have other disks.
func (g *Groups) AsCommitted(group string) (map[naming.TopicPartition]Committed, error) {
	return g.get(group, math.MinInt64, true)
}

// get returns the commits from an offset on. Unless whole is set, they may lack their metadata.
func (g *Groups) get(group string, least int64, whole bool) (map[naming.TopicPartition]Committed, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	all, err := g.getLocked(group, least, whole)
	if errors.Is(err, errLostRecord) { // the cleaner has removed it since a newer one came, or it is damaged by now
		all, err = g.getLocked(group, least, whole)
	}
	return all, err
}

func (g *Groups) getLocked(group string, least int64, whole bool) (map[naming.TopicPartition]Committed, error) {
	logs := g.logsOf(group)
	if err := g.refresh(logs); err != nil {
		return nil, err
	}
	all := map[naming.TopicPartition]Committed{}
	shares := false
	for _, p := range logs {
		current := g.current(g.logs[p].find(group), least)
		shares = shares || g.logs[p].shareGroups[group] != nil
		if !whole {
			maps.Copy(all, withoutMetadata(current))
			continue
		}
		commits, err := withMetadata(p, current)
		if errors.Is(err, errLostRecord) {
			g.logs[p].shortened = -1 // so the log is read again, as after a start
		}
		if err != nil {
			return nil, err
		}
		maps.Copy(all, commits)
	}
	if len(all) == 0 && shares {
		return nil, fmt.Errorf("%q: %w: %w", group, ErrUnknownGroup, ErrShareGroup)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%q: %w", group, ErrUnknownGroup)
	}
	return all, nil
}

// stored returns the partitions of all commits of a group that were read, including those that aren't valid.
func (g *Groups) stored(group string) (partitions []naming.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range g.logsOf(group) {
		if found := g.logs[p].find(group); found != nil {
			partitions = slices.AppendSeq(partitions, maps.Keys(found.commits))
		}
	}
	return partitions
}

// logsOf returns the partitions of __consumer_offsets that may have commits of a group. In a
// broker's log directory, these are all partitions: their total number is unknown.
func (g *Groups) logsOf(group string) []*partition.Log {
	if !g.env.Writable() {
		return g.env.Partitions(naming.GroupsTopic)
	}
	if tp, ok := g.coordinator(group); ok {
		if p, err := g.env.Partition(tp); err == nil {
			return []*partition.Log{p}
		}
	}
	return nil
}

// refresh reads new records of partitions of __consumer_offsets. The caller must hold mu.
func (g *Groups) refresh(logs []*partition.Log) error {
	for p := range g.logs {
		if p.Deleted() {
			g.forget(p)
		}
	}
	var errs []error
	for _, p := range logs {
		err := errors.Join(p.AwaitReady(context.Background()), p.Refresh())
		if err == nil {
			err = g.read(p)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// current returns the commits that are valid. Like a broker, it finds commits by the name of the
// topic and ignores the topic ID, which is different after a topic was restored from a backup. But
// if the store has created the topic itself, a commit with another ID was made for a deleted topic
// of the same name. Kafka also stores commits for partitions that can't exist, and negative offsets.
// Offsets below least are left out. The group may be nil.
func (g *Groups) current(group *groupCommits, least int64) commitMap {
	if group == nil {
		return nil
	}
	valid := make(commitMap, len(group.commits))
	for tp, c := range group.commits {
		if c.Offset >= least && g.applies(tp, c.Committed) {
			valid[tp] = c
		}
	}
	return valid
}

// hasCurrent reports whether a group has a valid commit that isn't negative.
func (g *Groups) hasCurrent(group *groupCommits) bool {
	for tp, c := range group.commits {
		if c.Offset >= 0 && g.applies(tp, c.Committed) {
			return true
		}
	}
	return false
}

// isShareGroup reports whether a name is that of a share group, which has no commits.
func (g *Groups) isShareGroup(group string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	logs := g.logsOf(group)
	if g.refresh(logs) != nil {
		return false // an error of reading old commits is no reason to refuse new ones
	}
	shares := false
	for _, p := range logs {
		if found := g.logs[p].find(group); found != nil && g.hasCurrent(found) {
			return false
		}
		shares = shares || g.logs[p].shareGroups[group] != nil
	}
	return shares
}

// applies reports whether a commit is for the partition that has its name now.
func (g *Groups) applies(tp naming.TopicPartition, c Committed) bool {
	topic, _ := g.env.Logs.Topic(tp.Topic)
	return tp.CanExist() && (topic.Adopted || topic.ID == "" || c.mayBeFor(topic.ID))
}
