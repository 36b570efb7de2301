package registry

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/sync/semaphore"

	"klogfs/internal/kafka/naming"
	"klogfs/internal/schema"
	"klogfs/internal/schema/catalog"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
)

// writer has what the requests that write share.
type writer struct {
	topic *topic
	// turn is held by one such request at a time. It guards fingerprints.
	turn         *semaphore.Weighted
	fingerprints map[fingerprinted]fingerprint
}

func newWriter(t *topic) *writer {
	return &writer{topic: t, turn: semaphore.NewWeighted(1), fingerprints: map[fingerprinted]fingerprint{}}
}

var errTopicMissing = errors.New("the topic is missing")

// writing returns a handler that calls another one with current contents, and again if the topic has changed meanwhile.
func writing(answer func(*request) (any, error)) func(*request) (any, error) {
	const mostAttempts = 20
	return func(r *request) (any, error) {
		if err := r.writer.turn.Acquire(r.Context(), 1); err != nil {
			return nil, err
		}
		defer r.writer.turn.Release(1)
		for range mostAttempts {
			r.contents = r.writer.topic.current(r.Context())
			if r.unread != nil {
				return nil, r.unread
			}
			result, err := answer(r)
			if !errors.Is(err, partition.ErrEndMoved) {
				return result, err
			}
		}
		return nil, fmt.Errorf("another program keeps writing to the topic %s: stop it, or try again", r.writer.topic.name)
	}
}

// store appends records for a subject, and makes them durable. It returns partition.ErrEndMoved if the request must begin again.
func (r *request) store(subject schema.Version, changes ...catalog.Change) error {
	if err := checkSubject(subject); err != nil {
		return err
	}
	if err := r.CheckRoom(changes); err != nil {
		return refuse(codeTooLarge, "the registry has no room for this: %v", err)
	}
	t := r.writer.topic
	p, err := t.partitionToWrite(r.contents)
	if errors.Is(err, errTopicMissing) {
		return cmp.Or(t.create(), partition.ErrEndMoved) // the new topic must be read first
	}
	if err != nil {
		return err
	}
	records := make([]format.ProducerRecord, len(changes))
	for i, change := range changes {
		records[i] = format.ProducerRecord{Timestamp: -1, Key: change.Key, Value: change.Value}
	}
	_, err = p.AppendAt(r.at.next, records...)
	if errors.Is(err, produce.ErrTooLarge) {
		return refuse(codeTooLarge, "the schema is too large: %v: raise max.message.bytes of the topic %s", err, t.name)
	}
	if err != nil {
		return fmt.Errorf("write to the topic %s: %w", t.name, err)
	}
	return p.Sync()
}

// checkSubject returns an error unless klogfs writes records for a subject. The empty name stands for the whole registry.
func checkSubject(subject schema.Version) error {
	const mostBytes = 1000
	name := subject.Subject
	switch {
	case subject.Context != "":
		return refuse(codeNotPermitted, "klogfs changes only the default context, not %.100q", "."+subject.Context)
	case len(name) > mostBytes, !utf8.ValidString(name), strings.ContainsFunc(name, unicode.IsControl):
		return refuse(codeInvalidSubject, "the subject %.200q must be at most %d bytes of UTF-8, without control characters", name, mostBytes)
	}
	return nil
}

// create creates the topic as a registry does.
func (t *topic) create() error {
	err := t.source.Writer().CreateTopic(t.name, 1, map[string]string{"cleanup.policy": "compact"})
	if err != nil && !errors.Is(err, logstore.ErrTopicExists) {
		return fmt.Errorf("create the topic %s: %w", t.name, err)
	}
	return nil
}

// partitionToWrite returns the partition that was read. It fails if the topic may have lost an ID, or would lose a new one.
// If its end is lost, it first retires the IDs that may have been there.
func (t *topic) partitionToWrite(known contents) (*logstore.Partition, error) {
	const refused = "klogfs doesn't write to the topic %s, because "
	const startAnew = ": copy its schemas to a compacted topic with one partition, and name that with --schemas-topic"
	p, err := t.partition()
	found := t.source.Catalog(true).ByName[t.name]
	switch {
	case found == nil:
		return nil, errTopicMissing
	case found.ID != known.at.topicID:
		return nil, partition.ErrEndMoved
	case err != nil:
		return nil, err
	case known.hint != "":
		return nil, fmt.Errorf(refused+"it may not know all IDs (%s)"+startAnew, t.name, known.hint)
	case p.Lost() != nil:
		lost := fmt.Errorf(refused+"its last records were lost: restore it, or restart klogfs to go on without them", t.name)
		return nil, errors.Join(lost, retireLostIDs(p, known))
	}
	if c := p.Config(); c.Delete && (c.RetentionMs >= 0 || c.RetentionBytes >= 0) {
		return nil, fmt.Errorf(refused+"retention would delete the schemas: set its cleanup.policy to compact", t.name)
	}
	return p, nil
}

// retireLostIDs keeps later starts, which don't know of the loss, from using the IDs that the lost records may have had.
// If another registry has written these, the IDs aren't saved.
func retireLostIDs(p *logstore.Partition, known contents) error {
	lost := p.Lost()
	highest := min(int64(known.Catalog.HighestID())+lost.To-lost.From, math.MaxInt32)
	retire := catalog.Retire(int32(highest), "")
	_, err := p.AppendAt(lost.From, format.ProducerRecord{Timestamp: -1, Key: retire.Key, Value: retire.Value})
	if err != nil && !errors.Is(err, partition.ErrEndMoved) { // an earlier call has done it
		return err
	}
	return p.Sync()
}

func (t *topic) partition() (*logstore.Partition, error) {
	return t.source.Writer().FindPartition(naming.TopicPartition{Topic: t.name})
}

// saveHighestID lets the catalog's highest ID outlive the topic, before a client learns it.
func (t *topic) saveHighestID() error {
	highest := t.catalog.HighestID()
	if !t.writable || t.savedID > 0 && highest <= t.savedID {
		return nil
	}
	store, d := t.source.Writer().Opened()
	saved, err := layout.ReadHighestSchemaID(d, store.LogDirs())
	if err != nil {
		return err
	}
	highest = max(highest, saved)
	if highest == 0 {
		return nil
	}
	if err := layout.WriteHighestSchemaID(d, store.LogDirs(), highest); err != nil { // also the same ID: a killed process may not have synced it
		return err
	}
	t.savedID = highest
	return nil
}

// sync makes the records durable that were fetched. Otherwise a client could learn an ID that a crash frees for another schema.
func (t *topic) sync() error {
	if !t.writable {
		return nil
	}
	p, err := t.partition()
	if err != nil {
		return err
	}
	return p.Sync()
}
