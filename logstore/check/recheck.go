package check

import (
	"context"
	"slices"
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/logstore/disk"
)

// A process writes batches, indexes and checkpoints one after the other, so its files may not match
// for a moment. Such a mismatch disappears, while damage stays.
const (
	firstPause = 100 * time.Millisecond
	lastPause  = 32 * firstPause
)

// place is a segment of a partition. With base −1 it is the rest of the partition's files.
type place struct {
	partition string
	base      int64
}

// recheck checks the places of suspects again, after longer and longer pauses. It returns the
// damage that was found each time.
func recheck(ctx context.Context, d disk.FS, dirs []*directory, suspects []Finding) ([]Finding, error) {
	for pause := firstPause; len(suspects) > 0 && pause <= lastPause; pause *= 2 {
		if err := timelimit.Sleep(ctx, pause); err != nil {
			return nil, err
		}
		only := map[place]bool{}
		for _, f := range suspects {
			only[place{f.TopicPartition, -1}] = true
			only[place{f.TopicPartition, f.Segment}] = true
		}
		p := &pass{disk: d, dirs: dirs, only: only}
		found, err := p.run(ctx, func(Finding) {})
		if err != nil {
			return nil, err
		}
		suspects = slices.DeleteFunc(found, func(f Finding) bool {
			return !slices.ContainsFunc(suspects, func(s Finding) bool { return s.Path() == f.Path() })
		})
	}
	return suspects, nil
}
