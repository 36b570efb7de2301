package partition

import (
	"time"

	"klogfs/internal/base/timelimit"
	"klogfs/logstore/layout"
	"klogfs/logstore/segment"
)

// Status describes a partition in status.json.
type Status struct {
	Topic          string `json:"topic"`
	Partition      int32  `json:"partition"`
	LogDir         string `json:"logDir"`
	Writable       bool   `json:"writable"`
	LogStartOffset int64  `json:"logStartOffset"`
	HighWatermark  int64  `json:"highWatermark"`
	LogEndOffset   int64  `json:"logEndOffset"`
	// LastStableOffset is the first offset of the first open transaction or, without one, the
	// high watermark. It is nil if the log can't be read, or if much of it must be read first.
	LastStableOffset *int64 `json:"lastStableOffset,omitempty"`
	// OpenSince is the timestamp of the first open transaction, in milliseconds since 1970, or nil.
	OpenSince   *int64 `json:"openSince,omitempty"`
	LeaderEpoch int32  `json:"leaderEpoch"`
	// RecoveryPoint is the offset below which everything is durable. A broker's comes from its
	// checkpoint.
	RecoveryPoint int64 `json:"recoveryPoint"`
	Segments      int   `json:"segments"`
	// Bytes is the length of the log in bytes.
	Bytes int64 `json:"bytes"`
	// FirstTimestamp is the timestamp of the first record and MaxTimestamp the largest one, in
	// milliseconds since 1970, or −1 if there is none.
	FirstTimestamp int64 `json:"firstTimestamp"`
	MaxTimestamp   int64 `json:"maxTimestamp"`
	// Future has the segments with a timestamp later than now. They keep retention.ms from
	// deleting them and the segments after them.
	Future []FutureSegment `json:"future,omitempty"`
	// Lost has the offsets that are below the recovery point but missing at the end of the log.
	Lost *layout.OffsetRange `json:"lost,omitempty"`
	// Cut has what the last start removed from the end of our own log.
	Cut []Cut `json:"cut,omitempty"`
	// Torn describes the bytes after the last complete batch of a broker's log.
	Torn *Tail `json:"torn,omitempty"`
	// CorruptBatches is the number of damaged batches that were found since the store was
	// opened, at most 65,536.
	CorruptBatches int `json:"corruptBatches"`
	// Refused is the last line that was refused.
	Refused *RefusedLine `json:"refused,omitempty"`
	// Recovery is set while the log is being opened.
	Recovery *Progress `json:"recovery,omitempty"`
	// Uncleanable is the reason if the cleaner skips the log for some time.
	Uncleanable string `json:"uncleanable,omitempty"`
	// DiskFull is set if the disk of our own log has no room for records.
	DiskFull bool `json:"diskFull,omitempty"`
	// Offline is the reason if the partition can't be written, or a broker's can't be read.
	Offline string `json:"offline,omitempty"`
}

// FutureSegment is a segment with a timestamp later than now.
type FutureSegment struct {
	Segment int64 `json:"segment"`
	// MaxTimestamp is in milliseconds since 1970.
	MaxTimestamp int64 `json:"maxTimestamp"`
}

// CorruptBatches returns the number of damaged batches that were found since the store was
// opened.
func (p *Log) CorruptBatches() int { return p.damagedBatches.count() }

// Lost returns the offsets that are below the recovery point but missing at the end of the log,
// or nil. For our own log, these are the ones that were missing when it was opened.
func (p *Log) Lost() *layout.OffsetRange {
	if !p.Env.Own {
		return p.missingBelow(p.Durable())
	}
	return p.lost.Load()
}

// Status describes the log. The caller has to set Refused and Uncleanable.
func (p *Log) Status() Status {
	st := Status{
		Topic: p.Env.TopicPartition.Topic, Partition: p.Env.TopicPartition.Partition, LogDir: p.Dir.Path, Writable: p.Env.Own && p.Offline() == nil,
		LogStartOffset: p.LogStartOffset(), HighWatermark: p.EndOffset(), LogEndOffset: p.EndOffset(),
		RecoveryPoint: p.recoveryPoint.Load(), Lost: p.Lost(), CorruptBatches: p.damagedBatches.count(), FirstTimestamp: -1, MaxTimestamp: -1,
	}
	st.DiskFull = p.Dir.Full()
	if !p.Env.Own {
		st.RecoveryPoint, st.Torn = p.Durable(), p.tornTail()
	}
	if !p.IsReady() {
		progress := p.Progress()
		st.Writable, st.Recovery = false, &progress
		return st
	}
	if l, err := p.Earliest(); err == nil {
		st.FirstTimestamp = l.Timestamp
	}
	now := p.Shared.Now()
	const mostUnread = 64 << 20
	if !p.Txns.IsStableBehind(mostUnread) {
		if stable, err := p.StableOffset(); err == nil {
			st.LastStableOffset = &stable
		}
		if stable := st.LastStableOffset; stable != nil && *stable < st.HighWatermark {
			st.OpenSince = p.TimestampAt(*stable)
		}
	}
	segment.LoadTimestamps(p.Segments(), timelimit.Of(5*time.Millisecond)) // programs wait for the status
	var unread []*segment.Segment
	for _, s := range p.Segments() {
		st.Segments++
		st.Bytes += s.Size()
		if !s.KnowsTimestamp() && st.Bytes > mostUnread {
			unread = append(unread, s)
			continue
		}
		if newest, err := s.MaxTimestamp(); err == nil {
			st.MaxTimestamp = max(st.MaxTimestamp, newest)
			if newest > now {
				st.Future = append(st.Future, FutureSegment{s.Base, newest})
			}
		}
	}
	p.readTimestamps(unread)
	st.LeaderEpoch, _ = p.LeaderEpoch() // an error is in Offline
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.Env.Own {
		st.Cut = p.cuts
	}
	if cause := p.Offline(); cause != nil {
		st.Offline = cause.Error()
	}
	return st
}

// readTimestamps finds the largest timestamps of segments without a usable time index in the background, so
// that a later status has them. It does nothing while another call reads segments of this store.
func (p *Log) readTimestamps(segs []*segment.Segment) {
	if len(segs) == 0 || !p.Shared.readingTimestamps.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer p.Shared.readingTimestamps.Store(false)
		for _, s := range segs {
			if p.Shared.Closed.Load() {
				return
			}
			_, _ = s.MaxTimestamp() // after an error, a later status tries again
		}
	}()
}

// SegmentCount returns the number of segments.
func (p *Log) SegmentCount() int { return len(p.Segments()) }

// Bytes returns the size of the log in bytes.
func (p *Log) Bytes() int64 {
	var n int64
	for _, s := range p.Segments() {
		n += s.Size()
	}
	return n
}

// RefusedLine is a line that a LineWriter refused.
type RefusedLine struct {
	// Format is the expected format: values, jsonl or tsv.
	Format string `json:"format"`
	// Line is the number of the line since the file was opened, starting at 1.
	Line int64 `json:"line"`
	// From and To are the first and the last line of the request, of which nothing was stored. If a repeated
	// request has stored the good lines, they are those of the last bad lines in a row.
	From int64 `json:"from"`
	To   int64 `json:"to"`
	// Cause describes what is wrong with the line.
	Cause string `json:"cause"`
}
