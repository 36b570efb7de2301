package grouplog

import (
	"context"
	"fmt"
	"sync"

	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// A Dismisser removes saved members from a store that no client can reach, when the offsets of their group are changed. They
// may still be running. At the next start, their commits would undo the change. Without their records they must join
// again, and then begin at the new offsets.
//
// The zero value is ready, and safe for concurrent use. Nobody else may write the records of groups meanwhile.
type Dismisser struct {
	mu sync.Mutex
	// groups has the groups of each partition that was read.
	groups map[*partition.Log]map[string]*Group
}

// Dismiss removes the members of a group. If it has no commits, it also removes the group.
func (d *Dismisser) Dismiss(store *logstore.Store, group string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	err := d.dismiss(store, group)
	if err != nil {
		return fmt.Errorf("the offsets of %q are changed, but its former members may commit over them: try again: %w", group, err)
	}
	return nil
}

func (d *Dismisser) dismiss(store *logstore.Store, group string) error {
	partitions := Partitions(store)
	if partitions == 0 {
		return nil
	}
	log, err := Log(store, coordinator.PartitionFor(group, partitions))
	if err != nil {
		return err
	}
	groups, err := d.groupsIn(log)
	g := groups[group]
	if err != nil || g == nil || g.Share {
		return err
	}
	var remains []coordinator.Record
	if MayHaveCommits(store, group) {
		if !g.HasMembers {
			return nil
		}
		remains = append(remains, g.Emptied(log.Shared.Now()))
	}
	err = Append(log, append(Tombstones(g.Keys()), remains...))
	if err != nil {
		return err
	}
	if remains == nil {
		delete(groups, group)
	} else {
		groups[group] = &Group{Name: group, Records: remains}
	}
	return nil
}

func (d *Dismisser) groupsIn(log *partition.Log) (map[string]*Group, error) {
	if d.groups[log] != nil {
		return d.groups[log], nil
	}
	groups, err := Read(context.Background(), log, func(error) {}) // the log counts damage, and no start can load what it hides
	if err != nil {
		return nil, err
	}
	if d.groups == nil {
		d.groups = map[*partition.Log]map[string]*Group{}
	}
	d.groups[log] = groups
	return groups, nil
}
