package logstore

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"

	"klogfs/logstore/partition"
)

// RetentionCounters count the work of retention since the store was opened. They never decrease.
type RetentionCounters struct {
	// Passes is the number of completed retention passes.
	Passes atomic.Int64
	// Failures is the number of passes in which retention failed for some logs. The next pass tries
	// again.
	Failures atomic.Int64
	// Removed counts what retention and DeleteRecords have deleted.
	Removed partition.RemovalCounters
}

// RetentionPass is the result of a retention pass.
type RetentionPass struct {
	// Started is the time when the pass began, in milliseconds since 1970. Took is its duration in
	// milliseconds.
	Started int64 `json:"started"`
	Took    int64 `json:"took"`
	// Partitions is the number of checked partitions. Kept is the number of the remaining segments, and
	// KeptBytes their size.
	Partitions int   `json:"partitions"`
	Kept       int   `json:"kept"`
	KeptBytes  int64 `json:"keptBytes"`
	// Deleted is the number of segments that were deleted during the pass, and DeletedBytes their size.
	Deleted      int64 `json:"deleted"`
	DeletedBytes int64 `json:"deletedBytes"`
	// Error is the error if retention failed for some logs.
	Error string `json:"error,omitempty"`
}

// Retention returns the counters of retention.
func (s *Store) Retention() *RetentionCounters { return &s.retention }

// LastRetention returns the result of the last retention pass, or nil.
func (s *Store) LastRetention() *RetentionPass { return s.lastRetention.Load() }

// ApplyRetentionToTopics deletes the segments that the configuration no longer keeps, in the topics that has selects. The store also
// does that every log.retention.check.interval.ms (LogManager.cleanupLogs). It returns
// ErrReadOnly if the store can't be written. If it fails for some logs, it continues with the others and
// returns the errors. It ends Topic.CleanupWaits.
func (s *Store) ApplyRetentionToTopics(has func(topic string) bool) (RetentionPass, error) {
	s.endWaitsOf(has)
	return s.retain(has)
}

// retainUnasked applies retention to the topics that don't wait.
func (s *Store) retainUnasked() {
	_, _ = s.retain(s.mayCleanUp) // which logs errors
}

func (s *Store) retain(has func(topic string) bool) (RetentionPass, error) {
	if err := s.checkWritable(); err != nil {
		return RetentionPass{}, err
	}
	s.retaining.Lock()
	defer s.retaining.Unlock()
	begun, now := time.Now(), s.now()
	segments, bytes := s.retention.Removed.Segments.Load(), s.retention.Removed.Bytes.Load()
	pass := RetentionPass{Started: now}
	parts := s.selectPartitions(has)
	var usable []*partition.Log
	for _, p := range parts {
		if p.CheckUsable() == nil { // otherwise, it is offline or being recovered
			usable = append(usable, p.Log)
		}
	}
	pass.Partitions = len(usable)
	err := partition.ApplyRetention(s.logs, usable, now)
	for _, p := range parts {
		pass.Kept += len(p.Segments())
		pass.KeptBytes += p.Bytes()
	}
	pass.Deleted = s.retention.Removed.Segments.Load() - segments
	pass.DeletedBytes = s.retention.Removed.Bytes.Load() - bytes
	pass.Took = time.Since(begun).Milliseconds()
	if !s.logs.Closed.Load() { // otherwise, Close has interrupted the pass
		s.recordRetention(&pass, err)
	}
	return pass, err
}

// selectPartitions returns the partitions of the topics that has selects.
func (s *Store) selectPartitions(has func(topic string) bool) (parts []*Partition) {
	for _, p := range s.Partitions() {
		if has(p.TopicPartition().Topic) {
			parts = append(parts, p)
		}
	}
	return parts
}

// recordRetention counts and logs a retention pass.
func (s *Store) recordRetention(pass *RetentionPass, err error) {
	s.retention.Passes.Add(1)
	if err != nil {
		s.retention.Failures.Add(1)
		pass.Error = err.Error()
	}
	s.lastRetention.Store(pass)
	s.conditions.Report(s.log, slog.LevelError, "retention can't be applied to all logs", err)
	level := slog.LevelDebug
	if pass.Deleted > 0 {
		level = slog.LevelInfo
	}
	s.log.LogAttrs(context.Background(), level, "retention",
		slog.Int("partitions", pass.Partitions), slog.Int("kept", pass.Kept), slog.String("kept-bytes", humanize.IBytes(uint64(pass.KeptBytes))),
		slog.Int64("deleted", pass.Deleted), slog.String("deleted-bytes", humanize.IBytes(uint64(pass.DeletedBytes))),
		slog.Duration("in", time.Duration(pass.Took)*time.Millisecond),
	)
}
