package local

import (
	"github.com/prometheus/client_golang/prometheus"

	"klogfs/internal/base/metric"
)

var (
	descCleanings        = prometheus.NewDesc("klogfs_cleaner_passes_total", "Logs compacted by the cleaner.", nil, nil)
	descCleaningFailures = prometheus.NewDesc("klogfs_cleaner_failures_total", "Compactions that failed.", nil, nil)
	descCleaningSeconds  = prometheus.NewDesc("klogfs_cleaner_seconds_total", "Total duration of compactions.", nil, nil)
	descCleanedRecords   = prometheus.NewDesc("klogfs_cleaner_read_records_total", "Records read by the cleaner.", nil, nil)
	descCleanedBytes     = prometheus.NewDesc("klogfs_cleaner_read_bytes_total", "Bytes read by the cleaner.", nil, nil)
	descKeptRecords      = prometheus.NewDesc("klogfs_cleaner_kept_records_total", "Records kept by the cleaner.", nil, nil)
	descKeptBytes        = prometheus.NewDesc("klogfs_cleaner_kept_bytes_total", "Bytes kept by the cleaner.", nil, nil)
	descUncleanable      = prometheus.NewDesc("klogfs_uncleanable_partitions", "Partitions that the cleaner skips for a while after an error.", []string{"log_dir"}, nil)
)

// collectCleaner sends the metrics of the cleaner.
func (c storeCollector) collectCleaner(ch chan<- prometheus.Metric) {
	did := c.store.Cleaner()
	ch <- metric.Counter(descCleanings, did.Passes.Load())
	ch <- metric.Counter(descCleaningFailures, did.Failures.Load())
	ch <- metric.Seconds(descCleaningSeconds, did.Nanoseconds.Load())
	ch <- metric.Counter(descCleanedRecords, did.ReadRecords.Load())
	ch <- metric.Counter(descCleanedBytes, did.ReadBytes.Load())
	ch <- metric.Counter(descKeptRecords, did.KeptRecords.Load())
	ch <- metric.Counter(descKeptBytes, did.KeptBytes.Load())
}
