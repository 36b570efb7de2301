package local

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"klogfs/internal/base/location"
	"klogfs/internal/base/metric"
	"klogfs/internal/base/space"
	"klogfs/internal/base/usertext"
	"klogfs/logstore"
	"klogfs/logstore/groups"
)

// collect sends the metrics. Labels are log directories and some groups, never partitions: the numbers of a partition
// are in its status.json.
func (s *Store) collect(to metric.To) {
	writable := int64(0)
	if s.Writable() {
		writable = 1
	}
	to.Gauge("klogfs_writable", "1 if the store is writable, otherwise 0.", writable)
	topics := slices.DeleteFunc(s.Topics(), func(t logstore.Topic) bool { return !s.Shows(t.Name) })
	to.Gauge("klogfs_topics", "Topics.", int64(len(topics)))
	for _, u := range s.UsageOf(s.Shows) {
		s.collectDir(to, u)
	}
	_, read := s.Recovery()
	to.Gauge("klogfs_recovery_remaining_bytes", "Bytes of the logs that recovery still has to read after a start.", max(0, read.Total-read.Bytes))
	if s.Can.Mirror != nil {
		s.Can.Mirror().Collect(to)
	}
	s.collectLags(to)
	s.collectRetention(to)
	s.collectCleaner(to)

	a := s.Appends()
	to.Counter("klogfs_appended_batches_total", "Appended record batches.", a.Batches.Load())
	to.Counter("klogfs_appended_records_total", "Appended records.", a.Records.Load())
	to.Counter("klogfs_appended_bytes_total", "Appended bytes, as stored.", a.Bytes.Load())
	to.Counter("klogfs_segment_rolls_total", "New segments started because the previous one was full or too old.", a.Rolls.Load())
	to.Counter("klogfs_syncs_total", "Syncs of logs to disk.", a.Syncs.Load())
	to.Counter("klogfs_sync_failures_total", "Failed syncs. The partition is then offline.", a.SyncFailures.Load())
	to.Seconds("klogfs_sync_seconds_total", "Total duration of syncs.", a.SyncNanoseconds.Load())
}

func (s *Store) collectDir(to metric.To, u logstore.DirUsage) {
	dir := usertext.Escape(strings.ToValidUTF8(location.Show(u.Path), "\uFFFD")) // labels must be UTF-8; status.json shows the same
	for state, n := range map[string]int{"online": u.Partitions - u.Recovering - u.Offline, "recovering": u.Recovering, "offline": u.Offline} {
		to.Gauge("klogfs_partitions", "Partitions by log directory and state: online, recovering (after a start) or offline (can't be read or written).", int64(n), "log_dir", dir, "state", state)
	}
	to.Gauge("klogfs_segments", "Log segments.", u.Segments, "log_dir", dir)
	to.Gauge("klogfs_log_size_bytes", "Size of all logs.", u.Bytes, "log_dir", dir)
	to.Gauge("klogfs_corrupt_batches", "Damaged batches found since the start.", int64(u.CorruptBatches), "log_dir", dir)
	to.Gauge("klogfs_uncleanable_partitions", "Partitions that the cleaner skips for a while after an error.", int64(u.Uncleanable), "log_dir", dir)
	full := int64(0)
	if u.Full {
		full = 1
	}
	to.Gauge("klogfs_log_dir_full", "1 if the disk of a writable log directory has no room for records, otherwise 0.", full, "log_dir", dir)
	if size, err := space.Of(u.Path); err == nil { // otherwise its partitions are offline, or it is in a bucket
		to.Gauge("klogfs_log_dir_free_bytes", "Free space on the file system of a log directory.", size.Free, "log_dir", dir)
		to.Gauge("klogfs_log_dir_capacity_bytes", "Size of the file system of a log directory.", size.Total, "log_dir", dir)
	}
}

// maxGroups is how many groups have a metric.
const maxGroups = 100

func (s *Store) collectLags(to metric.To) {
	lags := slices.DeleteFunc(s.GroupLags(s.Shows), func(l groups.Lag) bool { return !utf8.ValidString(l.Group) }) // labels must be UTF-8
	slices.SortFunc(lags, func(a, b groups.Lag) int { return cmp.Compare(b.Lag, a.Lag) })
	byLabel := map[string]int64{} // a name may be the escaped form of another
	for _, l := range lags[:min(len(lags), maxGroups)] {
		byLabel[usertext.Escape(l.Group)] += l.Lag
	}
	for label, lag := range byLabel {
		to.Gauge("klogfs_group_lag_records", "Offsets that a consumer group hasn't read yet, in all its partitions. Only the 100 groups with the highest lag.", lag, "group", label)
	}
}

// collectRetention sends the metrics of retention.
func (s *Store) collectRetention(to metric.To) {
	r := s.Retention()
	to.Counter("klogfs_retention_passes_total", "Completed retention passes.", r.Passes.Load())
	to.Counter("klogfs_retention_failures_total", "Retention passes that failed for at least one log.", r.Failures.Load())
	to.Counter("klogfs_deleted_segments_total", "Segments deleted by retention or by deleting records.", r.Removed.Segments.Load())
	to.Counter("klogfs_deleted_bytes_total", "Size of the segments deleted by retention or by deleting records.", r.Removed.Bytes.Load())
}

// collectCleaner sends the metrics of the cleaner.
func (s *Store) collectCleaner(to metric.To) {
	did := s.Cleaner()
	to.Counter("klogfs_cleaner_passes_total", "Logs compacted by the cleaner.", did.Passes.Load())
	to.Counter("klogfs_cleaner_failures_total", "Compactions that failed.", did.Failures.Load())
	to.Seconds("klogfs_cleaner_seconds_total", "Total duration of compactions.", did.Nanoseconds.Load())
	to.Counter("klogfs_cleaner_read_records_total", "Records read by the cleaner.", did.ReadRecords.Load())
	to.Counter("klogfs_cleaner_read_bytes_total", "Bytes read by the cleaner.", did.ReadBytes.Load())
	to.Counter("klogfs_cleaner_kept_records_total", "Records kept by the cleaner.", did.KeptRecords.Load())
	to.Counter("klogfs_cleaner_kept_bytes_total", "Bytes kept by the cleaner.", did.KeptBytes.Load())
}
