// Package cutoff finds the offset below which a log has only records from before a time.
package cutoff

import (
	"context"
	"errors"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore"
	"klogfs/logstore/view"
)

// noTimestamp is the timestamp of a record that has none.
const noTimestamp = -1

// A Point is the offset that Find has found.
type Point struct {
	Offset int64
	// IsUndated is set if the record at Offset has no timestamp.
	IsUndated bool
}

// Find returns the first record that is at or after a time in milliseconds since 1970, or has no timestamp. Without such a record,
// it returns the end that the log had before the search, so records that arrive meanwhile are above the result.
// It reads all records below the result, because no index knows those without a timestamp.
func Find(ctx context.Context, log source.State, ms int64) (Point, error) {
	if log.Err != nil {
		return Point{}, log.Err
	}
	offset, err := log.OffsetForTime(ctx, ms)
	switch {
	case err == nil:
		log.End = min(offset, log.End)
	case !errors.Is(err, logstore.ErrNoRecord):
		return Point{}, err
	}
	return scan(ctx, log, ms)
}

// scan returns the first record that is at or after a time or has no timestamp, or else the end of the log.
func scan(ctx context.Context, log source.State, ms int64) (Point, error) {
	from, err := log.LogStartOffset(ctx)
	if err != nil {
		return Point{}, err
	}
	const partSize = 4 << 20
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	for from < log.End {
		only := view.From(from)
		only.To = log.End
		part, err := log.Read(ctx, only, partSize)
		if err != nil {
			return Point{}, err
		}
		for records, err := range part.Batches(d) {
			if err != nil {
				return Point{}, err
			}
			for r := new(batch.Record); records.Next(r); {
				isUndated := r.Timestamp == noTimestamp
				if r.Offset >= from && r.Offset < log.End && (isUndated || r.Timestamp >= ms) {
					return Point{Offset: r.Offset, IsUndated: isUndated}, nil
				}
			}
			if err := records.Err(); err != nil {
				return Point{}, err
			}
		}
		if part.Next <= from {
			return Point{Offset: from}, nil
		}
		from = part.Next
	}
	return Point{Offset: log.End}, nil
}
