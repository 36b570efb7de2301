package produce

import (
	"cmp"
	"context"
	"fmt"

	"klogfs/batch"
	"klogfs/logstore/format"
)

// route returns the partition that a router chooses, or the target's partitioner if the router is nil.
func route(to Target, router format.Router, r *format.ProducerRecord, partitions, keyless int) (int, error) {
	if router != nil {
		return router.Route(r, format.Origin{}, partitions, keyless)
	}
	return to.Config().Partitioner.Partition(r.Key, partitions, keyless), nil
}

// choosePartition returns the partitions, and the number of the one for a record.
func choosePartition(to Target, router format.Router, r *format.ProducerRecord) ([]Log, int, error) {
	partitions, keyless, err := to.Choose(len(r.Value))
	if err != nil {
		return nil, 0, err
	}
	if len(r.Key) > 0 {
		keyless = 0 // if the partitioner ignores keys, a lookup of the key begins there
	}
	i, err := route(to, router, r, len(partitions), keyless)
	if err != nil {
		return nil, 0, fmt.Errorf("append to %s: %w", to.Name(), err)
	}
	return partitions, i, nil
}

// appendRecord appends a record to a partition of a target. It returns the same errors as Append.
func appendRecord(ctx context.Context, to Target, log Log, r format.ProducerRecord) error {
	encoding := log.Encoding()
	e := newEncoder(encoding.Config, encoding.Now)
	defer e.release()
	if err := cmp.Or(e.addRecord(&r, 1), e.finish()); err != nil {
		return fmt.Errorf("append to %s: %w", to.Name(), err)
	}
	_, err := log.StoreBatches(ctx, e.data, e.batches, e.now)
	return err
}

// AppendTombstone appends a tombstone for a key to a partition.
func AppendTombstone(ctx context.Context, to Target, key []byte) error {
	r := format.ProducerRecord{Timestamp: -1, Key: key}
	partitions, i, err := choosePartition(to, nil, &r)
	if err != nil {
		return err
	}
	return appendRecord(ctx, to, partitions[i], r)
}

// Append appends records with consecutive offsets and returns the offset of the first one. They are durable after Sync. It
// returns ErrTooLarge, partition.ErrReadOnly, layout.ErrDeleted, partition.ErrOffline or an error
// of the disk. If the disk fails and the records need several segments, some of them may have been
// stored.
func (p *Producer) Append(records ...format.ProducerRecord) (int64, error) {
	return p.AppendAt(-1, records...)
}

// AppendAt is like Append, for records that depend on all earlier ones. It stores nothing and returns
// partition.ErrEndMoved unless the log ends at an offset. −1 stands for any offset.
func (p *Producer) AppendAt(offset int64, records ...format.ProducerRecord) (int64, error) {
	e := newEncoder(p.Env.Config.Load(), p.Shared.Now())
	defer e.release()
	for i := range records {
		if err := e.addRecord(&records[i], i+1); err != nil {
			return 0, fmt.Errorf("append to %s: %w", p.Name(), err)
		}
	}
	if err := e.finish(); err != nil {
		return 0, fmt.Errorf("append to %s: %w", p.Name(), err)
	}
	if len(e.batches) == 0 {
		return p.EndOffset(), nil
	}
	if _, err := p.AppendBatchesAt(offset, e.data, e.batches, e.now); err != nil {
		return 0, err
	}
	h, err := batch.ParseHeader(e.data)
	return h.BaseOffset, err
}
