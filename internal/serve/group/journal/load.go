package journal

import (
	"log/slog"
	"sync"
	"time"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source/grouplog"
)

// A Loader takes over a group with members, given its records in the order of the log. It must not call Await. If it
// returns an error, it must keep nothing of the group.
type Loader func(group string, records []coordinator.Record) error

type loading struct {
	// opened is closed once partitions is set, which has a function that loads each partition once.
	opened     chan struct{}
	partitions []func()
}

// Start loads the groups in the background, once the logs are open.
func (j *Journal) Start(load Loader) {
	if j == nil {
		return
	}
	j.tasks.Go(func() {
		if j.store.AwaitGroups(j.ctx) == nil {
			count := grouplog.Partitions(j.store)
			for number := range count {
				j.partitions = append(j.partitions, sync.OnceFunc(func() { j.loadPartition(number, count, load) }))
			}
		}
		close(j.opened)
		j.tasks.Go(j.maintain)
		j.AwaitAll()
	})
}

// Await returns once a group is loaded. It doesn't wait for the other partitions of __consumer_offsets.
func (j *Journal) Await(group string) {
	if j == nil {
		return
	}
	<-j.opened
	if len(j.partitions) > 0 {
		j.partitions[coordinator.PartitionFor(group, int32(len(j.partitions)))]()
	}
}

// AwaitAll returns once all groups are loaded.
func (j *Journal) AwaitAll() {
	if j == nil {
		return
	}
	<-j.opened
	for _, load := range j.partitions {
		load()
	}
}

func (j *Journal) loadPartition(number, count int32, load Loader) {
	report := func(cause error) {
		j.log.Error("can't read all saved groups: their members must join again", slog.Int("partition", int(number)), slog.Any("cause", cause))
	}
	log, err := grouplog.Log(j.store, number)
	if err != nil {
		report(err)
		return
	}
	groups, err := grouplog.Read(j.ctx, log, report)
	if j.ctx.Err() != nil {
		return
	}
	if err != nil {
		report(err)
	}
	for _, g := range groups {
		if coordinator.PartitionFor(g.Name, count) == number { // otherwise the topic has grown, and its commits are lost too
			j.loadGroup(g, load)
		}
	}
}

func (j *Journal) loadGroup(g *grouplog.Group, load Loader) {
	j.change(g.Name, func(e *entry) {
		e.noteStored(g.Records)
		e.share = g.Share
		if !g.HasMembers && !g.Share {
			e.remains = g.Records
		}
	})
	switch {
	case !g.HasMembers:
		j.Prune(g.Name)
	case g.Doubtful:
		j.log.Info("members not loaded: they are from a broker or a backup, or from before damage", slog.String("group", g.Name))
		j.dismiss(g)
	default:
		err := load(g.Name, g.Records)
		if err != nil {
			j.log.Error("can't load a group: its members must join again", slog.String("group", g.Name), slog.Any("cause", err))
			j.dismiss(g)
		}
	}
}

func (j *Journal) dismiss(g *grouplog.Group) { j.Retire(g.Name, g.Emptied(time.Now().UnixMilli())) }
