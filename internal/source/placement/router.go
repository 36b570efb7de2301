// Package placement keeps records from going to the wrong partition unnoticed. A key means the same only within one
// partition: compaction, tombstones and the order of records know no other.
package placement

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source/recent"
	"klogfs/logstore/format"
	"klogfs/logstore/partitioner"
)

// ErrMissesKey is returned for a tombstone that would go to another partition than the records of its key, or whose
// key lacks their schema ID.
var ErrMissesKey = errors.New("a tombstone may miss its key")

// Options say how a Router works.
type Options struct {
	Topic       string
	Partitioner partitioner.Partitioner
	// KeepPartition sends each record to the partition that its line names.
	KeepPartition bool
	// HasPartition is set if the user has chosen one partition for all records.
	HasPartition bool
	// Insists takes a tombstone with a warning, although its key lacks the schema ID of the topic's keys.
	Insists bool
	// IsCompacted reports whether the topic is known to be compacted.
	IsCompacted func() bool
	// Later calls a function with the newest records in the background, as recent.Look does.
	Later func(check func([]recent.Record))
	// Recent returns the newest records of the topic, as recent.Reader does.
	Recent func(since time.Time) ([]recent.Record, error)
	// Oldest returns its oldest records, as recent.Reader does.
	Oldest func() ([]recent.Record, error)
	// Warn is called at most once for each message, and never by two goroutines at once.
	Warn   func(message, detail string)
	Advice Advice
}

// Advice has the words in which a command and a mount differ. Each is the beginning of a sentence or all of it.
type Advice struct {
	// Partitioner is followed by the name of one.
	Partitioner string
	// Partition says how to choose the partition oneself, and Keep how a copy keeps the partitions.
	Partition, Keep string
	// Encode says how to encode keys, and Insist how to store a tombstone whose key isn't encoded.
	Encode, Insist string
}

// A Router is the format.Router of one run of a command, or of one open file.
type Router struct {
	opts Options
	// These are set when a record has been checked. refusal doesn't change after tombstoneChecked.
	moveChecked, keyChecked, tombstoneChecked, plainKeyChecked, tombstoneKeyWarned atomic.Bool
	// knownKeys is nil before the first tombstone.
	knownKeys atomic.Pointer[keySchemas]

	mu    sync.Mutex
	begun time.Time
	// found is the verdict at the first key. Later, the newest records may be the writer's own.
	found   verdict
	refusal error
}

// New returns a Router.
func New(opts Options) *Router { return &Router{opts: opts, begun: time.Now()} }

// Route implements format.Router.
func (r *Router) Route(record *format.ProducerRecord, named []byte, chosen, partitions int) (int, error) {
	if record.Key != nil {
		if err := r.checkKeySchema(record); err != nil {
			return 0, err
		}
	}
	if r.opts.HasPartition {
		return chosen, nil
	}
	if r.opts.KeepPartition {
		return r.keep(named, partitions)
	}
	if record.Key != nil && partitions > 1 {
		if err := r.CheckKey(record.Value == nil, partitions); err != nil {
			return 0, err
		}
	}
	if named != nil && !r.moveChecked.Load() {
		r.checkMove(record.Key, named, chosen, partitions)
	}
	return chosen, nil
}

// keep returns the partition that a line names.
func (r *Router) keep(named []byte, partitions int) (int, error) {
	n, ok := parsePartition(named)
	switch {
	case named == nil:
		return 0, errors.New(`missing field "partition", which --keep-partition needs`)
	case !ok:
		return 0, fmt.Errorf(`the field "partition" is %s, but --keep-partition needs a number from 0`, usertext.Clip(string(named), 40))
	case n >= partitions:
		return 0, fmt.Errorf("there is no partition %d: %s has only %d; "+
			"add partitions with klogfs topic alter, or leave out --keep-partition", n, r.opts.Topic, partitions)
	}
	return n, nil
}

// parsePartition parses the JSON of the field "partition".
func parsePartition(named []byte) (int, bool) {
	n, err := strconv.Atoi(string(named))
	return n, err == nil && n >= 0
}

// checkMove warns if a record goes to another partition than its line names.
func (r *Router) checkMove(key, named []byte, chosen, partitions int) {
	from, ok := parsePartition(named)
	if !ok || from == chosen || r.moveChecked.Swap(true) {
		return
	}
	advice := r.opts.Advice.Keep
	if from >= partitions {
		advice = fmt.Sprintf("give %s as many partitions as the source has, and %s", r.opts.Topic, advice)
	}
	if idOf(key) != nil {
		advice += ", unless the keys have got another schema ID"
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	detail := fmt.Sprintf("one of partition %d goes to partition %d; to keep them where they were, %s", from, chosen, advice)
	r.opts.Warn("records are moved to other partitions", detail)
}

// CheckKey must be called before a record with a key goes to the partition that the partitioner chooses. It warns if the
// topic's records contradict that. It returns ErrMissesKey for a tombstone in a compacted topic whose keys another
// partitioner has placed, unless the user has chosen the partitioner.
func (r *Router) CheckKey(isTombstone bool, partitions int) error {
	if isTombstone {
		return r.checkTombstone(partitions)
	}
	if r.keyChecked.Load() {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.keyChecked.Load() {
		r.checkFirstKey(partitions)
		r.keyChecked.Store(true)
	}
	return nil
}

// checkFirstKey only warns. The caller must hold mu.
func (r *Router) checkFirstKey(partitions int) {
	records, err := r.opts.Recent(time.Time{})
	r.found = judge(records, r.opts.Partitioner, partitions)
	switch {
	case r.found.misplaced > 0:
		r.opts.Warn("keys go to other partitions than before", r.found.explain(&r.opts, "newest"))
	case errors.Is(err, recent.ErrNoAnswer) && r.found.keys == 0 && !r.hasChosenPartitioner(): // a slow cluster may still take the records
		r.opts.Warn("the partitioner is not checked", r.explainUnread(err))
	}
}

func (r *Router) hasChosenPartitioner() bool { return r.opts.Partitioner != partitioner.Partitioner{} }

func (r *Router) explainUnread(cause error) string {
	return fmt.Sprintf("can't read the newest records of %s: %v; if its other producers don't use %s, %s NAME",
		r.opts.Topic, cause, r.opts.Partitioner, r.opts.Advice.Partitioner)
}
