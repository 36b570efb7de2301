package local

import (
	"github.com/prometheus/client_golang/prometheus"

	"klogfs/internal/base/metric"
)

var (
	descRetentionPasses   = prometheus.NewDesc("klogfs_retention_passes_total", "Completed retention passes.", nil, nil)
	descRetentionFailures = prometheus.NewDesc("klogfs_retention_failures_total", "Retention passes that failed for at least one log.", nil, nil)
	descDeletedSegments   = prometheus.NewDesc("klogfs_deleted_segments_total", "Segments deleted by retention or by deleting records.", nil, nil)
	descDeletedBytes      = prometheus.NewDesc("klogfs_deleted_bytes_total", "Size of the segments deleted by retention or by deleting records.", nil, nil)
)

// collectRetention sends the metrics of retention.
func (c storeCollector) collectRetention(ch chan<- prometheus.Metric) {
	r := c.store.Retention()
	ch <- metric.Counter(descRetentionPasses, r.Passes.Load())
	ch <- metric.Counter(descRetentionFailures, r.Failures.Load())
	ch <- metric.Counter(descDeletedSegments, r.Removed.Segments.Load())
	ch <- metric.Counter(descDeletedBytes, r.Removed.Bytes.Load())
}
