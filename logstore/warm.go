package logstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"klogfs/internal/base/timelimit"
	"klogfs/logstore/disk"
	"klogfs/logstore/layout"
	"klogfs/logstore/partition"
	"klogfs/logstore/segment"
)

// WarmOptions select the records that Warm reads, and limit its speed.
type WarmOptions struct {
	// Bytes is how much of the newest data is read. 0 means everything.
	Bytes int64
	// Age excludes segments that were last written longer ago. 0 means no limit.
	Age time.Duration
	// Since excludes what comes before each log's first record at or after this time. The zero time means no limit.
	Since time.Time
	// Rate limits the reads from disk, in bytes per second. 0 means no limit.
	Rate int64
}

// logPart is a part of a segment's log file.
type logPart struct {
	s        *segment.Segment
	from, to int64
	modified time.Time
}

// Warm loads the newest data of all logs into the page cache, with the indexes. It begins with the
// segments that were written last, and doesn't read data that is already in the cache. It returns how
// many bytes of log files are in the cache now.
func (s *Store) Warm(ctx context.Context, opts WarmOptions) (int64, error) {
	partitions, err := s.awaitPartitions(ctx)
	if err != nil {
		return 0, err
	}
	const readSize = 1 << 20
	limit := rate.NewLimiter(rate.Inf, readSize)
	if opts.Rate > 0 {
		limit.SetLimit(rate.Limit(opts.Rate))
	}
	parts, err := s.newest(partitions, opts)
	if err != nil {
		return 0, err
	}
	var p partition.Progress
	for _, part := range parts {
		p.Total += part.to - part.from
	}
	defer s.warming.Store(nil)
	b := make([]byte, readSize)
	for _, part := range parts {
		for pos := part.from; pos < part.to; pos += readSize {
			s.warming.Store(&partition.Progress{Bytes: p.Bytes, Total: p.Total})
			n := min(readSize, part.to-pos)
			if err := warm(ctx, part.s, b[:n], pos, limit); err != nil {
				return p.Bytes, err
			}
			p.Bytes += n
		}
		for _, suffix := range []string{layout.SuffixOffset, layout.SuffixTime} {
			_, _ = part.s.ReadIndex(suffix) // the next lookup reports errors
		}
	}
	return p.Bytes, nil
}

// Warming returns the progress of Warm, or nil if it isn't running.
func (s *Store) Warming() *partition.Progress { return s.warming.Load() }

// newest returns the parts of log files that Warm must read, in order.
func (s *Store) newest(partitions []*Partition, opts WarmOptions) ([]logPart, error) {
	var all []logPart
	for _, p := range partitions {
		parts, err := p.partsSince(opts.Since)
		if err != nil {
			return nil, fmt.Errorf("look up a time in %s: %w", p.Name(), err)
		}
		for _, part := range parts {
			info, err := s.opts.Disk.Stat(part.s.Path(layout.SuffixLog))
			if err != nil || opts.Age > 0 && s.opts.Clock().Sub(info.ModTime) > opts.Age {
				continue // deleted or too old
			}
			part.modified = info.ModTime
			all = append(all, part)
		}
	}
	slices.SortStableFunc(all, func(a, b logPart) int { return b.modified.Compare(a.modified) })
	if opts.Bytes == 0 {
		return all, nil
	}
	left := opts.Bytes
	for i := range all {
		all[i].from = max(all[i].from, all[i].to-left)
		left -= all[i].to - all[i].from
		if left == 0 {
			return all[:i+1], nil
		}
	}
	return all, nil
}

// partsSince returns the log from its first record at or after a time on, or the whole log for the zero time.
func (p *Partition) partsSince(since time.Time) (parts []logPart, _ error) {
	if since.IsZero() {
		for _, seg := range p.Segments() {
			parts = append(parts, logPart{s: seg, to: seg.Size()})
		}
		return parts, nil
	}
	first, err := p.AnyOffsetForTime(since.UnixMilli())
	if errors.Is(err, layout.ErrNoRecord) || errors.Is(err, layout.ErrDeleted) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, seg := range p.Segments() {
		if seg.Next() <= first.Offset {
			continue
		}
		part := logPart{s: seg, to: seg.Size()}
		if len(parts) == 0 {
			part.from, err = seg.SeekOffset(first.Offset)
		}
		if err != nil {
			return nil, err
		}
		parts = append(parts, part)
	}
	return parts, nil
}

// warm reads a part of a log file into b, unless the page cache already has it.
func warm(ctx context.Context, s *segment.Segment, b []byte, pos int64, limit *rate.Limiter) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	f, err := s.File.Acquire()
	if errors.Is(err, layout.ErrDeleted) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer s.File.Release()
	if cached, err := disk.Resident(f, pos, int64(len(b))); err == nil && cached == int64(len(b)) {
		return nil
	}
	if err := limit.WaitN(ctx, len(b)); err != nil {
		return err
	}
	if _, err := f.ReadAt(b, pos); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// resident is how many bytes of a log were in the page cache.
type resident struct {
	bytes int64
	known bool
	until time.Time // when it must be counted again
}

// ResidentBytes returns how many bytes of the log are in the page cache. ok is false if the system can't
// tell, or not at once. If counting them takes long, the result is used again for a while, because ls -l
// looks at a status several times.
func (p *Partition) ResidentBytes() (bytes int64, ok bool) {
	start := time.Now()
	last := p.resident.Load()
	if last == nil || start.After(last.until) {
		last = &resident{}
		last.bytes, last.known = p.countResident()
		now := time.Now()
		last.until = now.Add(20 * now.Sub(start))
		p.resident.Store(last)
	}
	return last.bytes, last.known
}

func (p *Partition) countResident() (bytes int64, ok bool) {
	segments, limit := p.Segments(), time.Minute
	if len(segments) > 32 {
		limit = timelimit.Of(20 * time.Millisecond) // programs wait for the status
	}
	var sum atomic.Int64
	var err error
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	done := disk.WaitAtMost(limit, func() {
		var g errgroup.Group
		g.SetLimit(16) // they may wait for the disk
		for _, s := range segments {
			g.Go(func() error {
				if ctx.Err() != nil {
					return ctx.Err()
				}
				n, err := p.residentIn(s)
				sum.Add(n)
				return err
			})
		}
		err = g.Wait()
	})
	return sum.Load(), done && err == nil
}

func (p *Partition) residentIn(s *segment.Segment) (int64, error) {
	// The store's cache of open files is for the logs in use, so it isn't used here.
	f, err := p.Env.Disk.Open(s.Path(layout.SuffixLog))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	n, err := disk.Resident(f, 0, s.Size())
	return n, errors.Join(err, f.Close())
}
