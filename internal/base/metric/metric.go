// Package metric makes the values that a Prometheus collector sends.
package metric

import "github.com/prometheus/client_golang/prometheus"

// Gauge returns a value that can fall.
func Gauge(desc *prometheus.Desc, v int64, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(v), labels...)
}

// Counter returns a value that only rises.
func Counter(desc *prometheus.Desc, v int64, labels ...string) prometheus.Metric {
	return prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(v), labels...)
}

// Seconds returns a counter of time.
func Seconds(desc *prometheus.Desc, nanoseconds int64) prometheus.Metric {
	return prometheus.MustNewConstMetric(desc, prometheus.CounterValue, float64(nanoseconds)/1e9)
}
