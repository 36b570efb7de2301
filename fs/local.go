//nolint:revive // the interfaces in store.go document these methods
package fs

import (
	"context"
	"fmt"
	"strings"

	"klogfs/logstore"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/record"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// Local returns a store in log directories as a Store. Most methods are those of logstore;
// the types in this file only convert what the others return.
func Local(store *logstore.Store) Store { return localStore{store} }

// A store in log directories has everything that is optional. Without these lines, a renamed
// method of logstore would silently remove files from the mount.
var (
	_ rawStore        = localStore{}
	_ maintained      = localStore{}
	_ measured        = localStore{}
	_ roomChecker     = localStore{}
	_ storeStatus     = localStore{}
	_ statistics      = localStore{}
	_ keyedTopic      = localTopic{}
	_ rawPartition    = localPartition{}
	_ storedPartition = localPartition{}
	_ batchTarget     = localPartition{}
	_ storedRecord    = localRecord{}

	_ defaultsFinder      = localStore{}
	_ identifiedPartition = localPartition{}
	_ measurableText      = localText{}
	_ numberedText        = localText{}
	_ stableText          = localText{}
)

type localStore struct{ *logstore.Store }

func (s localStore) Name() string { return strings.Join(s.LogDirs(), ",") }

func (s localStore) Partition(_ context.Context, tp logstore.TopicPartition) (Partition, error) {
	p, err := s.FindPartition(tp)
	return localPartition{p}, err
}

func (s localStore) Partitions(context.Context) []Partition {
	return localPartitions(s.Store.Partitions())
}

func (s localStore) TopicLog(_ context.Context, name string) (TopicLog, error) {
	t, err := s.Store.TopicLog(name)
	return localTopic{t}, err
}

func (s localStore) OpenGroup(_ context.Context, group string, tp logstore.TopicPartition, f logstore.Format) (GroupReader, error) {
	r, err := s.Store.OpenGroup(group, tp, f)
	return groupReader{r}, err
}

func (s localStore) Topic(_ context.Context, name string) (logstore.Topic, error) {
	return s.Store.Topic(name)
}

func (s localStore) CreateTopic(_ context.Context, name string, partitions int32, config map[string]string) error {
	return s.Store.CreateTopic(name, partitions, config)
}

func (s localStore) DeleteTopic(_ context.Context, name string) error {
	return s.Store.DeleteTopic(name)
}

func (s localStore) AddPartition(_ context.Context, tp logstore.TopicPartition) error {
	return s.Store.AddPartition(tp)
}

func (s localStore) GrowTopic(_ context.Context, name string, partitions int32) error {
	return s.Store.GrowTopic(name, partitions)
}

func (s localStore) DeletePartition(_ context.Context, tp logstore.TopicPartition) error {
	return s.Store.DeletePartition(tp)
}

func (s localStore) TopicConfig(_ context.Context, topic string) (map[string]string, error) {
	return s.Store.TopicConfig(topic)
}

func (s localStore) EffectiveConfig(_ context.Context, topic string) (map[string]config.Value, error) {
	return s.Store.EffectiveConfig(topic)
}

func (s localStore) TopicDefaults(context.Context, string) (config.Server, error) {
	return s.Store.TopicDefaults(), nil
}

func (s localStore) Configure(_ context.Context, topic string, change config.Change) error {
	if change.Replace {
		return s.AlterTopic(topic, change.Values)
	}
	return s.AlterTopicConfig(topic, change.Values)
}

func (s localStore) CheckConfig(_ context.Context, _ string, change config.Change) error {
	return change.Validate()
}

func (s localStore) Groups(context.Context) ([]string, error) { return s.Store.Groups() }

func (s localStore) Group(_ context.Context, name string) (map[logstore.TopicPartition]groups.Committed, error) {
	return s.Store.Group(name)
}

func (s localStore) GroupPosition(_ context.Context, group string, tp logstore.TopicPartition) (groups.Position, error) {
	return s.Store.GroupPosition(group, tp)
}

func (s localStore) CommitOffsets(_ context.Context, group string, offsets map[logstore.TopicPartition]int64) error {
	return s.Store.CommitOffsets(group, offsets)
}

func (s localStore) DeleteOffsets(_ context.Context, group string, partitions ...logstore.TopicPartition) error {
	return s.Store.DeleteOffsets(group, partitions...)
}

func localPartitions(parts []*logstore.Partition) []Partition {
	all := make([]Partition, len(parts))
	for i, p := range parts {
		all[i] = localPartition{p}
	}
	return all
}

type localTopic struct{ *logstore.TopicLog }

func (t localTopic) Partitions() []Partition { return localPartitions(t.TopicLog.Partitions()) }

func (t localTopic) FindKey(key []byte) (Partition, Record, error) {
	p, l, err := t.TopicLog.FindKey(key)
	return localPartition{p}, localRecord{l}, err
}

func (t localTopic) NewLineWriter(f logstore.Format) Writer {
	return produce.NewLineWriter(t.TopicLog, f)
}

func (t localTopic) NewValueWriter(key []byte) ValueWriter {
	return produce.NewValueWriter(t.TopicLog, key)
}

type localPartition struct{ *logstore.Partition }

func (p localPartition) NewLineWriter(f logstore.Format) Writer {
	return produce.NewLineWriter(p.Partition, f)
}

func (p localPartition) NewValueWriter(key []byte) ValueWriter {
	return produce.NewValueWriter(p.Partition, key)
}

// identity returns the topic's ID. Brokers before Kafka 2.8 have none, but make a new directory for a new topic.
func (p localPartition) identity() string {
	log := p.Files()
	if id := log.TopicID(); id != "" || log.Dir.Renumbered() {
		return id
	}
	dir, _ := log.Env.Disk.Stat(log.Env.Dir) // without it, the view can't be read
	return fmt.Sprint(dir.Inode)
}

func (p localPartition) NewBatchWriter() Writer { return batchWriter{p.Partition.NewBatchWriter()} }

func (p localPartition) Locate(_ context.Context, offset int64) (Record, error) {
	l, err := p.Partition.Locate(offset)
	return localRecord{l}, err
}

func (p localPartition) Earliest(context.Context) (int64, error) {
	return offsetOf(p.Partition.Earliest())
}

func (p localPartition) Latest(context.Context) (int64, error) { return offsetOf(p.Partition.Latest()) }

func (p localPartition) OffsetForTime(_ context.Context, ms int64) (int64, error) {
	return offsetOf(p.Partition.OffsetForTime(ms))
}

func (p localPartition) NewestOffsets(_ context.Context, n int) (int64, error) {
	return p.Partition.NewestOffsets(n)
}

func (p localPartition) Status(context.Context) partition.Status { return p.Partition.Status() }

func (p localPartition) Bounds(context.Context) (start, end int64, err error) {
	err = p.Refresh()
	return p.LogStartOffset(), p.EndOffset(), err
}

func (p localPartition) DeleteRecords(_ context.Context, before int64) (int64, error) {
	return p.Partition.DeleteRecords(before)
}

func offsetOf(l record.Location, err error) (int64, error) { return l.Offset, err }

func (p localPartition) Offsets(from int64) Offsets { return localOffsets{p.Partition.Offsets(from)} }

type localOffsets struct{ *partition.Offsets }

func (o localOffsets) Next(context.Context) bool { return o.Offsets.Next() }

func (p localPartition) Select(f logstore.Format, only logstore.Selection) Text {
	return localText{p.Partition.Select(f, only)}
}

func (p localPartition) Follow(_ context.Context, f logstore.Format) (Follower, error) {
	r, err := p.Partition.Follow(f)
	return follower{r}, err
}

type localRecord struct{ record.Location }

func (r localRecord) Offset() int64 { return r.Location.Offset }

func (r localRecord) Timestamp() int64 { return r.Location.Timestamp }

func (r localRecord) ReadPart(_ context.Context, part record.Part) ([]byte, error) {
	switch part {
	case record.PartKey:
		return r.AppendKey(nil)
	case record.PartJSON:
		return r.AppendJSON(nil)
	case record.PartValue:
	}
	return r.ReadValue(nil)
}

func (r localRecord) ReadRecord(context.Context) (*logstore.Record, error) {
	return r.Location.ReadRecord()
}

func (r localRecord) WithSchemas(_ context.Context, schemas format.Schemas) (Record, error) {
	return localRecord{r.Location.WithSchemas(schemas)}, nil
}

type batchWriter struct{ *produce.BatchWriter }

func (w batchWriter) WriteContext(_ context.Context, b []byte) (int, error) { return w.Write(b) }

func (w batchWriter) FlushContext(context.Context) error { return w.Flush() }

type localText struct{ *view.View }

func (t localText) Announce(ctx context.Context) (int64, bool, error) {
	size, err := t.AnnounceAtOnce(ctx)
	return size.Bytes, size.Exact, err
}

func (t localText) Open() TextReader { return textReader{textfile.Open(t.View)} }
