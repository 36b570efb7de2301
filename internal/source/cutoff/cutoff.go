// Package cutoff finds the offset below which a log has only records from before a time.
package cutoff

import (
	"context"
	"errors"
	"math"
	"time"

	"klogfs/batch"
	"klogfs/internal/source"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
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
	case !errors.Is(err, layout.ErrNoRecord):
		return Point{}, err
	}
	start, err := log.LogStartOffset(ctx)
	if err != nil {
		return Point{}, err
	}
	return scan(ctx, log, start, func(timestamp int64) bool { return timestamp >= ms || timestamp == noTimestamp })
}

// HasGrace reports whether Narrow can end a selection early. grace may be nil.
func HasGrace(only view.Selection, grace *time.Duration) bool {
	return grace != nil && only.Before < math.MaxInt64-grace.Milliseconds()
}

// Narrow ends a selection at the log's first record that is at least grace after Before, as cat --grace does. The selection stays as
// it is if the log has no such record yet, or if damage may hide it.
func Narrow(ctx context.Context, log source.State, only view.Selection, grace time.Duration) (view.Selection, error) {
	horizon := only.Before + grace.Milliseconds()
	from, err := log.OffsetForTime(ctx, horizon)
	var end Point
	if err == nil { // the offset may be that of a transaction's marker, which has the broker's time
		end, err = scan(ctx, log, from, func(timestamp int64) bool { return timestamp >= horizon })
	}
	if errors.Is(err, layout.ErrNoRecord) || errors.Is(err, partition.ErrEndFell) || batch.IsCorruption(err) {
		return only, nil
	}
	if err == nil && end.Offset < log.End {
		only.To = min(only.To, end.Offset)
	}
	return only, err
}

// scan returns the first record from an offset on whose timestamp matches, or else the end of the log.
func scan(ctx context.Context, log source.State, from int64, matches func(timestamp int64) bool) (Point, error) {
	d := batch.NewDecodingFor(ctx)
	defer d.Release()
	s := source.Scan{Log: log.Reader, From: from, To: log.End, PartSize: partSize}
	for r, err := range s.Records(ctx, d) {
		if err != nil {
			return Point{}, err
		}
		if matches(r.Timestamp) {
			return Point{Offset: r.Offset, IsUndated: r.Timestamp == noTimestamp}, nil
		}
	}
	return Point{Offset: min(s.From, log.End)}, nil
}

// partSize begins with one batch, which often has the record.
func partSize(s *source.Scan) (int, error) {
	if s.Reads == 0 {
		return source.OneBatch, nil
	}
	return 4 << 20, nil
}
