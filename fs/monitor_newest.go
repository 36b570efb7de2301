package fs

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"klogfs/internal/source/activity"
	"klogfs/logstore"
	"klogfs/logstore/record"
)

// Limits of the work for the newest records. A search for a number of records could read a whole log, because
// offsets may have no record.
const (
	newestOffsets = 20
	newestBytes   = 4 << 20
)

// Newest returns the beginnings of the records at the last offsets of a partition, the newest first.
func (m *Monitor) Newest(ctx context.Context, tp logstore.TopicPartition) ([]activity.Record, error) {
	p, err := m.store.Partition(ctx, tp)
	if err != nil {
		return nil, err
	}
	return newest(ctx, p)
}

func newest(ctx context.Context, p Partition) ([]activity.Record, error) {
	start, end, err := p.Bounds(ctx)
	if err == nil {
		err = p.AwaitTransactions(ctx)
	}
	if err != nil {
		return nil, err
	}
	records, left := []activity.Record{}, int64(newestBytes)
	locate := p.Locate
	for offset := end - 1; offset >= max(start, end-newestOffsets) && left > 0; offset-- {
		r := activity.Record{Offset: offset, Timestamp: -1}
		found, err := locate(ctx, offset)
		if err == nil {
			if fetched, ok := found.(clusterRecord); ok { // Locate would fetch its batch again for each record
				locate = fetched.locateNear
			}
			err = preview(ctx, p, found, &r)
		}
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, logstore.ErrNoRecord):
			continue
		case err != nil: // the next offsets probably have the same error, which may take long
			r.Error = err.Error()
			return append(records, r), nil //nolint:nilerr // the record has the error
		}
		records, left = append(records, r), left-r.ValueBytes
	}
	return records, nil
}

// preview fills in r from a record that was found.
func preview(ctx context.Context, p Partition, found Record, r *activity.Record) (err error) {
	r.Timestamp = found.Timestamp()
	if r.ValueBytes, err = found.PartSize(record.PartValue); err != nil {
		return err
	}
	if r.ValueBytes > newestBytes {
		r.Error = fmt.Sprintf("too large to show: read %s/offset/%d in a mount", p.Name(), r.Offset)
		return nil
	}
	whole, err := found.ReadRecord(ctx)
	if err != nil {
		return err
	}
	head := func(b []byte) []byte { return slices.Clone(b[:min(len(b), activity.MaxPreview)]) }
	r.Key, r.Value = head(whole.Key), head(whole.Value)
	return nil
}
