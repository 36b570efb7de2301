package status

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"klogfs/logstore/layout"
)

// Collector collects the metrics of the status that it returns.
type Collector func() *Status

var (
	byPartition = []string{"topic", "partition"}

	descRecords   = prometheus.NewDesc("klogfs_mirror_lag_records", "Offsets of a partition that aren't copied yet.", byPartition, nil)
	descBytes     = prometheus.NewDesc("klogfs_mirror_lag_bytes", "Estimated size of the records that aren't copied yet.", byPartition, nil)
	descSeconds   = prometheus.NewDesc("klogfs_mirror_lag_seconds", "Age from which on all records of a partition are copied.", byPartition, nil)
	descRunning   = prometheus.NewDesc("klogfs_mirror_running", "1 if the mirror runs, otherwise 0.", nil, nil)
	descProblems  = prometheus.NewDesc("klogfs_mirror_problems", "Problems that keep the mirror from copying.", nil, nil)
	descCopied    = prometheus.NewDesc("klogfs_mirror_copied_bytes_total", "Copied bytes.", nil, nil)
	descMissed    = prometheus.NewDesc("klogfs_mirror_missed_offsets_total", "Offsets that the cluster deleted before they were copied.", nil, nil)
	descTruncated = prometheus.NewDesc("klogfs_mirror_truncated_offsets_total", "Copied offsets that the cluster has lost.", nil, nil)
)

// Describe sends all descriptions.
func (Collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descRecords, descBytes, descSeconds, descRunning, descProblems, descCopied, descMissed, descTruncated} {
		ch <- d
	}
}

// Collect sends the metrics.
func (c Collector) Collect(ch chan<- prometheus.Metric) {
	s, running := c(), 0.0
	if s.Running {
		running = 1
	}
	ch <- prometheus.MustNewConstMetric(descRunning, prometheus.GaugeValue, running)
	ch <- prometheus.MustNewConstMetric(descProblems, prometheus.GaugeValue, float64(len(s.Problems)))
	ch <- prometheus.MustNewConstMetric(descCopied, prometheus.CounterValue, float64(s.CopiedBytes))
	ch <- prometheus.MustNewConstMetric(descMissed, prometheus.CounterValue, float64(s.MissedOffsets))
	ch <- prometheus.MustNewConstMetric(descTruncated, prometheus.CounterValue, float64(s.TruncatedOffsets))
	for name, p := range s.Partitions {
		tp, err := layout.ParseTopicPartition(name)
		if err != nil {
			ch <- prometheus.NewInvalidMetric(descRecords, err)
			continue
		}
		labels := []string{tp.Topic, strconv.Itoa(int(tp.Partition))}
		ch <- prometheus.MustNewConstMetric(descRecords, prometheus.GaugeValue, float64(p.Records), labels...)
		ch <- prometheus.MustNewConstMetric(descBytes, prometheus.GaugeValue, float64(p.Bytes), labels...)
		ch <- prometheus.MustNewConstMetric(descSeconds, prometheus.GaugeValue, p.Seconds, labels...)
	}
}
