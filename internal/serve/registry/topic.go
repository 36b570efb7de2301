package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"klogfs/batch"
	"klogfs/internal/base/timelimit"
	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/internal/source"
)

// contents are the schemas of the topic.
type contents struct {
	*catalog.Catalog
	// unread is the reason if the topic has records that the catalog lacks, or IDs that aren't saved. These may change any answer.
	unread error
	// hint is "", or says why a schema may be missing.
	hint string
	// at says how far the topic was read.
	at position
	// hidesRemoved is set if clients can delete versions permanently. Otherwise these stay, so that old records can be decoded.
	hidesRemoved bool
	// savedID is as in the topic.
	savedID int32
}

// HighestID is that of the catalog, unless the topic has lost a higher one. Records may still have that ID.
func (c contents) HighestID() int32 { return max(c.Catalog.HighestID(), c.savedID) }

// Versions is that of the catalog, without the versions that are hidden.
func (c contents) Versions(subject schema.Version) []catalog.Registration {
	return slices.DeleteFunc(c.Catalog.Versions(subject), c.hides)
}

// WithID is that of the catalog, without the versions that are hidden.
func (c contents) WithID(id schema.ID) []catalog.Registration {
	return slices.DeleteFunc(c.Catalog.WithID(id), c.hides)
}

func (c contents) hides(v catalog.Registration) bool { return c.hidesRemoved && v.Removed }

// topic follows the topic with the schemas. A registry writes only to its first partition.
type topic struct {
	source source.Stored
	name   string
	log    *slog.Logger
	// writable is set if clients can change the topic.
	writable bool

	reading timelimit.Task
	known   atomic.Pointer[contents]

	// These belong to the task.
	catalog *catalog.Catalog
	at      position
	skipped bool
	// missed is set if records were deleted before they were read.
	missed bool
	// savedID is the ID in layout.SchemaIDsFile, if the topic is writable.
	savedID int32
}

// position says how far which log was read.
type position struct {
	topicID [16]byte
	next    int64
	// epoch is the leader epoch before next. It changes if the log is truncated and written again.
	epoch int32
}

func newTopic(from source.Stored, opts Options) *topic {
	t := &topic{source: from, name: opts.Topic, log: opts.Log, writable: opts.Writable, catalog: catalog.New()}
	t.known.Store(&contents{Catalog: t.catalog})
	return t
}

// current returns the contents with all records that the topic had at the call.
func (t *topic) current(ctx context.Context) contents {
	done := t.reading.Await(ctx, 0, timelimit.Of(20*time.Second), t.update)
	known := *t.known.Load()
	if !done {
		known.unread = fmt.Errorf("reading the topic %s takes long: try again", t.name)
	}
	return known
}

// warnIfUnusable tells the operator at the start what clients would find out later.
func (t *topic) warnIfUnusable(ctx context.Context) {
	switch known := t.current(ctx); {
	case ctx.Err() != nil:
	case known.unread != nil:
		t.log.Warn("the registry can't read its schemas", slog.Any("cause", known.unread))
	case t.writable:
		if _, err := t.partitionToWrite(known); err != nil && !errors.Is(err, errTopicMissing) {
			t.log.Warn("the registry can't store schemas", slog.Any("cause", err))
		}
	case len(known.Subjects(true)) == 0:
		t.log.Warn("the registry has no schemas", slog.String("topic", t.name), slog.String("cause", known.hint))
	}
}

func (t *topic) update() {
	known := contents{hidesRemoved: t.writable}
	found := t.source.Catalog(false).ByName[t.name]
	if found == nil {
		found = t.source.Catalog(true).ByName[t.name]
	}
	if found == nil {
		t.restart([16]byte{})
		if !t.writable {
			known.hint = fmt.Sprintf("the topic %s isn't here: add it to the backup, or name another one with --schemas-topic", t.name)
		}
	} else if err := t.read(found); err != nil {
		known.unread = fmt.Errorf("can't read the topic %s: %w", t.name, err)
	} else {
		known.hint = t.hint(found)
	}
	known.unread = cmp.Or(known.unread, t.saveHighestID())
	known.Catalog = t.catalog
	known.at = t.at
	known.savedID = t.savedID
	t.known.Store(&known)
}

// hint returns why a topic that was read to its end may lack a schema, or "".
func (t *topic) hint(found *source.StoredTopic) string {
	switch {
	case t.skipped || found.Logs[0].Usage().CorruptBatches > 0:
		return fmt.Sprintf("records of the topic %s were skipped: see the log of klogfs", t.name)
	case t.missed:
		return fmt.Sprintf("the first records of the topic %s are gone: it needs cleanup.policy=compact", t.name)
	case len(found.Logs) > 1:
		return fmt.Sprintf("the topic %s has %d partitions, but a registry reads only the first", t.name, len(found.Logs))
	}
	return ""
}

// restart forgets all schemas, because a registry that starts again gives the same IDs to others.
func (t *topic) restart(topicID [16]byte) {
	t.catalog = catalog.New()
	t.at = position{topicID: topicID}
	t.skipped = false
	t.missed = false
}

// read adds the new records to the catalog.
func (t *topic) read(found *source.StoredTopic) error {
	if len(found.Logs) == 0 || found.Logs[0] == nil {
		return errors.New("these directories lack its partition 0: add the disk of another broker")
	}
	log := found.Logs[0]
	state, err := log.State(true)
	if err != nil {
		return err
	}
	isRewritten := t.at.next > state.End || t.at.next > state.Start && log.EpochAt(t.at.next-1) != t.at.epoch
	if found.ID != t.at.topicID || isRewritten {
		t.restart(found.ID)
	}
	t.missed = t.missed || t.at.next < state.Start
	t.at.next = max(t.at.next, state.Start)
	for {
		from := t.at.next
		err := t.readPart(log)
		t.at.epoch = log.EpochAt(t.at.next - 1)
		if err != nil || t.at.next == from || from >= state.End { // a fetch at the end reports records that were lost there
			return err
		}
	}
}

// readPart adds the records of one fetch.
func (t *topic) readPart(log source.StoredLog) error {
	fetched, err := log.Fetch(source.FetchRange{Offset: t.at.next, MaxBytes: 1 << 20, AtLeastOne: true})
	if err != nil {
		return err
	}
	if err := t.sync(); err != nil {
		return err
	}
	data := fetched.Bytes
	if fetched.File.Size > 0 {
		data = make([]byte, fetched.File.Size)
		if err := fetched.File.Segment.ReadFull(data, fetched.File.Pos); err != nil {
			return err
		}
	}
	d := batch.NewDecoding()
	defer d.Release()
	for _, b := range batch.All(data) {
		if err := d.Decoder.Decode(b, &d.Records); err != nil {
			return err
		}
		if err := t.add(&d.Records); err != nil {
			return err
		}
	}
	t.at.next = max(t.at.next, fetched.Next)
	return nil
}

// add adds the new records of a batch. Like a registry, it skips those that it can't parse.
func (t *topic) add(records *batch.Records) error {
	var r batch.Record
	for more := records.Find(t.at.next, &r); more; more = records.Next(&r) {
		err := t.catalog.Add(r.Key, r.Value)
		if errors.Is(err, catalog.ErrFull) {
			return errors.New("its schemas take too much memory: restore it, and run a real registry")
		}
		if err != nil {
			t.skipped = true
			t.log.Warn("schema skipped", slog.String("topic", t.name), slog.Int64("offset", r.Offset), slog.Any("cause", err))
		}
		t.at.next = r.Offset + 1
	}
	return records.Err()
}
