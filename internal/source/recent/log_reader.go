package recent

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"klogfs/batch"
	"klogfs/internal/schema"
	"klogfs/internal/schema/serde"
	"klogfs/internal/source"
	"klogfs/logstore/partition"
)

// These limit what one step reads of a partition, and what it keeps.
const (
	partBytes    = 64 << 10
	mostBytes    = 2 << 20
	mostKeyBytes = 64 << 10
)

// A logReader reads a few records of one partition, in steps.
type logReader struct {
	log     source.State
	records []Record
	// keys has those that were seen with a value.
	keys map[string]bool
	// depth is how many offsets at the end were read. hasMore is set if another step may go further back.
	depth   int64
	hasMore bool
}

func (r *logReader) start(ctx context.Context) (int64, error) {
	if r.log.Err != nil {
		return 0, r.log.Err
	}
	return r.log.LogStartOffset(ctx)
}

// readStart reads the first keys of the log. After compaction, they may be far from its start offset.
func (r *logReader) readStart(ctx context.Context) error {
	start, err := r.start(ctx)
	if err != nil {
		return err
	}
	_, err = r.read(ctx, start, r.log.End, &picked{keepsFirst: true})
	return err
}

// readBack reads what the earlier steps have left of the last offsets.
func (r *logReader) readBack(ctx context.Context, depth int64) error {
	if r.depth > 0 && !r.hasMore {
		return nil
	}
	start, err := r.start(ctx)
	if err != nil {
		return err
	}
	from := max(start, r.log.End-depth)
	isWhole, err := r.read(ctx, from, r.log.End-r.depth, &picked{keepsAll: r.depth == 0})
	r.depth = depth
	r.hasMore = isWhole && from > start && depth < mostOffsets
	return err
}

// read keeps some records between two offsets. It gives up if they are large.
func (r *logReader) read(ctx context.Context, from, to int64, kept *picked) (isWhole bool, _ error) {
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	kept.partition = int(r.log.Partition)
	defer r.keep(kept)
	s := source.Scan{Log: r.log.Reader, From: from, To: to, PartSize: partSize}
	for record, err := range s.Records(ctx, d) {
		if errors.Is(err, partition.ErrEndFell) || errors.Is(err, errTooLarge) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		kept.add(record)
		if kept.isComplete() {
			return false, nil
		}
	}
	return true, nil
}

var errTooLarge = errors.New("the records are too large")

// partSize doubles what a step has read, up to mostBytes.
func partSize(s *source.Scan) (int, error) {
	if s.Bytes >= mostBytes {
		return 0, errTooLarge
	}
	return int(max(s.Bytes, partBytes)), nil
}

func (r *logReader) keep(t *picked) {
	if r.keys == nil {
		r.keys = map[string]bool{}
	}
	for _, record := range t.records {
		if record.Key != nil && !record.IsTombstone {
			r.keys[string(record.Key)] = true
		}
	}
	r.records = append(t.records, r.records...)
}

// picked has the records that one step keeps.
type picked struct {
	partition int
	// keepsAll is set for the first step. The others look only for different keys with values.
	keepsAll bool
	// keepsFirst keeps the first records instead of the last.
	keepsFirst bool
	seen       int
	records    []Record
	keyBytes   int
}

// isComplete reports whether a step that keeps the first records has read enough.
func (t *picked) isComplete() bool {
	const mostSeen = 1024
	return t.keepsFirst && (len(t.records) == firstOffsets || t.seen == mostSeen)
}

func (t *picked) add(r *batch.Record) {
	t.seen++
	if !t.keepsAll && (r.Key == nil || r.Value == nil || t.has(r.Key)) {
		return
	}
	var id schema.ID
	if wire := schema.Split(r, r.Value, schema.ValueHeader, new(schema.Payload)); wire != nil {
		id = wire.Parse()
	}
	t.records = append(t.records, Record{
		Partition: t.partition, Key: bytes.Clone(r.Key), IsTombstone: r.Value == nil, HasKeyHeader: hasKeyHeader(r),
		ValueID: id, MayHaveValueID: serde.MayHaveID(r, r.Value, "value", schema.ValueHeader), IsBinary: isBinary(r.Value), IsLikeGlue: serde.IsLikeGlue(r.Value),
	})
	t.keyBytes += len(r.Key)
	for len(t.records) > firstOffsets || t.keyBytes > mostKeyBytes && len(t.records) > 1 {
		t.keyBytes -= len(t.records[0].Key)
		t.records = slices.Delete(t.records, 0, 1)
	}
}

func hasKeyHeader(r *batch.Record) bool {
	for name := range r.Headers() {
		if string(name) == schema.KeyHeader {
			return true
		}
	}
	return false
}

func (t *picked) has(key []byte) bool {
	return slices.ContainsFunc(t.records, func(r Record) bool { return bytes.Equal(r.Key, key) })
}
