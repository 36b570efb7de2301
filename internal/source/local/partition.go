//nolint:revive // package source documents these methods
package local

import (
	"cmp"
	"context"
	"fmt"

	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/format"
	"klogfs/logstore/keys"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/record"
	"klogfs/logstore/textfile"
	"klogfs/logstore/view"
)

// Without these lines, a renamed method of logstore would silently remove files from a mount.
var (
	_ source.KeyedTopic      = localTopic{}
	_ source.RawPartition    = localPartition{}
	_ source.StoredPartition = localPartition{}
	_ source.StoredRecord    = localRecord{}
	_ source.StableText      = localText{}
)

func localPartitions(parts []*logstore.Partition) []source.Partition {
	all := make([]source.Partition, len(parts))
	for i, p := range parts {
		all[i] = localPartition{p}
	}
	return all
}

type localTopic struct {
	*logstore.TopicLog
	store *Store
}

// AwaitKeys fails for a part of a topic, because any key may have its newest value in the rest.
func (t localTopic) AwaitKeys(ctx context.Context) error {
	if !t.Writable() {
		h, err := t.store.holding(ctx, t.Name())
		if err = cmp.Or(err, checkWhole(h), t.store.Can.CheckComplete(t.Name())); err != nil {
			return err
		}
	}
	return t.TopicLog.AwaitKeys(ctx)
}

func (t localTopic) Partitions() []source.Partition { return localPartitions(t.TopicLog.Partitions()) }

func (t localTopic) Compacted() (is, isKnown bool) { return t.TopicLog.Compacted(), true }
func (localTopic) AwaitPolicy(context.Context)     {}

func (t localTopic) Keys(context.Context) (*keys.List, error) { return t.TopicLog.Keys() }

func (t localTopic) DeleteKey(_ context.Context, key []byte) error { return t.TopicLog.DeleteKey(key) }

func (t localTopic) FindKey(_ context.Context, key []byte) (source.Partition, source.Record, error) {
	p, l, err := t.TopicLog.FindKey(key)
	return localPartition{p}, localRecord{l}, err
}

func (t localTopic) NewLineWriter(f format.Format) source.Writer {
	return produce.NewLineWriter(t.TopicLog, f)
}

func (t localTopic) NewValueWriter(key []byte) source.ValueWriter {
	return produce.NewValueWriter(t.TopicLog, key)
}

type localPartition struct{ *logstore.Partition }

func (p localPartition) NewLineWriter(f format.Format) source.Writer {
	return produce.NewLineWriter(p.Partition, f)
}

func (p localPartition) NewValueWriter(key []byte) source.ValueWriter {
	return produce.NewValueWriter(p.Partition, key)
}

// Identity returns the topic's ID. Brokers before Kafka 2.8 have none, but make a new directory for a new topic.
func (p localPartition) Identity() string {
	log := p.Log
	if id := log.TopicID(); id != "" || log.Dir.Renumbered() {
		return id
	}
	dir, _ := log.Env.Disk.Stat(log.Env.Dir) // without it, the view can't be read
	return fmt.Sprint(dir.Inode)
}

// HasKept implements source.Partition. The cleaner doesn't look at the active segment.
func (p localPartition) HasKept(_ context.Context, end int64) (bool, error) {
	if err := p.Refresh(); err != nil {
		return false, err
	}
	segments := p.Segments()
	return len(segments) > 0 && segments[len(segments)-1].Base <= end, nil
}

func (p localPartition) NewBatchWriter() source.Writer { return p.Partition.NewBatchWriter() }

func (p localPartition) Locate(_ context.Context, offset int64) (source.Record, error) {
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

func (p localPartition) Offsets(from int64) source.Offsets {
	return localOffsets{p.Partition.Offsets(from)}
}

type localOffsets struct{ *partition.Offsets }

func (o localOffsets) Next(context.Context) bool { return o.Offsets.Next() }

func (p localPartition) Select(f format.Format, only view.Selection) source.Text {
	only.IsStable = only.IsStable || p.IsResumed()
	return localText{p.Partition.Select(f, only)}
}

func (p localPartition) Follow(_ context.Context, f format.Format) (source.Follower, error) {
	r, err := p.Partition.Follow(f)
	return follower{r}, err
}

type follower struct{ *view.Follower }

func (f follower) ReadText(ctx context.Context, size int) ([]byte, *view.Bytes, error) {
	return source.TextOf(f.Read(ctx, size))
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

func (r localRecord) ReadRecord(context.Context) (*record.Record, error) {
	return r.Location.ReadRecord()
}

func (r localRecord) WithSchemas(_ context.Context, schemas format.Schemas) (source.Record, error) {
	return localRecord{r.Location.WithSchemas(schemas)}, nil
}

type localText struct{ *view.View }

func (t localText) Announce(ctx context.Context) (int64, bool, error) {
	size, err := t.AnnounceAtOnce(ctx)
	return size.Bytes, size.Exact, err
}

func (t localText) Open() source.TextReader { return source.NewTextReader(textfile.Open(t.View)) }
