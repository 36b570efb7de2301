package grouplog

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"klogfs/batch"
	"klogfs/internal/kafka/coordinator"
	"klogfs/logstore/partition"
)

// A Group is what compaction would leave of a group's records, without its commits.
type Group struct {
	Name string
	// Records are in the order of the log.
	Records []coordinator.Record
	// HasMembers is set if the records have members. Doubtful is set if some of these weren't saved by this store, or
	// if a later record is lost, which may have removed them.
	HasMembers, Doubtful bool
	// Share is set for a share group.
	Share bool
}

// A liveRecord is the newest record of its key.
type liveRecord struct {
	coordinator.Record
	offset int64
	own    bool
}

// Read returns the groups in a partition of __consumer_offsets. It calls damaged for what it can't read, and goes on if it can.
// With an error, it returns what it has read.
func Read(ctx context.Context, log *partition.Log, damaged func(error)) (map[string]*Group, error) {
	live := map[string]liveRecord{}
	c := partition.Cursor{Log: log, Context: ctx, Offset: log.LogStartOffset(), End: log.EndOffset()}
	defer c.Close()
	var passed, doubtfulBelow int64
	c.Damaged = func(err error) {
		doubtfulBelow = passed
		damaged(err)
	}
	visit := func(r *batch.Record) {
		passed = r.Offset + 1
		switch {
		case coordinator.IsCommitKey(r.Key):
		case r.Value == nil:
			delete(live, string(r.Key))
		default:
			record := coordinator.Record{Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
			live[string(r.Key)] = liveRecord{record, r.Offset, isFrom(r, log.Dir.ID)}
		}
	}
	for ctx.Err() == nil && c.Next(visit) {
	}
	err := cmp.Or(ctx.Err(), c.Err, log.Offline())
	if err != nil {
		doubtfulBelow = passed
	}
	return byGroup(live, doubtfulBelow), err
}

func isFrom(r *batch.Record, directoryID string) bool {
	for name, value := range r.Headers() {
		if string(name) == originHeader {
			return string(value) == directoryID
		}
	}
	return false
}

func byGroup(live map[string]liveRecord, doubtfulBelow int64) map[string]*Group {
	groups := map[string]*Group{}
	inOrder := slices.SortedFunc(maps.Values(live), func(a, b liveRecord) int { return cmp.Compare(a.offset, b.offset) })
	for _, r := range inOrder {
		name, _, ok := coordinator.GroupOf(r.Key)
		if !ok {
			continue
		}
		if groups[name] == nil {
			groups[name] = &Group{Name: name}
		}
		groups[name].add(r.Record, !r.own || r.offset < doubtfulBelow)
	}
	return groups
}

func (g *Group) add(r coordinator.Record, doubtful bool) {
	g.Records = append(g.Records, r)
	_, isShare := coordinator.ShareGroupOf(r.Key)
	g.Share = g.Share || isShare
	membership, _ := coordinator.ParseMembership(r.Key, r.Value)
	if membership.Active {
		g.HasMembers = true
		g.Doubtful = g.Doubtful || doubtful
	}
}

// Keys returns the keys of the group's records.
func (g *Group) Keys() [][]byte {
	keys := make([][]byte, len(g.Records))
	for i, r := range g.Records {
		keys[i] = r.Key
	}
	return keys
}

// Emptied returns the record that replaces all others if the members are dismissed. It is that of an empty classic group,
// which members of any protocol may join. now is in milliseconds since 1970.
func (g *Group) Emptied(now int64) coordinator.Record {
	empty := coordinator.ClassicGroup{Name: g.Name, ProtocolType: "consumer", Changed: now}
	for _, r := range g.Records {
		former, isClassic := coordinator.ParseClassicGroup(r)
		if isClassic {
			empty.ProtocolType = former.ProtocolType
			empty.Generation = former.Generation + 1
		}
	}
	return empty.Record()
}
