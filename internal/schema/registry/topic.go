package registry

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/logstore"
	"klogfs/logstore/partition"
)

// maxAge is how long an answer is used without asking again.
const maxAge = time.Second

// Logs returns the partitions of a topic as they are now, or none if it doesn't exist.
type Logs func(ctx context.Context, topic string) ([]Log, error)

// Log is a partition of the topic with the schemas.
type Log struct {
	// History changes if the log is truncated, or deleted and created again.
	History *partition.Truncation
	// Records returns the records from an offset on. The loop can continue after a damaged batch.
	Records func(from int64) iter.Seq2[logstore.Record, error]
}

// topic follows the topic with the schemas.
type topic struct {
	name string
	log  *slog.Logger
	logs Logs // nil if there is no store to read it from

	reading task
	known   atomic.Pointer[contents]

	// These belong to the task.
	catalog   *catalog.Catalog
	positions []position
	isDamaged bool
	pauseEnd  time.Time
}

// position is how far a partition was read.
type position struct {
	history *partition.Truncation
	next    int64
}

// contents are the schemas of the topic at one time.
type contents struct {
	catalog.Snapshot
	// notFound is the error message for all others.
	notFound string
}

func (c contents) find(id schema.ID, tp logstore.TopicPartition) (*schema.Schema, error) {
	s, err := c.Find(id, tp.Topic)
	if err == schema.ErrNotFound { //nolint:errorlint // a missing reference wraps it, and has a better message
		err = errors.New(c.notFound)
	}
	return s, err
}

func (t *topic) init(name string, log *slog.Logger) {
	t.name, t.log, t.catalog = name, log, catalog.New()
	t.known.Store(&contents{t.catalog.Snapshot(), schema.ErrNotFound.Error()})
}

// catchUp returns the contents that the topic had within maxAge. If reading it takes too long, it returns earlier ones.
func (t *topic) catchUp(ctx context.Context, maxAge, patience time.Duration) contents {
	if t.logs == nil || t.reading.await(maxAge, patience, func() { t.update(ctx) }) {
		return *t.known.Load()
	}
	return contents{t.known.Load().Snapshot, fmt.Sprintf("not found yet, because reading the topic %s takes long: try again", t.name)}
}

// update reads the new records. After a failure it pauses as long as that took, so that readers don't wait for one timeout
// after the other.
func (t *topic) update(ctx context.Context) {
	begun := time.Now()
	if begun.Before(t.pauseEnd) {
		return
	}
	logs, err := t.logs(batch.Overdraw(ctx), t.name) // readers keep their decoded batches while they wait
	if err == nil {
		err = t.read(logs)
	}
	notFound := "not found in the topic " + t.name
	switch {
	case err != nil:
		t.pauseEnd = time.Now().Add(time.Since(begun))
		notFound = fmt.Sprintf("can't read the topic %s: %v", t.name, err)
	case len(logs) == 0:
		notFound = fmt.Sprintf("not found, because the topic %s isn't here: add it, or use --schema-registry or --schemas-topic", t.name)
	case t.isDamaged:
		notFound += ", which has records that can't be read"
	}
	t.known.Store(&contents{t.catalog.Snapshot(), notFound})
}

// read adds the new records of all partitions to the catalog. It begins a new catalog if the logs have other records
// than before, because a registry that starts again assigns the same IDs to other schemas.
func (t *topic) read(logs []Log) error {
	for i := range min(len(logs), len(t.positions)) {
		if logs[i].History != t.positions[i].history {
			t.catalog, t.positions, t.isDamaged = catalog.New(), nil, false
			break
		}
	}
	for _, log := range logs[min(len(t.positions), len(logs)):] {
		t.positions = append(t.positions, position{history: log.History})
	}
	for i, log := range logs {
		if err := t.readLog(log, &t.positions[i]); err != nil {
			return err
		}
	}
	return nil
}

func (t *topic) readLog(log Log, at *position) error {
	for r, err := range log.Records(at.next) {
		switch {
		case err == nil:
			at.next = r.Offset + 1
			if err = t.catalog.Add(r.Key, r.Value); err != nil {
				err = fmt.Errorf("offset %d: %w", r.Offset, err)
			}
		case !batch.IsCorruption(err) && !errors.Is(err, batch.ErrTooManyHeaders):
			return err
		}
		if err != nil && !t.isDamaged {
			t.isDamaged = true
			t.log.Warn("schemas skipped, further ones are not logged", slog.String("topic", t.name), slog.Any("cause", err))
		}
	}
	return nil
}
