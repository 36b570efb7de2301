// Package journal saves the groups of a store in __consumer_offsets, and loads them at the next start.
//
// A record is in the log before a client learns of what it says, but isn't synced: it survives the process, as a commit does.
// If a write fails, as on a full disk, the group goes on. The journal keeps the newest record of each key, and tries again.
//
// A group without members is retired. It leaves a few small records, its remains, for as long as it has commits.
package journal

import (
	"context"
	"hash/maphash"
	"log/slog"
	"sync"
	"sync/atomic"

	"klogfs/internal/kafka/coordinator"
	"klogfs/internal/source/grouplog"
	"klogfs/logstore"
)

// Journal is safe for concurrent use, but the calls for one group must follow each other, and Await. A nil Journal saves nothing.
type Journal struct {
	store *logstore.Store
	log   *slog.Logger
	seed  maphash.Seed
	// shards has the groups by a hash of their names, so that few wait for each other's writes.
	shards [64]shard
	loading

	// ctx ends with Close.
	ctx   context.Context
	stop  context.CancelFunc
	tasks sync.WaitGroup
	// failed gets an element when a write has failed, and wanted when the topic will be needed.
	failed, wanted chan struct{}
	// failing is set from a failed write until all records are written.
	failing atomic.Bool
}

type shard struct {
	mu     sync.Mutex
	groups map[string]*entry
	// behind has the groups with records that aren't written.
	behind map[string]*entry
	// swept is how many groups there were after the last sweep.
	swept  int
	closed bool
}

// New returns the journal of a writable store. Call Start next.
func New(store *logstore.Store, log *slog.Logger) *Journal {
	j := &Journal{store: store, log: log, seed: maphash.MakeSeed(), failed: make(chan struct{}, 1), wanted: make(chan struct{}, 1)}
	j.opened = make(chan struct{})
	j.ctx, j.stop = context.WithCancel(context.Background())
	for i := range j.shards {
		j.shards[i].groups = map[string]*entry{}
		j.shards[i].behind = map[string]*entry{}
	}
	return j
}

func (j *Journal) shardOf(group string) *shard {
	return &j.shards[maphash.String(j.seed, group)%uint64(len(j.shards))]
}

// change calls a function with the entry of a group, and writes the records that it has added.
func (j *Journal) change(group string, edit func(*entry)) {
	if j == nil {
		return
	}
	s := j.shardOf(group)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.groups[group]
	if e == nil {
		e = &entry{group: group}
		s.groups[group] = e
	}
	if s.closed || e.share {
		return
	}
	edit(e)
	j.flush(s, e)
	j.sweep(s)
}

// Write saves some records of a group: all or none. If the group was retired, they replace its remains.
// The caller must not change them afterwards.
func (j *Journal) Write(group string, records ...coordinator.Record) {
	j.change(group, func(e *entry) {
		if e.remains != nil {
			e.clear()
		}
		e.discarded = nil
		e.add(records)
	})
}

// Retire deletes the records of a group whose last member has gone. If the group has commits, remains take their place.
func (j *Journal) Retire(group string, remains ...coordinator.Record) {
	j.change(group, func(e *entry) {
		if grouplog.MayHaveCommits(j.store, group) {
			e.retire(remains)
		} else {
			e.discard(remains)
		}
	})
}

// Remains returns the records that a retired group has left, or nil.
func (j *Journal) Remains(group string) []coordinator.Record {
	if j == nil {
		return nil
	}
	s := j.shardOf(group)
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.groups[group]
	if e == nil {
		return nil
	}
	return e.remains
}

// Prune deletes the remains of a group if it no longer has commits.
func (j *Journal) Prune(group string) {
	j.change(group, func(e *entry) {
		if j.isObsolete(e) {
			e.discard(e.remains)
		}
	})
}

func (j *Journal) isObsolete(e *entry) bool {
	return e.remains != nil && !grouplog.MayHaveCommits(j.store, e.group)
}

// sweep prunes the groups of a shard whenever their number has doubled. Commits also vanish with their topic, or with an
// aborted transaction.
func (j *Journal) sweep(s *shard) {
	const few = 4
	if len(s.groups) <= 2*s.swept+few {
		s.swept = min(s.swept, len(s.groups))
		return
	}
	for _, e := range s.groups {
		if j.isObsolete(e) {
			e.discard(e.remains)
			j.flush(s, e)
		}
	}
	s.swept = len(s.groups)
}

// Close tries once more to write what is left. Later changes aren't saved.
func (j *Journal) Close() {
	j.stop()
	j.tasks.Wait()
	for i := range j.shards {
		s := &j.shards[i]
		s.mu.Lock()
		s.closed = true
		s.mu.Unlock()
	}
	if !j.catchUp() {
		j.log.Error("some groups aren't saved: their members must join again after the next start")
	}
}
