package admission

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"klogfs/internal/base/usertext"
	"klogfs/internal/source/recent"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/partitioner"
)

// ErrRefused matches the error for a record that doesn't belong into its topic. The next record would probably get the same.
var ErrRefused = errors.New("the record is refused")

// A refusal is an ErrRefused with a text of its own.
type refusal struct{ error }

// Is matches ErrRefused.
func (refusal) Is(target error) bool { return target == ErrRefused }

func refuse(text string, args ...any) error { return refusal{fmt.Errorf(text, args...)} }

// Topics is what all writers of a mount share, or those of one run of a command.
type Topics struct {
	Records Records
	// Partitioner is the one that the user has named, or zero.
	Partitioner partitioner.Partitioner
	Advice      Advice

	// adopted has the family that was last adopted for each Writer.TopicID.
	adopted sync.Map
}

// Records reads topics. Its methods are those of recent.Reader.
type Records interface {
	Newest(ctx context.Context, topic string, q recent.Query) ([]recent.Record, error)
	Oldest(ctx context.Context, topic string) ([]recent.Record, error)
	HaveRecordsSince(ctx context.Context, topic string, partitions []int, since int64) ([]bool, error)
}

// Advice has the words in which a command and a mount differ. Each is the beginning of a sentence or all of it.
type Advice struct {
	// Partitioner is followed by the name of one.
	Partitioner string
	// Partition says how to choose the partition oneself, and Keep how a copy keeps its partitions.
	Partition, Keep string
	// EncodeKeys and EncodeValues say how to use the topic's schemas.
	EncodeKeys, EncodeValues string
	// Force says how to store a record that is refused.
	Force string
}

// A Writer describes one run of a command, or one open file.
type Writer struct {
	Topic string
	// TopicID tells the topic from the others of the mount, and from an earlier one with its name.
	TopicID uint32
	// Partition is nil unless the user has chosen one for all records.
	Partition *int32
	// KeepPartition sends each record to the partition that its line names.
	KeepPartition bool
	// Force takes old records, and those without the topic's schemas.
	Force bool
	// Config returns the topic's configuration, as far as it is known.
	Config func() config.Topic
	// HasSubject reports whether the topic's registry has a subject.
	HasSubject func(subject string) (bool, error)
	// Await calls a function with a context that ends if the writer is interrupted.
	Await func(read func(context.Context) error) error
	// Note reports which partitioner the router has adopted. Warn reports keys that are in other partitions than the
	// partitioner chooses. The router calls only one of these functions at a time.
	Note, Warn func(message, detail string)
}

// A Router is the format.Router of a Writer.
type Router struct {
	topics *Topics
	w      Writer
	begun  time.Time

	// These spare the next records the lock. chosen is nil before the first key.
	chosen           atomic.Pointer[partitioner.Partitioner]
	pinned           atomic.Pointer[map[string]int]
	isCopyKnown      atomic.Bool
	takesTombstones  atomic.Bool
	takesPlainValues atomic.Bool
	// takesPlainKeys is about the keys of values, and hasPlainKeys also about those of tombstones.
	takesPlainKeys, hasPlainKeys atomic.Bool

	mu     sync.Mutex
	newest newest
	// found tells how the topic's keys fitted the chosen partitioner before this writer added its own.
	found verdict
	copy  copied
	// keySchemas is nil before the first tombstone.
	keySchemas *keySchemas
	// retained has the newest timestamp that this writer has given each partition.
	retained map[int]int64
}

// NewRouter returns the Router for a writer that begins now.
func (t *Topics) NewRouter(w Writer) *Router { return &Router{topics: t, w: w, begun: time.Now()} }

// Inspect implements format.Router.
func (r *Router) Inspect(s *format.Syntax, partitions int, sample iter.Seq2[int, []byte]) (end int, err error) {
	switch {
	case s.IsPlain():
		return r.inspectValues(sample)
	case s.Format == format.JSONL && partitions > 1:
		return r.inspectCopy(partitions, sample)
	}
	return 0, nil
}

// Route implements format.Router.
func (r *Router) Route(record *format.ProducerRecord, from format.Origin, partitions, keyless int) (int, error) {
	if r.isUsual(record) { // most records need none of the checks below
		if p := r.chosen.Load(); p != nil && r.pinned.Load() == nil {
			return p.Partition(record.Key, partitions, keyless), nil
		}
		if partitions == 1 && !r.w.KeepPartition {
			return 0, nil
		}
	}
	if r.hashes(record, partitions) {
		if err := r.prepareKey(record.Value == nil, partitions); err != nil {
			return 0, err
		}
	}
	if err := r.checkRecord(record, from); err != nil {
		return 0, err
	}
	return r.place(record, from, partitions, keyless)
}

// isUsual reports whether a record needs no check once the topic is known to take plain keys.
func (r *Router) isUsual(record *format.ProducerRecord) bool {
	isChecked := r.takesPlainKeys.Load() && (r.takesPlainValues.Load() || !mayBeJSON(record.Value))
	return isChecked && record.Key != nil && record.Value != nil && !looksLikeSeconds(record.Timestamp)
}

// hashes reports whether a partitioner chooses the partition of a record by its key.
func (r *Router) hashes(record *format.ProducerRecord, partitions int) bool {
	return record.Key != nil && partitions > 1 && !r.w.KeepPartition
}

func (r *Router) checkRecord(record *format.ProducerRecord, from format.Origin) error {
	if r.w.Force {
		return nil
	}
	if err := r.checkUnit(record.Timestamp, from); err != nil {
		return err
	}
	if err := r.checkKeySchema(record, from); err != nil {
		return err
	}
	return r.checkValueSchema(record, from)
}

// place returns the partition of a record that was checked.
func (r *Router) place(record *format.ProducerRecord, from format.Origin, partitions, keyless int) (int, error) {
	switch {
	case r.w.KeepPartition:
		return r.keep(from.Partition, partitions)
	case r.hashes(record, partitions):
		return r.partitionOf(record.Key, partitions, keyless), nil
	}
	return keyless, nil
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
			"add partitions with klogfs topic alter, or leave out --keep-partition", n, r.w.Topic, partitions)
	}
	return n, nil
}

// parsePartition parses the JSON of the field "partition".
func parsePartition(named []byte) (int, bool) {
	n, err := strconv.Atoi(string(named))
	return n, err == nil && n >= 0
}

// Checked returns a router for lines that r has taken already. It chooses the same partitions, and never waits or refuses.
func (r *Router) Checked() format.Router { return checked{r} }

type checked struct{ r *Router }

// Inspect implements format.Router.
func (checked) Inspect(*format.Syntax, int, iter.Seq2[int, []byte]) (int, error) { return 0, nil }

// CheckAges implements format.Router.
func (checked) CheckAges(int64, []format.Age) (int, error) { return 0, nil }

// Route implements format.Router.
func (c checked) Route(record *format.ProducerRecord, from format.Origin, partitions, keyless int) (int, error) {
	return c.r.place(record, from, partitions, keyless)
}
