package local

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/metric"
	"klogfs/internal/base/usertext"
	"klogfs/logstore"
	"klogfs/logstore/groups"
)

// storeCollector collects the metrics of a store. Labels are log directories and some groups,
// never partitions: the numbers of a partition are in its status.json.
type storeCollector struct{ store *logstore.Store }

var (
	descTopics     = prometheus.NewDesc("klogfs_topics", "Topics.", nil, nil)
	descWritable   = prometheus.NewDesc("klogfs_writable", "1 if the store is writable, otherwise 0.", nil, nil)
	descPartitions = prometheus.NewDesc("klogfs_partitions", "Partitions by log directory and state: online, recovering (after a start) or offline (can't be read or written).", []string{"log_dir", "state"}, nil)
	descSegments   = prometheus.NewDesc("klogfs_segments", "Log segments.", []string{"log_dir"}, nil)
	descLogBytes   = prometheus.NewDesc("klogfs_log_size_bytes", "Size of all logs.", []string{"log_dir"}, nil)
	descCorrupt    = prometheus.NewDesc("klogfs_corrupt_batches", "Damaged batches found since the start.", []string{"log_dir"}, nil)
	descFree       = prometheus.NewDesc("klogfs_log_dir_free_bytes", "Free space on the file system of a log directory.", []string{"log_dir"}, nil)
	descCapacity   = prometheus.NewDesc("klogfs_log_dir_capacity_bytes", "Size of the file system of a log directory.", []string{"log_dir"}, nil)
	descRecovery   = prometheus.NewDesc("klogfs_recovery_remaining_bytes", "Bytes of the logs that recovery still has to read after a start.", nil, nil)
	descLag        = prometheus.NewDesc("klogfs_group_lag_records", "Offsets that a consumer group hasn't read yet, in all its partitions. Only the 100 groups with the highest lag.", []string{"group"}, nil)

	descBatches      = prometheus.NewDesc("klogfs_appended_batches_total", "Appended record batches.", nil, nil)
	descRecords      = prometheus.NewDesc("klogfs_appended_records_total", "Appended records.", nil, nil)
	descBytes        = prometheus.NewDesc("klogfs_appended_bytes_total", "Appended bytes, as stored.", nil, nil)
	descRolls        = prometheus.NewDesc("klogfs_segment_rolls_total", "New segments started because the previous one was full or too old.", nil, nil)
	descSyncs        = prometheus.NewDesc("klogfs_syncs_total", "Syncs of logs to disk.", nil, nil)
	descSyncFailures = prometheus.NewDesc("klogfs_sync_failures_total", "Failed syncs. The partition is then offline.", nil, nil)
	descSyncSeconds  = prometheus.NewDesc("klogfs_sync_seconds_total", "Total duration of syncs.", nil, nil)
)

// Describe sends all descriptions.
func (c storeCollector) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, ch) }

// Collect sends the metrics.
func (c storeCollector) Collect(ch chan<- prometheus.Metric) {
	writable := int64(0)
	if c.store.Writable() {
		writable = 1
	}
	ch <- metric.Gauge(descWritable, writable)
	ch <- metric.Gauge(descTopics, int64(len(c.store.Topics())))
	for _, u := range c.store.Usage() {
		c.collectDir(ch, u)
	}
	_, read := c.store.Recovery()
	ch <- metric.Gauge(descRecovery, max(0, read.Total-read.Bytes))
	c.collectLags(ch)
	c.collectRetention(ch)
	c.collectCleaner(ch)

	a := c.store.Appends()
	ch <- metric.Counter(descBatches, a.Batches.Load())
	ch <- metric.Counter(descRecords, a.Records.Load())
	ch <- metric.Counter(descBytes, a.Bytes.Load())
	ch <- metric.Counter(descRolls, a.Rolls.Load())
	ch <- metric.Counter(descSyncs, a.Syncs.Load())
	ch <- metric.Counter(descSyncFailures, a.SyncFailures.Load())
	ch <- metric.Seconds(descSyncSeconds, a.SyncNanoseconds.Load())
}

func (c storeCollector) collectDir(ch chan<- prometheus.Metric, u logstore.DirUsage) {
	dir := usertext.Escape(strings.ToValidUTF8(u.Path, "\uFFFD")) // labels must be UTF-8; status.json shows the same
	ch <- metric.Gauge(descPartitions, int64(u.Partitions-u.Recovering-u.Offline), dir, "online")
	ch <- metric.Gauge(descPartitions, int64(u.Recovering), dir, "recovering")
	ch <- metric.Gauge(descPartitions, int64(u.Offline), dir, "offline")
	ch <- metric.Gauge(descSegments, u.Segments, dir)
	ch <- metric.Gauge(descLogBytes, u.Bytes, dir)
	ch <- metric.Gauge(descCorrupt, int64(u.CorruptBatches), dir)
	ch <- metric.Gauge(descUncleanable, int64(u.Uncleanable), dir)
	var st unix.Statfs_t
	if err := unix.Statfs(u.Path, &st); err == nil { // otherwise its partitions are offline
		ch <- metric.Gauge(descFree, int64(st.Bavail)*st.Bsize, dir)
		ch <- metric.Gauge(descCapacity, int64(st.Blocks)*st.Bsize, dir)
	}
}

// maxGroups is how many groups have a metric.
const maxGroups = 100

func (c storeCollector) collectLags(ch chan<- prometheus.Metric) {
	lags := slices.DeleteFunc(c.store.GroupLags(), func(l groups.Lag) bool { return !utf8.ValidString(l.Group) }) // labels must be UTF-8
	slices.SortFunc(lags, func(a, b groups.Lag) int { return cmp.Compare(b.Lag, a.Lag) })
	byLabel := map[string]int64{} // a name may be the escaped form of another
	for _, l := range lags[:min(len(lags), maxGroups)] {
		byLabel[usertext.Escape(l.Group)] += l.Lag
	}
	for label, lag := range byLabel {
		ch <- metric.Gauge(descLag, lag, label)
	}
}
