package remote

import (
	"github.com/prometheus/client_golang/prometheus"

	"klogfs/internal/base/metric"
)

var (
	descReachable       = prometheus.NewDesc("klogfs_cluster_reachable", "0 if no broker answered the last request for metadata, otherwise 1.", nil, nil)
	descFetches         = prometheus.NewDesc("klogfs_cluster_fetches_total", "Fetch requests sent to the cluster.", nil, nil)
	descFetchedBytes    = prometheus.NewDesc("klogfs_cluster_fetched_bytes_total", "Bytes of record batches fetched from the cluster.", nil, nil)
	descProducedBatches = prometheus.NewDesc("klogfs_cluster_produced_batches_total", "Record batches that the cluster has acknowledged.", nil, nil)
	descCacheBytes      = prometheus.NewDesc("klogfs_cluster_cache_bytes", "Size of the cache of fetched batches on disk.", nil, nil)
)

// clusterCollector collects the metrics of a cluster's mount. It doesn't ask the cluster.
type clusterCollector struct{ store *Store }

// Describe sends all descriptions.
func (c clusterCollector) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(c, ch) }

// Collect sends the metrics.
func (c clusterCollector) Collect(ch chan<- prometheus.Metric) {
	st, reachable := c.store.status(), int64(0)
	if st.Error == "" {
		reachable = 1
	}
	ch <- metric.Gauge(descReachable, reachable)
	ch <- metric.Counter(descFetches, st.Fetches)
	ch <- metric.Counter(descFetchedBytes, st.FetchedBytes)
	ch <- metric.Counter(descProducedBatches, st.ProducedBatches)
	ch <- metric.Gauge(descCacheBytes, st.CacheBytes)
}
