package fs

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/common/expfmt"
	"golang.org/x/sys/unix"

	"klogfs/internal/base/usertext"
	"klogfs/logstore"
	"klogfs/logstore/clean"
	"klogfs/logstore/groups"
	"klogfs/logstore/partition"
)

// statistics are what a store in log directories counts.
type statistics interface {
	Writable() bool
	Topics() []logstore.Topic
	Usage() []logstore.DirUsage
	// Recovery returns how many partitions are being read after a start, and the progress.
	Recovery() (partitions int, read partition.Progress)
	GroupLags() []groups.Lag
	Appends() *partition.AppendCounters
	Retention() *logstore.RetentionCounters
	Cleaner() *clean.Counters
}

// newRegistry returns the metrics of a mount, of this process and, unless store is nil, of
// the store.
func newRegistry(store statistics, r *requests) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), collectors.NewBuildInfoCollector(), r)
	if store != nil {
		registry.MustRegister(storeCollector{store})
	}
	return registry
}

// Metrics returns the metrics of the mount, its store and this process.
func (m *Mount) Metrics() prometheus.Gatherer { return m.registry }

// storeCollector collects the metrics of a store. Labels are log directories and some groups,
// never partitions: the numbers of a partition are in its status.json.
type storeCollector struct{ store statistics }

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
	ch <- gauge(descWritable, writable)
	ch <- gauge(descTopics, int64(len(c.store.Topics())))
	for _, u := range c.store.Usage() {
		c.collectDir(ch, u)
	}
	_, read := c.store.Recovery()
	ch <- gauge(descRecovery, max(0, read.Total-read.Bytes))
	c.collectLags(ch)
	c.collectRetention(ch)
	c.collectCleaner(ch)

	a := c.store.Appends()
	ch <- counter(descBatches, a.Batches.Load())
	ch <- counter(descRecords, a.Records.Load())
	ch <- counter(descBytes, a.Bytes.Load())
	ch <- counter(descRolls, a.Rolls.Load())
	ch <- counter(descSyncs, a.Syncs.Load())
	ch <- counter(descSyncFailures, a.SyncFailures.Load())
	ch <- seconds(descSyncSeconds, a.SyncNanoseconds.Load())
}

func (c storeCollector) collectDir(ch chan<- prometheus.Metric, u logstore.DirUsage) {
	dir := usertext.Escape(strings.ToValidUTF8(u.Path, "\uFFFD")) // labels must be UTF-8; status.json shows the same
	ch <- gauge(descPartitions, int64(u.Partitions-u.Recovering-u.Offline), dir, "online")
	ch <- gauge(descPartitions, int64(u.Recovering), dir, "recovering")
	ch <- gauge(descPartitions, int64(u.Offline), dir, "offline")
	ch <- gauge(descSegments, u.Segments, dir)
	ch <- gauge(descLogBytes, u.Bytes, dir)
	ch <- gauge(descCorrupt, int64(u.CorruptBatches), dir)
	ch <- gauge(descUncleanable, int64(u.Uncleanable), dir)
	var st unix.Statfs_t
	if err := unix.Statfs(u.Path, &st); err == nil { // otherwise its partitions are offline
		ch <- gauge(descFree, int64(st.Bavail)*st.Bsize, dir)
		ch <- gauge(descCapacity, int64(st.Blocks)*st.Bsize, dir)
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
		ch <- gauge(descLag, lag, label)
	}
}

func gauge(desc *prometheus.Desc, v int64, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(v), labels...)
}

func counter(desc *prometheus.Desc, v int64, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(v), labels...)
}

func seconds(desc *prometheus.Desc, nanoseconds int64) prometheus.Metric {
	return prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(nanoseconds)/1e9)
}

// metricsFile is the metrics as text. The text is generated at most once a second, so that stat
// shows the size of what is read next, and costs nothing.
type metricsFile struct {
	registry *prometheus.Registry

	mu   sync.Mutex
	last content
}

func (f *metricsFile) content(context.Context) (content, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	if now.Sub(f.last.modified) < time.Second {
		return f.last, nil
	}
	families, err := f.registry.Gather()
	if err != nil {
		return content{}, err
	}
	var text bytes.Buffer
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(&text, family); err != nil {
			return content{}, err
		}
	}
	f.last = content{text.Bytes(), now}
	return f.last, nil
}
