package logstore

import (
	"bytes"
	"context"
	"time"

	"klogfs/batch"
	"klogfs/logstore/check" // only for the function Check, which no store calls
	"klogfs/logstore/clean"
	"klogfs/logstore/config"
	"klogfs/logstore/format"
	"klogfs/logstore/groups"
	"klogfs/logstore/keys"
	"klogfs/logstore/partition"
	"klogfs/logstore/produce"
	"klogfs/logstore/raw"
	"klogfs/logstore/record"
	"klogfs/logstore/txn"
	"klogfs/logstore/view"
)

// Programs from before release 0.1.0 must change only these:
//
//   - fs.New(store, dir, opts) becomes fs.New(fs.Local(store), dir, opts). The parent of dir must exist. Replace "allow_other" in
//     opts.Extra with opts.AllowOther, or the kernel won't check permissions.
//   - text.Append(dst, size, mtime) of an index.Text becomes text.Append(dst, index.TextLog{Size: size, Time: mtime}).
//   - index.ParseText(file, interval, size, mtime) becomes text, log, err := index.ParseText(file, interval), then compare
//     log.Size and log.Time yourself. Files of the old format return ErrText: rebuild them.
//   - r.ReadAt(b, off) of a logstore.RecordReader becomes r.ReadAt(ctx, b, off).
//   - ReadRecords, ReadBytes, KeptRecords or KeptBytes in a literal of logstore.CleanedLog or CompactionPass becomes Counts:
//     clean.Counts{ReadRecords: n}. Reading and assigning these fields works as before.
//   - errors.Is(err, logstore.ErrMissingDir) for Options.MustExist becomes errors.Is(err, logstore.ErrNotLogDir).
//   - The keys File, Bytes and Records in the JSON of a logstore.Cut become file, bytes and records.
//
// One value has another meaning, and no error says so. A Timestamp of 0 in a ProducerRecord meant 1970-01-01, and now means the time
// of the append. If a time can be 0, as in copied records, write Timestamp: logstore.TimestampAt(ms). Only Produce keeps the old meaning.

// This file keeps older programs working. The rest of klogfs must not use its names.

// AppendCounters count what was appended since the store was opened.
//
// Deprecated: use [partition.AppendCounters].
type AppendCounters = partition.AppendCounters

// AppendInfo has the offsets of an appended record batch.
//
// Deprecated: use [partition.AppendInfo].
type AppendInfo = partition.AppendInfo

// BatchWriter appends the record batches that are written to it.
//
// Deprecated: use [produce.BatchWriter].
type BatchWriter = produce.BatchWriter

// Bytes is the text that a read returned.
//
// Deprecated: use [view.Bytes].
type Bytes = view.Bytes

// CheckOptions are the options of Check.
//
// Deprecated: use [check.Options].
type CheckOptions = check.Options

// CheckSummary says how much Check has read, and how many problems it found.
//
// Deprecated: use [check.Summary].
type CheckSummary = check.Summary

// CleanedLog is the result of compacting one log.
//
// Deprecated: use [clean.Result].
type CleanedLog = clean.Result

// CleanerCounters count what the cleaner has done since the store was opened.
//
// Deprecated: use [clean.Counters].
type CleanerCounters = clean.Counters

// Committed is what a consumer group has committed for a partition.
//
// Deprecated: use [groups.Committed].
type Committed = groups.Committed

// CompactionPass is the result of Store.Compact.
//
// Deprecated: use [clean.Summary].
type CompactionPass = clean.Summary

// Config is the configuration of a topic.
//
// Deprecated: use [config.Topic].
type Config = config.Topic

// ConfigSource tells where the value of a topic's key comes from.
//
// Deprecated: use [config.Source].
type ConfigSource = config.Source

// ConfigValue is the effective value of a topic's key.
//
// Deprecated: use [config.Value].
type ConfigValue = config.Value

// Cut describes what recovery removed from the end of a log.
//
// Deprecated: use [partition.Cut].
type Cut = partition.Cut

// Discarded describes what DiscardCorrupt removed from a log.
//
// Deprecated: use [partition.Discarded].
type Discarded = partition.Discarded

// EpochEnd tells where a leader epoch ends.
//
// Deprecated: use [partition.EpochEnd].
type EpochEnd = partition.EpochEnd

// Finding is a problem that Check found.
//
// Deprecated: use [check.Finding].
type Finding = check.Finding

// Follower waits for new records, and returns them as text.
//
// Deprecated: use [view.Follower].
type Follower = view.Follower

// FutureSegment is a segment with a timestamp in the future.
//
// Deprecated: use [partition.FutureSegment].
type FutureSegment = partition.FutureSegment

// GroupLag is the number of offsets that a consumer group hasn't read yet.
//
// Deprecated: use [groups.Lag].
type GroupLag = groups.Lag

// GroupPosition is the position of a consumer group in a partition.
//
// Deprecated: use [groups.Position].
type GroupPosition = groups.Position

// GroupReader reads what a consumer group hasn't read yet, and commits it.
//
// Deprecated: use [groups.Reader].
type GroupReader = groups.Reader

// Isolation tells whether records of open and aborted transactions can be read.
//
// Deprecated: use [txn.Isolation].
type Isolation = txn.Isolation

// KeyList iterates over the keys of a compacted topic.
//
// Deprecated: use [keys.List].
type KeyList = keys.List

// KeysStatus tells how far the keys of a compacted topic are known.
//
// Deprecated: use [keys.Status].
type KeysStatus = keys.Status

// LineWriter appends a record for each line that is written to it.
//
// Deprecated: use [produce.LineWriter].
type LineWriter = produce.LineWriter

// Location tells where a record is, and reads it.
//
// Deprecated: use [record.Location].
type Location = record.Location

// OffsetRange has the offsets from From to before To.
//
// Deprecated: use [partition.OffsetRange].
type OffsetRange = partition.OffsetRange

// Offsets iterates over the offsets that have a record.
//
// Deprecated: use [partition.Offsets].
type Offsets = partition.Offsets

// PartitionStatus describes the state of a partition.
//
// Deprecated: use [partition.Status].
type PartitionStatus = partition.Status

// Progress tells how many bytes have been read, and of how many.
//
// Deprecated: use [partition.Progress].
type Progress = partition.Progress

// RawFile describes a file of a partition's directory.
//
// Deprecated: use [raw.File].
type RawFile = raw.File

// RawReader reads a file of a partition's directory.
//
// Deprecated: use [raw.Reader].
type RawReader = raw.Reader

// Reader reads a view at any position.
//
// Deprecated: use [view.Reader].
type Reader = view.Reader

// RecordPart is a part of a record.
//
// Deprecated: use [record.Part].
type RecordPart = record.Part

// RecordReader reads a part of a large record.
//
// Deprecated: use [record.Reader].
type RecordReader = record.Reader

// RefusedLine describes a line that a LineWriter refused.
//
// Deprecated: use [partition.RefusedLine].
type RefusedLine = partition.RefusedLine

// RemovalCounters count the segments that were deleted at the start of logs.
//
// Deprecated: use [partition.RemovalCounters].
type RemovalCounters = partition.RemovalCounters

// ServerConfig has settings of Kafka's server.properties.
//
// Deprecated: use [config.Server].
type ServerConfig = config.Server

// Span is a range of bytes in a segment's file.
//
// Deprecated: use [record.Span].
type Span = record.Span

// Tail describes the bytes of a log after its last complete batch.
//
// Deprecated: use [partition.Tail].
type Tail = partition.Tail

// ValueWriter appends one record with all that is written to it.
//
// Deprecated: use [produce.ValueWriter].
type ValueWriter = produce.ValueWriter

// View is the records of a partition as text.
//
// Deprecated: use [view.View].
type View = view.View

// Target is a partition or a topic that records are produced to.
//
// Deprecated: use [produce.Target].
type Target interface {
	produce.Target
	// Writable reports whether records can be appended.
	Writable() bool
	// Deleted reports whether the partition or topic was deleted.
	Deleted() bool
	// ModTime returns the time of the last change.
	ModTime() time.Time
	// Sync makes all records durable that were appended before the call.
	Sync() error
}

// PartValue is the value of a record.
//
// Deprecated: use [record.PartValue].
const PartValue = record.PartValue

// PartKey is the key of a record.
//
// Deprecated: use [record.PartKey].
const PartKey = record.PartKey

// PartJSON is the complete record as a line of JSONL.
//
// Deprecated: use [record.PartJSON].
const PartJSON = record.PartJSON

// SourceTopic means that a value was set for the topic.
//
// Deprecated: use [config.SourceTopic].
const SourceTopic = config.SourceTopic

// SourceStore means that the store was opened with a value.
//
// Deprecated: use [config.SourceStore].
const SourceStore = config.SourceStore

// SourceDefault means that a value is Kafka's default.
//
// Deprecated: use [config.SourceDefault].
const SourceDefault = config.SourceDefault

// ErrInDoubt is returned if damage hides whether a transaction was committed.
//
// Deprecated: use [txn.ErrInDoubt].
var ErrInDoubt = txn.ErrInDoubt

// ErrInvalidTxnState is returned for a batch that isn't transactional, if its producer has an open transaction.
//
// Deprecated: use [txn.ErrInvalidTxnState].
var ErrInvalidTxnState = txn.ErrInvalidTxnState

// ErrOutOfOrderSequence is returned for a batch that doesn't continue the sequence of its producer.
//
// Deprecated: use [txn.ErrOutOfOrderSequence].
var ErrOutOfOrderSequence = txn.ErrOutOfOrderSequence

// ErrProducerFenced is returned for a batch of a producer or coordinator that has been replaced.
//
// Deprecated: use [txn.ErrProducerFenced].
var ErrProducerFenced = txn.ErrProducerFenced

// UnknownEpochEnd is returned for an epoch that the log doesn't know.
//
// Deprecated: use [partition.UnknownEpochEnd].
var UnknownEpochEnd = partition.UnknownEpochEnd

// AppendJSON appends a record to dst as a JSON object, without a newline.
//
// Deprecated: use [format.Formatter.AppendRecord] with [format.JSONL], which also appends a newline.
func AppendJSON(dst []byte, tp TopicPartition, h *batch.Header, r *batch.Record) []byte {
	line := format.Formatter{Format: format.JSONL, TopicPartition: tp}.AppendRecord(dst, h, r)
	return bytes.TrimSuffix(line, []byte("\n"))
}

// AppendJSONBytes appends a key or a value to dst as a JSON value.
//
// Deprecated: use [format.AppendJSONBytes].
func AppendJSONBytes(dst, b []byte) []byte { return format.AppendJSONBytes(dst, b) }

// Check verifies log directories without changing them.
//
// Deprecated: use [check.Run].
func Check(ctx context.Context, dirs []string, opts CheckOptions) (CheckSummary, error) {
	return check.Run(ctx, dirs, opts)
}

// IsServerKey reports whether a store accepts a key of Kafka's server.properties.
//
// Deprecated: use [config.IsServerKey].
func IsServerKey(key string) bool { return config.IsServerKey(key) }

// NewLineWriter returns a writer that appends a record for each line in a format.
//
// Deprecated: use [produce.NewLineWriter].
func NewLineWriter(to Target, f Format) *LineWriter { return produce.NewLineWriter(to, f) }

// NewValueWriter returns a writer for the value of a record with a key, which is nil for null.
//
// Deprecated: use [produce.NewValueWriter].
func NewValueWriter(to Target, key []byte) *ValueWriter { return produce.NewValueWriter(to, key) }

// ParseIsolation returns the isolation level with a name, or ErrInvalidConfig.
//
// Deprecated: use [txn.ParseIsolation].
func ParseIsolation(name string) (Isolation, error) { return txn.ParseIsolation(name) }

// PartitionForKey returns the partition to which Kafka's producers send a record with a key.
//
// Deprecated: use [produce.PartitionForKey].
func PartitionForKey(key []byte, partitions int) int {
	return produce.PartitionForKey(key, partitions)
}

// Produce appends a record to the partition that its key selects. Here a Timestamp of 0 means 1970, and only a
// negative one means the time of the append.
//
// Deprecated: use [TopicLog.Append] or [Partition.Append], for which a Timestamp of 0 means the time of the
// append.
func Produce(to Target, r ProducerRecord) error {
	r.Timestamp = TimestampAt(r.Timestamp)
	return produce.Produce(context.Background(), to, r)
}

// ValidateGroup returns ErrInvalidGroup if no consumer group can have the name.
//
// Deprecated: use [groups.ValidateName].
func ValidateGroup(name string) error { return groups.ValidateName(name) }

// ValidateServerConfig returns ErrInvalidConfig for an invalid key or value of a store's configuration.
//
// Deprecated: use [config.ValidateServer].
func ValidateServerConfig(c ServerConfig) error { return config.ValidateServer(c) }

// ValidateTopicConfig returns ErrInvalidConfig for an invalid key or value of a topic's configuration.
//
// Deprecated: use [config.ValidateTopic].
func ValidateTopicConfig(c map[string]string) error { return config.ValidateTopic(c) }

// ValidateTopicConfigChanges returns ErrInvalidConfig for changes that AlterTopicConfig would refuse as invalid.
//
// Deprecated: use [config.ValidateTopicChanges].
func ValidateTopicConfigChanges(changes map[string]string) error {
	return config.ValidateTopicChanges(changes)
}

// LastStableOffset returns the offset below which all transactions have ended.
//
// Deprecated: use [partition.Log.LastStableOffset] of [Partition.Files].
func (p *Partition) LastStableOffset() (int64, error) { return p.log.LastStableOffset() }

// OffsetForLeaderEpoch returns the end of an epoch. If the log has no records of that epoch, it returns the end of
// the newest epoch before it.
//
// Deprecated: use [partition.Log.OffsetForLeaderEpoch] of [Partition.Files].
func (p *Partition) OffsetForLeaderEpoch(epoch int32) EpochEnd {
	return p.log.OffsetForLeaderEpoch(epoch)
}

// Removed returns the counters of the segments that were deleted at the start of the log.
//
// Deprecated: use the field Removed of [Partition.Files], or [Store.Retention] for all logs.
func (p *Partition) Removed() *RemovalCounters { return &p.log.Removed }

// Segments returns the number of segments of the log.
//
// Deprecated: use [Log.SegmentCount].
func (p *Partition) Segments() int { return p.log.SegmentCount() }

// TruncateTo removes the records at and after an offset, and returns the new end offset. That can be lower than
// the given offset, because whole batches are removed.
//
// Deprecated: use [partition.Log.TruncateTo] of a log that [Mirror.AddTopic] returns.
func (p *Partition) TruncateTo(offset int64) (int64, error) { return p.log.TruncateTo(offset) }

// TruncateToEpoch removes the records that a leader doesn't have, and returns the new end offset. The argument
// tells where the newest epoch of this log ends in the leader's log. If done is false, the caller must ask the
// leader again, for the epoch that is now the newest.
//
// Deprecated: use [partition.Log.DivergesAt] and [partition.Log.TruncateTo] of a log that [Mirror.AddTopic]
// returns.
func (p *Partition) TruncateToEpoch(leader EpochEnd) (end int64, done bool, err error) {
	if leader.EndOffset < 0 {
		return p.EndOffset(), true, nil // the leader doesn't know the epoch
	}
	to, done := leader.EndOffset, true
	switch own := p.log.OffsetForLeaderEpoch(leader.LeaderEpoch); {
	case own.EndOffset < 0: // this log doesn't know the epoch
	case own.LeaderEpoch != leader.LeaderEpoch:
		to, done = own.EndOffset, false
	default:
		to = min(to, own.EndOffset)
	}
	end, err = p.log.TruncateTo(to)
	return end, done, err
}

// Unread returns the size in bytes of the text that a consumer group hasn't read yet in a partition.
//
// Deprecated: use [Store.GroupPosition], and the Size of the view that [view.Views.Select] returns for
// [view.From].
func (s *Store) Unread(group string, tp TopicPartition, f Format) (int64, error) {
	at, err := s.GroupPosition(group, tp)
	if err != nil {
		return 0, err
	}
	p, err := s.Partition(tp)
	if err != nil {
		return 0, err
	}
	return p.Select(f, view.From(at.Next)).Size()
}
