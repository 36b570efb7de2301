package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/logstore/layout"
)

// maxAge is how long an answer is used without asking again.
const maxAge = time.Second

// topic follows the topic with the schemas.
type topic struct {
	name    string
	log     *slog.Logger
	logs    func(context.Context) ([]schema.Log, error) // nil if there is no source to read it from
	cluster string                                      // the ID of the source's, or ""

	reading timelimit.Task
	known   atomic.Pointer[contents]

	// These belong to the task.
	catalog   *catalog.Catalog
	positions []position
	isDamaged bool
	pauseEnd  time.Time
}

// position is how far a partition was read.
type position struct {
	history any // as in schema.Log
	next    int64
}

// contents are the schemas of the topic at one time.
type contents struct {
	catalog.Snapshot
	// notFound is the error message for all others.
	notFound string
	// isWhole is set if the topic was read to its end, or is absent.
	isWhole, isAbsent bool
	// hasFailed is set if reading it has failed, or takes too long.
	hasFailed bool
}

// find returns the schema for the keys of a partition, or else for its values.
func (c contents) find(id schema.ID, tp naming.TopicPartition, keys bool) (*schema.Schema, error) {
	s, err := c.Find(id, tp.Topic)
	if err == nil {
		s, err = s.For(keys)
	}
	mayExist := c.hasFailed && errors.Is(err, schema.ErrNotFound)
	if err == schema.ErrNotFound { //nolint:errorlint // a missing reference wraps it, and has a better message
		err = errors.New(c.notFound)
	}
	if mayExist {
		err = schema.Unavailable(err)
	}
	return s, err
}

func (t *topic) init(name string, log *slog.Logger) {
	t.name, t.log, t.catalog = name, log, catalog.New()
	t.known.Store(&contents{Snapshot: t.catalog.Snapshot(), notFound: schema.ErrNotFound.Error()})
}

// catchUp returns the contents that the topic had within maxAge. If reading it takes too long, it returns earlier ones.
func (t *topic) catchUp(ctx context.Context, maxAge, patience time.Duration) contents {
	if t.logs == nil || t.reading.Await(ctx, maxAge, patience, func() { t.update(ctx) }) {
		return *t.known.Load()
	}
	notFound := fmt.Sprintf("not found yet, because reading the topic %s takes long: try again", t.name)
	return contents{Snapshot: t.known.Load().Snapshot, notFound: notFound, hasFailed: true}
}

// update reads the new records. After a failure it pauses as long as that took, so that readers don't wait for one timeout
// after the other.
func (t *topic) update(ctx context.Context) {
	begun := time.Now()
	if begun.Before(t.pauseEnd) {
		return
	}
	logs, err := t.read(ctx)
	if errors.Is(err, layout.ErrDeleted) { // a new one may have its name
		logs, err = t.read(ctx)
	}
	notFound := "not found in the topic " + t.name
	switch {
	case err != nil:
		t.pauseEnd = time.Now().Add(time.Since(begun))
		notFound = fmt.Sprintf("can't read the topic %s: %v", t.name, err)
	case logs == 0:
		notFound = fmt.Sprintf("not found, because the topic %s isn't here: add it, or use --schema-registry or --schemas-topic", t.name)
	case t.isDamaged:
		notFound += ", which has records that can't be read"
	}
	t.known.Store(&contents{
		Snapshot:  t.catalog.Snapshot().For(t.cluster),
		notFound:  notFound,
		isWhole:   err == nil,
		isAbsent:  logs == 0,
		hasFailed: err != nil,
	})
}

// read adds the new records of all partitions to the catalog, and returns the number of these. It begins a new catalog if
// the logs have other records than before, because a registry that starts again assigns the same IDs to other schemas.
func (t *topic) read(ctx context.Context) (partitions int, _ error) {
	logs, err := t.logs(ctx)
	if err != nil {
		return 0, err
	}
	for i, log := range logs[:min(len(logs), len(t.positions))] {
		if t.positions[i].history != log.History {
			t.catalog, t.positions, t.isDamaged = catalog.New(), nil, false
			break
		}
	}
	for _, log := range logs[min(len(t.positions), len(logs)):] {
		t.positions = append(t.positions, position{history: log.History})
	}
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	d.Decoder.Overdraws = true // readers keep their decoded batches while they wait
	for i, log := range logs {
		if err := t.readLog(ctx, d, log, &t.positions[i]); err != nil {
			return 0, err
		}
	}
	return len(logs), nil
}

func (t *topic) readLog(ctx context.Context, d *batch.Decoding, log schema.Log, at *position) error {
	for r, err := range log.Records(ctx, d, &at.next) {
		if err == nil {
			t.add(r)
		}
		if err := t.skipDamage(err); err != nil {
			return err
		}
	}
	return t.skipDamage(log.Err)
}

func (t *topic) add(r *batch.Record) {
	if err := t.catalog.Add(r.Key, r.Value); err != nil {
		t.noteDamage(fmt.Errorf("offset %d: %w", r.Offset, err))
	}
}

// skipDamage returns an error, unless it is about damaged records.
func (t *topic) skipDamage(err error) error {
	if !batch.IsCorruption(err) {
		return err
	}
	t.noteDamage(err)
	return nil
}

func (t *topic) noteDamage(cause error) {
	if !t.isDamaged {
		t.isDamaged = true
		t.log.Warn("schemas skipped, further ones are not logged", slog.String("topic", t.name), slog.Any("cause", cause))
	}
}
