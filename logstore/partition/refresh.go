package partition

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"klogfs/batch"
	"klogfs/logstore/inbucket"
	"klogfs/logstore/layout"
	"klogfs/logstore/locks"
	"klogfs/logstore/logdir"
	"klogfs/logstore/segment"
)

// source tells how far a broker's log has been read.
type source struct {
	mu  locks.Mutex[locks.SourceMu]
	dir logdir.Listing
	// tail is the last check of the bytes after the last batch of the segment tailOf, up to
	// tailEnd, that found no further batch.
	tail    logdir.Listing
	tailOf  *segment.Segment
	tailEnd int64
	// opened is the last segment as it was opened, if its next bytes seemed to disprove its last batch even then. To open it
	// again would change nothing, and readers would begin again for ever.
	opened tailState
	// polled is the last call of Poll that has refreshed the log.
	polled logdir.Listing
	// summary is that of a log in a bucket, or nil if none matches its files. summaryFile is its encoding.
	summary     *inbucket.Summary
	summaryFile []byte
}

// tailState is a segment with the size of its batches and that of its file.
type tailState struct {
	segment         *segment.Segment
	published, size int64
}

// Refresh reads what a broker has appended, rolled and deleted since the last call. It returns the
// reason if the log can't be read.
func (p *Log) Refresh() error {
	defer p.reviewPassed()
	if p.Env.Own || !p.IsReady() {
		return p.CheckOpen()
	}
	if p.deleted.Load() || p.Shared.Closed.Load() {
		return nil
	}
	p.openIfDeferred()
	p.source.mu.Lock()
	defer p.source.mu.Unlock()
	defer p.countGrowth(p.lastSegment())
	err := p.refreshLocked()
	for tried := 0; layout.IsGone(err) && tried < mostRetries; tried++ {
		p.source.dir = logdir.Listing{} // a file that disappeared meanwhile has a replacement
		err = p.refreshLocked()
	}
	if errors.Is(err, layout.ErrClosed) {
		return err
	}
	if layout.IsGone(err) {
		err = cmp.Or(p.Dir.CheckPresent(), err)
	}
	if err != nil {
		if old := p.offlineCause.Swap(&err); old == nil || (*old).Error() != err.Error() {
			p.Env.Log.Error("partition can't be read", slog.Any("cause", err))
		}
		return err
	}
	p.offlineCause.Store(nil)
	return nil
}

// Poll is like Refresh, but opens no file if the modification times of the directory and the last segment are
// unchanged. It is for callers that look at all logs again and again. It may miss a new log start offset.
func (p *Log) Poll() error {
	segs := p.Segments()
	if p.Env.Own || len(segs) == 0 || p.Offline() != nil {
		return p.Refresh()
	}
	begun := time.Now()
	dir, dirErr := p.Env.Disk.Stat(p.Env.Dir)
	last, lastErr := p.Env.Disk.Stat(segs[len(segs)-1].Path(layout.SuffixLog))
	if dirErr != nil || lastErr != nil {
		return p.Refresh()
	}
	modified := slices.MaxFunc([]time.Time{dir.ModTime, last.ModTime}, time.Time.Compare)
	p.source.mu.Lock()
	stale := p.source.polled.Stale(modified, begun)
	if stale {
		p.source.polled.Done(modified, begun) // if Refresh fails, the log is offline, and the next call tries again
	}
	p.source.mu.Unlock()
	if !stale {
		return nil
	}
	return p.Refresh()
}

// relist is like Refresh but trusts no modification time. Call it when a segment or records seem to be missing.
func (p *Log) relist() error {
	if !p.Env.Own {
		if _, err := p.Env.Disk.Stat(p.Env.Dir); err != nil {
			return err // the partition was deleted
		}
		p.source.mu.Lock()
		p.source.dir, p.source.tail = logdir.Listing{}, logdir.Listing{}
		p.source.mu.Unlock()
	}
	return p.Refresh()
}

// refreshLocked is like Refresh, but the caller must hold source.mu. It retries to open a log that
// could not be opened.
func (p *Log) refreshLocked() error {
	if p.Env.Bucket != nil {
		if err := p.refreshSummary(); err != nil {
			return err
		}
	}
	if p.mustReopen() {
		if err := p.reopen(); err != nil {
			return err
		}
	}
	if err := p.refreshList(); err != nil {
		return err
	}
	segs := p.Segments()
	if len(segs) == 0 {
		return nil
	}
	if err := p.refreshTail(segs[len(segs)-1]); err != nil {
		return layout.IgnoreMissing(err)
	}
	p.updateOffsets(p.Dir.Checkpoints().LogStarts[p.Env.TopicPartition])
	return nil
}

// mustReopen reports whether the segments that are known may no longer be the start of the log.
func (p *Log) mustReopen() bool {
	if p.Env.Bucket == nil {
		return p.offlineCause.Load() != nil
	}
	if p.changedGeneration() {
		_, err := p.Env.Disk.Stat(p.Env.Dir)
		return !errors.Is(err, fs.ErrNotExist) // the store will notice when it lists the partitions
	}
	return p.offlineCause.Load() != nil && p.source.summary == nil // a summary shows that an outage has changed nothing
}

// refreshTail reads new batches in the segment that grows.
func (p *Log) refreshTail(s *segment.Segment) error {
	info, err := p.Env.Disk.Stat(s.Path(layout.SuffixLog))
	if err != nil {
		return err
	}
	if s.WasReplaced(info) || s.WasTruncated(info) {
		return p.reopen()
	}
	if p.source.summary != nil {
		return p.followSummary(s)
	}
	var head [batch.LeastSize]byte
	if info.Size-s.Size() < int64(len(head)) {
		return nil
	}
	if err := s.ReadFull(head[:], s.Size()); errors.Is(err, io.ErrUnexpectedEOF) {
		return nil // a roll has just trimmed it
	} else if err != nil || batch.AllZeros(head[:]) {
		return err
	}
	if p.source.opened != (tailState{s, s.Size(), info.Size}) && disprovesJump(s, info.Size) {
		return p.reopen()
	}
	begun := time.Now()
	if src := &p.source; src.tailOf == s && src.tailEnd == info.Size && !src.tail.Stale(info.ModTime, begun) {
		return nil
	}
	// An incomplete or invalid batch here is one that is being written.
	if _, err = s.Extend(info.Size, p.tailRules(s, p.Durable())); err != nil {
		return err
	}
	p.source.tail.Done(info.ModTime, begun)
	p.source.tailOf, p.source.tailEnd = s, info.Size
	return nil
}

// disprovesJump reports whether a new batch shows that the last one has a wrong base offset. size is that of the file.
func disprovesJump(s *segment.Segment, size int64) bool {
	confirmed := s.ConfirmedNext()
	if confirmed == s.Next() {
		return false
	}
	h, err := s.HeaderBelow(s.Size(), size)
	return err == nil && h.BaseOffset == confirmed+int64(s.LastHeader().LastOffsetDelta)+1
}

// refreshList finds new, deleted and replaced segments.
func (p *Log) refreshList() error {
	info, err := p.Env.Disk.Stat(p.Env.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return p.Dir.CheckPresent() // the store will notice a deletion when it lists the partitions
	}
	begun := time.Now()
	if err != nil || !p.source.dir.Stale(info.ModTime, begun) {
		return err
	}
	infos, err := p.ListSegments()
	if err != nil {
		return err
	}
	old := p.Segments()
	if lastRemoved(old, infos) {
		return p.reopen()
	}
	known := make(map[int64]*segment.Segment, len(old))
	for _, s := range old {
		known[s.Base] = s
	}
	segs := p.openSegments(infos)
	for i, fresh := range segs {
		s := known[fresh.Base]
		if s == nil {
			continue // a new segment
		}
		replaced := s.WasReplaced(infos[i].Info) || s.HasSwapSuffix() != fresh.HasSwapSuffix()
		switch {
		case !s.Sealed() && replaced, !replaced && s.WasTruncated(infos[i].Info):
			return p.reopen() // the log was truncated, because the cleaner never replaces the last segment
		case !s.Sealed() && fresh.Sealed() && fresh.Next() < s.Next():
			return p.reopen() // the name of the next segment shows that the last batch has a wrong base offset
		case replaced:
			continue // by the cleaner
		}
		delete(known, s.Base)
		segs[i] = s
		if fresh.Sealed() && !s.Sealed() {
			if err := p.readRest(s, infos[i].Info.Size); err != nil {
				return err
			}
			// Bytes that could not be read are now damage, and no longer a tail.
			s.SealAt(infos[i].Info.Size, fresh.Next())
		}
	}
	if err := p.setSegments(segs, known); err != nil {
		return err
	}
	p.source.dir.Done(info.ModTime, begun)
	return nil
}

// readRest reads the last batches of a segment that was rolled, unless summaries tell what they would.
func (p *Log) readRest(s *segment.Segment, size int64) error {
	if s.Summary() != nil {
		return nil
	}
	_, err := s.Extend(size, p.tailRules(s, p.Durable()))
	return err
}

// lastRemoved reports whether the last segment was removed, but not those before it. Then the broker has
// truncated the log, or it has cleaned the segment after creating others.
func lastRemoved(old []*segment.Segment, now []segment.File) bool {
	if len(old) == 0 || len(now) == 0 {
		return len(now) > 0
	}
	last := old[len(old)-1].Base
	return now[0].Base < last && !slices.ContainsFunc(now, func(f segment.File) bool { return f.Base == last })
}

// setSegments sets the segments of the log, and closes the old ones.
func (p *Log) setSegments(segs []*segment.Segment, old map[int64]*segment.Segment) error {
	if err := p.openLast(segs); err != nil {
		return err
	}
	p.segs.Store(&segs)
	var errs []error
	for _, s := range old {
		errs = append(errs, s.Retire())
	}
	return errors.Join(errs...)
}

// openLast reads the last of some segments, unless that was done.
func (p *Log) openLast(segs []*segment.Segment) error {
	n := len(segs)
	if n == 0 || segs[n-1].Growing() {
		return nil
	}
	if p.source.summary != nil {
		return p.followSummary(segs[n-1])
	}
	if p.Env.Bucket != nil {
		p.Env.Bucket.Verified.Store(false)
	}
	_, err := p.openTail(segs[n-1], true, p.Durable())
	return err
}

// reopen reads a log again after the broker has truncated it or replaced its end.
func (p *Log) reopen() error {
	defer p.timesShortened.Add(1) // after the new end is set
	infos, err := p.ListSegments()
	if err != nil {
		return err
	}
	old, lastEpoch := make(map[int64]*segment.Segment), int32(-1)
	for _, s := range p.Segments() {
		old[s.Base] = s
		if h := s.LastHeader(); h.Length != 0 {
			lastEpoch = h.PartitionLeaderEpoch
		}
	}
	segs := p.openSegments(infos)
	if err := p.openLast(segs); err != nil {
		return err
	}
	p.noteTruncation(segs, lastEpoch)
	return p.setSegments(segs, old)
}

// noteTruncation lets readers of the new segments continue at the first record that a broker has
// replaced, although the log may have grown beyond its former end since. lastEpoch was the leader epoch
// of the last record. Records that replace others have a higher one.
func (p *Log) noteTruncation(segs []*segment.Segment, lastEpoch int32) {
	epochs, err := p.ReadEpochs()
	if err != nil || len(segs) == 0 {
		return // readers still notice if the log is shorter now
	}
	if cut := endOfEpoch(epochs, lastEpoch, segs[len(segs)-1].Next()); cut.EndOffset >= 0 {
		p.addTruncation(cut.EndOffset)
	}
}
